/* For tests of the API: a node that executes commands at once on a store of its own, without peers
 * and threads. It takes the place of raft/node/node.c and storage/machine/applier.c when linked.
 *
 * What it gives out can be refused, failed or held back. */
#ifndef HOLDFAST_TESTS_LIB_FAKE_NODE_H
#define HOLDFAST_TESTS_LIB_FAKE_NODE_H

#include "raft/node/node.h"
#include "storage/snapshot/image_spool.h"
#include "tests/lib/storage/state.h"

struct node {
    enum status survey_status;       /* Of node_survey(). */
    struct survey_question question; /* Of the last one. */
    unsigned n_reports;
    struct slice reports[SURVEY_MEMBERS];
    uint64_t renewed_lease; /* The last one. */
    struct state_fixture *state;
    struct image_spools *spools;                /* Made when they are asked for. */
    struct image_spools *exports;               /* Likewise. */
    struct image_spools_options spools_options; /* For that; store and directory are set there. */
    struct archive *archive;                    /* The test's; NULL: there is none. */
    struct rates *rates;
    struct mirror *mirror;                      /* Likewise. */
    struct totals *totals;                      /* Likewise. */
    struct authority_file *authority;           /* Likewise. */
    struct node_status status;                  /* What node_status() says. */
    /* Writes. */
    enum status submit_status; /* STATUS_OK: taken. */
    enum status outcome;       /* STATUS_OK: executed. */
    unsigned n_deferrals;      /* So many of the next ones get OUTCOME_DEFERRED. */
    bool holds_submissions;
    struct queue submissions; /* Executed when they are released. */
    unsigned n_submissions;
    void (*look)(struct slice command); /* NULL, or sees each command, taken or not. */
    /* Reads. */
    enum status read_status;
    enum status ticket_status;
    bool holds_tickets;
    struct queue tickets;
    unsigned n_tickets;
    uint64_t ahead_ms; /* How far the cluster's time is ahead of the state's. */
    /* Changes of members: what each is answered with, unless it is not taken. */
    enum status change_status; /* STATUS_OK: taken. */
    struct member_change outcome_of_change;
    struct member_change asked; /* The last one, as it came. */
    unsigned n_changes;
    /* Drafts: it leads, without others. */
    struct draft_table *draft_table;
    struct drafts *drafts;
    enum status draft_status; /* STATUS_OK: taken. */
    /* Visibility. */
    bool holds_waits;
    struct queue waits;
    unsigned n_waits;
};

struct node *fake_node_new(void);
void fake_node_free(struct node *node);

/* Flush, close the store and open it again. No view of it may be open. */
void fake_node_reopen(struct node *node);

/* Make its state that of a new cluster, as a restore does. */
void fake_node_restore(struct node *node);

/* Let go what is held, and hold no more. */
void fake_node_release(struct node *node);

/* Another node's client changes the state. */
void fake_node_operate(struct node *node, const struct operation *operation);

/* The cluster's time goes on. */
void fake_node_pass(struct node *node, uint64_t ms);

#endif
