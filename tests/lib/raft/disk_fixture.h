/* A log on disk, alone: libraft's raft_io on a loop, as raft/log/disk.c makes it, and a network on
 * which nobody is. */
#ifndef HOLDFAST_TESTS_DISK_FIXTURE_H
#define HOLDFAST_TESTS_DISK_FIXTURE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <raft.h>
#include <raft/uv.h>

#include "raft/log/disk.h"

struct disk_fixture {
    char directory[64];
    uv_loop_t loop;
    uv_timer_t limit;
    bool is_late;
    struct raft_uv_transport transport;
    struct disk *disk;
    struct raft_io *io;
    struct raft_io_append request;
    struct raft_entry entry;
    unsigned n_appended;
    int append_status;
    unsigned n_failures;
    struct error failure;
    size_t n_loaded;
    uint64_t loaded_checkpoint; /* Its index; 0: there was none. */
    struct error error;
};

/* Of a test, and what ends it; the directory is on a real disk. */
struct disk_fixture *disk_fixture_open(void);
void disk_fixture_close(struct disk_fixture *f);

/* The next process with the same directory. Never closed: what is left of a disk stays, with its
 * loop, until the process ends. */
struct disk_fixture *disk_fixture_next(const char *directory);

enum status disk_fixture_try(struct disk_fixture *f, uint64_t stored);
/* Open, load what is there, and begin. */
void disk_fixture_start(struct disk_fixture *f, uint64_t stored);
void disk_fixture_append(struct disk_fixture *f);
/* Append @n entries, and wait until each is written. */
void disk_fixture_write(struct disk_fixture *f, unsigned n, char *payload, size_t size);
/* Let time pass until *@count is @wanted. */
void disk_fixture_run_until(struct disk_fixture *f, const unsigned *count, unsigned wanted);

#endif
