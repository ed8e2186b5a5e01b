/* Thousands of pages follow a session on one node, which is stopped: each stream ends where the
 * page can go on, and the pages come to the other nodes over some seconds, as browsers do by the
 * time that the node gave them. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/core/memory.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"

#define MOST_PAGES      10000u
#define OWN_DESCRIPTORS 600u /* Of the limit, which may be too low for so many pages. */
#define SESSION         "/v1/namespaces/default/sessions/s"
#define TURN_EVENTS     256
#define SECONDS         4u /* In which the pages return: the second to the fifth. */

struct page {
    struct http_client wire;
    bool is_there;
    uint64_t return_ms;
    struct buffer text; /* Of this connection. */
};

struct fixture {
    struct cluster cluster;
    struct answer answer;
    unsigned n_pages;
    struct page *pages;
    unsigned stopped; /* The node that they follow at first. */
    int epoll;
    unsigned n_ended;
    unsigned n_whole;            /* Of these; a node that has too little time cuts off the rest. */
    unsigned by_second[SECONDS]; /* How many were asked to return then. */
    bool passed;
};

static int setup(void **state)
{
    struct fixture *f = memory_new_zeroed(1, sizeof *f);
    struct http_client client;
    struct rlimit limit;

    *state = f;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = limit.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0); /* For the nodes, too. */
    assert_true(limit.rlim_max > 2 * OWN_DESCRIPTORS);
    f->n_pages = limit.rlim_max - OWN_DESCRIPTORS < MOST_PAGES
                     ? (unsigned)limit.rlim_max - OWN_DESCRIPTORS
                     : MOST_PAGES;
    f->pages = memory_new_zeroed(f->n_pages, sizeof *f->pages);
    f->epoll = epoll_create1(EPOLL_CLOEXEC);
    assert_true(f->epoll >= 0);
    assert_true(cluster_open(&f->cluster));
    assert_true(cluster_start(&f->cluster));
    client = cluster_client(&f->cluster.nodes[0]);
    expect(&f->answer, &client, 201, "PUT", SESSION, NULL, "{}");
    http_client_close(&client);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < f->n_pages; i++) {
        http_client_close(&f->pages[i].wire);
        buffer_close(&f->pages[i].text);
    }
    (void)close(f->epoll);
    answer_close(&f->answer);
    cluster_close(&f->cluster, f->passed);
    free(f->pages);
    free(f);
    return 0;
}

/* --- Pages --- */

static void come(struct fixture *f, unsigned nth, unsigned node)
{
    static const char request[] = "GET " SESSION "/events HTTP/1.1\r\nHost: h\r\n"
                                  "Accept: text/event-stream\r\n\r\n";
    struct epoll_event event = {.events = EPOLLIN, .data.u32 = nth};
    struct page *page = &f->pages[nth];

    page->wire = cluster_client(&f->cluster.nodes[node]);
    assert_true(http_connect(&page->wire));
    assert_true(http_send(&page->wire, slice_of_string(request)));
    assert_int_equal(epoll_ctl(f->epoll, EPOLL_CTL_ADD, page->wire.fd, &event), 0);
    page->is_there = true;
}

static bool has(const struct page *page, const char *text)
{
    return page->text.size > 0 &&
           memmem(page->text.data, page->text.size, text, strlen(text)) != NULL;
}

/* The connection is closed. The page returns when it was asked to. */
static void leave(struct fixture *f, struct page *page)
{
    static const char end[] = "\r\n0\r\n\r\n";
    const char *retry;
    unsigned retry_ms;

    f->n_whole += has(page, end);
    buffer_append_byte(&page->text, 0);
    retry = strstr((const char *)page->text.data, "retry: ");
    assert_non_null(retry);
    retry_ms = (unsigned)strtoul(retry + 7, NULL, 10);
    assert_in_range(retry_ms, 1000, 1000 + 1000 * SECONDS - 1);
    f->by_second[retry_ms / 1000 - 1]++;
    f->n_ended++;
    http_client_close(&page->wire);
    buffer_clear(&page->text);
    page->is_there = false;
    page->return_ms = now_ms() + retry_ms;
}

static void read_page(struct fixture *f, struct page *page)
{
    char bytes[4096];
    ssize_t got = recv(page->wire.fd, bytes, sizeof bytes, MSG_DONTWAIT);

    if (got > 0) {
        buffer_append(&page->text, bytes, (size_t)got);
    } else {
        leave(f, page);
    }
}

/* Until so many streams have ended, and each page has @text on one that is open. */
static void follow_until(struct fixture *f, unsigned n_ended, const char *text)
{
    struct patience patience = patience_start();
    struct epoll_event events[TURN_EVENTS];
    unsigned n_have = 0;

    while (f->n_ended < n_ended || n_have < f->n_pages) {
        int n = epoll_wait(f->epoll, events, TURN_EVENTS, 10);

        assert_true(patience_is_left(&patience, f->n_ended + n_have));
        for (int i = 0; i < n; i++) {
            read_page(f, &f->pages[events[i].data.u32]);
        }
        n_have = 0;
        for (unsigned i = 0; i < f->n_pages; i++) {
            if (!f->pages[i].is_there && now_ms() >= f->pages[i].return_ms) {
                come(f, i, (f->stopped + 1 + i % (CLUSTER_NODES - 1)) % CLUSTER_NODES);
            }
            n_have += f->pages[i].is_there && has(&f->pages[i], text);
        }
    }
}

/* --- The test --- */

static void pages_of_a_node_that_stops_return_one_after_the_other(void **state)
{
    struct fixture *f = *state;
    unsigned leader = cluster_find_leader(&f->cluster, CLUSTER_NOBODY);
    struct http_client client = cluster_client(&f->cluster.nodes[leader % CLUSTER_NODES]);
    struct process *process;

    assert_int_not_equal(leader, CLUSTER_NOBODY);
    f->stopped = (leader + 1) % CLUSTER_NODES;
    for (unsigned i = 0; i < f->n_pages; i++) {
        come(f, i, f->stopped);
    }
    follow_until(f, 0, "retry: ");
    assert_int_equal(f->n_ended, 0);

    process = &f->cluster.nodes[f->stopped].process;
    assert_true(process_signal(process, SIGTERM));
    follow_until(f, f->n_pages, "retry: ");
    assert_true(process_await(process));
    assert_true(process_exited_with(process, 0));
    assert_true(f->n_whole > 0);
    for (unsigned i = 0; i < SECONDS; i++) {
        assert_in_range(f->by_second[i], f->n_pages / SECONDS / 2, f->n_pages / SECONDS * 2);
    }

    expect(&f->answer, &client, 201, "POST", SESSION "/events", NULL,
           "{\"events\":[{\"type\":\"t\",\"data\":1}]}");
    follow_until(f, f->n_pages, "\nid: 1\n");
    assert_int_equal(f->n_ended, f->n_pages);
    http_client_close(&client);
    print_message("%u pages went to other nodes, %u in order; in each second %u, %u, %u and %u\n",
                  f->n_pages, f->n_whole, f->by_second[0], f->by_second[1], f->by_second[2],
                  f->by_second[3]);
    f->passed = true;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(pages_of_a_node_that_stops_return_one_after_the_other,
                                        setup, teardown),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
