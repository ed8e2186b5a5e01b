/* A data directory on which no node runs, or an image, and what a recovery or a restore has to make
 * of them. The log has entries that the state has not executed yet. */
#ifndef HOLDFAST_TESTS_OFFLINE_FIXTURE_H
#define HOLDFAST_TESTS_OFFLINE_FIXTURE_H

#include "raft/recovery/offline.h"

#define OFFLINE_FIXTURE_OLD_CLUSTER "0b0ff1ce-0000-4000-8000-000000000001"
#define OFFLINE_FIXTURE_OWN_ID      0x0123456789abcdefull
#define OFFLINE_FIXTURE_EXECUTED    6u  /* Entries in the state's file; */
#define OFFLINE_FIXTURE_ENTRIES     10u /* and in the log. */
#define OFFLINE_FIXTURE_TERM        4u

struct offline_fixture {
    char base[64];
    char directory[96];
    char image[96];
    unsigned n_entries; /* That the new cluster has to have executed. */

    struct offline_facts facts;
    struct offline_made made;
    struct error error;
};

/* With nothing, with the directory of a node, and with an image. */
int offline_fixture_setup(void **state);
int offline_fixture_setup_survivor(void **state);
int offline_fixture_setup_image(void **state);
int offline_fixture_teardown(void **state);

/* Make the state of a node that has executed so many entries. */
void offline_fixture_make_state(const char *directory, unsigned n_entries);

/* Run a shell's command, in whose @format @path may stand twice. */
void offline_fixture_run(const char *format, const char *path);

enum status offline_fixture_recover(struct offline_fixture *f);
enum status offline_fixture_restore(struct offline_fixture *f);

/* The directory is that of the new cluster, with all that the entries did (if @has_hash, exactly
 * that), and a log behind it. */
void offline_fixture_check(struct offline_fixture *f, const char *name, bool has_hash);

#endif
