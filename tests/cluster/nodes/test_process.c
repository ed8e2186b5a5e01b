/* The process around a node: how it starts, hears signals, writes its log and ends. */
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/base/command_line.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/cluster.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/soon.h"

#define PIPE_BYTES  4096
#define LINE_BYTES  200 /* At most, of those that a signal causes. */
#define NAME_BYTES  64
#define SILENT_NODE "n9.silent.invalid:7081"

struct fixture {
    struct cluster cluster;
    char alone[128]; /* The first node as a cluster of its own. */
    char path[CLUSTER_MAX_PATH + 16];
    bool passed;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    struct cluster_node *first;

    assert_non_null(f);
    *state = f;
    assert_true(cluster_open(&f->cluster));
    first = &f->cluster.nodes[0];
    (void)snprintf(f->alone, sizeof f->alone, "%.7s=127.0.0.1:%u", first->name, first->peer_port);
    (void)snprintf(f->path, sizeof f->path, "%s/there", f->cluster.directory);
    assert_int_equal(setenv("HOLDFAST_TEST_ASKED", f->path, 1), 0);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(unsetenv("HOLDFAST_TEST_ASKED"), 0);
    cluster_close(&f->cluster, f->passed);
    free(f);
    return 0;
}

static struct cluster_node *start_alone(struct fixture *f)
{
    struct cluster_node *node = &f->cluster.nodes[0];

    node->initial_cluster = f->alone;
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_true(cluster_wait_node_ready(&f->cluster, 0));
    return node;
}

static void assert_ends(struct cluster_node *node, int status)
{
    assert_true(process_await(&node->process));
    if (!process_exited_with(&node->process, status)) {
        fail_msg("%s did not end with status %d", node->log_path, status);
    }
}

static void assert_ends_when_asked(struct cluster_node *node)
{
    assert_true(process_signal(&node->process, SIGTERM));
    assert_ends(node, 0);
}

/* Logs are rotated, terminals closed, and services reloaded. */
static void a_node_goes_on_after_a_hangup(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *node = start_alone(f);

    assert_true(process_signal(&node->process, SIGHUP));
    expect_log_soon(node, "ignoring signal=1 ");
    assert_true(cluster_wait_node_ready(&f->cluster, 0));
    assert_ends_when_asked(node);
    f->passed = true;
}

/* The next file that is opened would get the log. */
static void a_node_without_standard_streams_keeps_its_files_clean(void **state)
{
    static const char *const launcher[] = {"/bin/sh", "-c", "exec \"$@\" <&- >&- 2>&-", "sh", NULL};
    struct fixture *f = *state;
    struct cluster_node *node = &f->cluster.nodes[0];

    memcpy(node->launcher, launcher, sizeof launcher);
    start_alone(f);
    assert_ends_when_asked(node);
    assert_true(
        process_run(node->log_path, "! grep -r 'started version=' '%s'", node->data_directory));
    f->passed = true;
}

struct reader {
    struct cluster_node *node;
    int fd;
    int size;        /* What nobody has read yet, ... */
    unsigned stands; /* ... and for how many signals it has been the same. */
};

/* Each signal is worth a line. */
static bool is_full(void *data)
{
    struct reader *reader = data;
    int size = 0;

    assert_true(process_signal(&reader->node->process, SIGHUP));
    assert_int_equal(ioctl(reader->fd, FIONREAD, &size), 0);
    reader->stands = size == reader->size ? reader->stands + 1 : 0;
    reader->size = size;
    return size > PIPE_BYTES - LINE_BYTES && reader->stands > 10;
}

static bool tells_what_is_missing(void *data)
{
    struct reader *reader = data;
    char text[PIPE_BYTES + 1];
    ssize_t size;

    if (!is_full(reader)) {
        return false;
    }
    size = read(reader->fd, text, PIPE_BYTES);
    assert_true(size > 0);
    text[size] = '\0';
    return strstr(text, "log lines were dropped") != NULL;
}

static void a_node_does_not_wait_for_who_reads_its_log(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *node = &f->cluster.nodes[0];
    const char *launcher[] = {"/bin/sh", "-c",    "to=$1; shift; exec \"$@\" 2> \"$to\"",
                              "sh",      f->path, NULL};
    struct reader reader = {.node = node};

    assert_int_equal(mkfifo(f->path, 0600), 0);
    reader.fd = open(f->path, O_RDWR | O_CLOEXEC);
    assert_true(reader.fd >= 0);
    assert_int_equal(fcntl(reader.fd, F_SETPIPE_SZ, PIPE_BYTES), PIPE_BYTES);
    memcpy(node->launcher, launcher, sizeof launcher);
    start_alone(f);

    assert_true(await_condition(is_full, &reader));
    assert_true(cluster_wait_node_ready(&f->cluster, 0));
    assert_true(await_condition(tells_what_is_missing, &reader));
    assert_true(await_condition(is_full, &reader));

    assert_ends_when_asked(node);
    assert_int_equal(close(reader.fd), 0);
    f->passed = true;
}

static bool is_there(void *data)
{
    return access(data, F_OK) == 0;
}

static void use_silent_resolver(struct fixture *f)
{
    const char *path = getenv("HOLDFAST_SILENT_RESOLVER");

    f->cluster.preload = path == NULL ? "./tests/lib/faults/silent_resolver.so" : path;
}

static void a_silent_name_server_does_not_keep_a_node_from_ending(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *node = &f->cluster.nodes[0];

    use_silent_resolver(f);
    strcat(f->alone, ",n9=" SILENT_NODE);
    node->initial_cluster = f->alone;
    node->extra[0] = "--allow-insecure-peers";
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_true(await_condition(is_there, f->path));
    assert_ends_when_asked(node);
    f->passed = true;
}

/* Before it serves anybody, too. */
static void a_silent_name_server_does_not_keep_a_starting_node_from_ending(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *node = &f->cluster.nodes[0];

    use_silent_resolver(f);
    node->extra[0] = "--metrics-address";
    node->extra[1] = "n1.silent.invalid:7082";
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_true(await_condition(is_there, f->path));
    assert_ends_when_asked(node);
    f->passed = true;
}

/* What a supervisor and a template want: the same settings for each start of each node. */
static void one_command_line_forms_joins_and_restarts(void **state)
{
    struct fixture *f = *state;
    struct command_line cli = {.directory = f->cluster.directory};
    char url[NAME_BYTES];

    assert_true(cluster_open_more(&f->cluster, 1));
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u", f->cluster.nodes[0].api_port);
    for (unsigned i = 0; i < f->cluster.n_nodes; i++) {
        struct cluster_node *node = &f->cluster.nodes[i];

        node->join[0] = '\0';
        node->initial_cluster = f->cluster.initial_cluster;
        node->extra[0] = "--join";
        node->extra[1] = url;
    }
    assert_true(cluster_start(&f->cluster));

    atomic_store(&f->cluster.nodes[CLUSTER_NODES].is_absent, false);
    assert_true(cluster_start(&f->cluster));

    cluster_kill_all(&f->cluster);
    assert_true(cluster_start(&f->cluster));

    /* The list still names a node that lost its data; it comes back as a new one. */
    cluster_kill(&f->cluster, 2);
    assert_true(remove_tree(f->cluster.nodes[2].data_directory));
    assert_true(command_line_run(&cli, "-e %s member remove %.7s", url, f->cluster.nodes[2].name));
    assert_true(cluster_start(&f->cluster));
    command_line_close(&cli);
    f->passed = true;
}

static void the_directory_of_another_cluster_does_not_join(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *node = start_alone(f);
    struct cluster_node *other = &f->cluster.nodes[1];
    char name[sizeof node->name];

    /* Another cluster of one, whose node then is to join the first. */
    (void)snprintf(f->alone, sizeof f->alone, "%.7s=127.0.0.1:%u", other->name, other->peer_port);
    other->initial_cluster = f->alone;
    assert_true(cluster_start_node(&f->cluster, 1));
    assert_true(cluster_wait_node_ready(&f->cluster, 1));
    assert_ends_when_asked(other);
    (void)snprintf(other->join, sizeof other->join, "http://127.0.0.1:%u", node->api_port);

    assert_true(cluster_start_node(&f->cluster, 1));
    assert_ends(other, 4);
    expect_log_soon(other, "use the correct directory");

    /* Nor under the name of another node. */
    memcpy(name, node->name, sizeof name);
    memcpy(node->name, other->name, sizeof name);
    assert_ends_when_asked(node);
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_ends(node, 4);
    f->passed = true;
}

/* The node writes both soon after the level has risen. */
static bool has_files_of_level_5(void *data)
{
    const struct cluster_node *node = data;

    return process_run(node->log_path, "cd %s && grep -q checksum identity && test -s raft/reached",
                       node->data_directory);
}

/* An attempt fails if the node creates a file in a directory that was already listed. */
static bool try_to_remove_data(void *data)
{
    const struct cluster_node *node = data;

    return remove_tree(node->data_directory);
}

/* It would go on to confirm what is gone when it ends. */
static void a_node_whose_data_is_removed_ends(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *node = start_alone(f);

    assert_true(await_condition(has_files_of_level_5, node));
    assert_true(await_condition(try_to_remove_data, node));
    assert_ends(node, 3);
    expect_log_soon(node, "was removed while this node was running");
    f->passed = true;
}

static void a_setting_that_is_wrong_is_no_reason_for_a_restart(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *node = &f->cluster.nodes[0];

    node->initial_cluster = "n2=127.0.0.1:1";
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_ends(node, 2);
    expect_log_soon(node, "does not list this node");
    f->passed = true;
}

/* At boot, interfaces and name servers may come later. */
static void an_address_that_is_not_there_yet_is_worth_a_restart(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *node = &f->cluster.nodes[0];

    node->initial_cluster = f->alone;
    node->extra[0] = "--metrics-address";
    node->extra[1] = "[::2]:7082";
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_ends(node, 1);
    f->passed = true;
}

/* --- Type=notify, with a socket as systemd binds it --- */

static int bind_notify_socket(const char *name)
{
    const struct timeval limit = {.tv_sec = PATIENCE_MS / 1000};
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(name));
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int on = 1;

    assert_true(fd >= 0);
    assert_true(strlen(name) < sizeof address.sun_path);
    memcpy(address.sun_path, name, strlen(name));
    if (name[0] == '@') {
        address.sun_path[0] = '\0';
    }
    assert_int_equal(bind(fd, (struct sockaddr *)&address, size), 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_PASSCRED, &on, sizeof on), 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit), 0);
    return fd;
}

/* systemd only listens to the service's main process. */
static void assert_told(int fd, const char *state, pid_t by)
{
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(sizeof(struct ucred))];
    } control;
    char text[64];
    struct iovec place = {.iov_base = text, .iov_len = sizeof text - 1};
    struct msghdr message = {.msg_iov = &place,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control};
    ssize_t size = recvmsg(fd, &message, 0);
    const struct cmsghdr *credentials = CMSG_FIRSTHDR(&message);
    struct ucred sender;

    assert_true(size > 0);
    text[size] = '\0';
    assert_string_equal(text, state);
    if (credentials == NULL) {
        fail_msg("nothing tells who sent it");
        return;
    }
    memcpy(&sender, CMSG_DATA(credentials), sizeof sender);
    assert_int_equal(sender.pid, by);
}

/* The first node of three, which waits for the others. */
static void tell_supervisor(struct fixture *f, const char *name)
{
    struct cluster_node *node = &f->cluster.nodes[0];
    struct http_client client = cluster_client(node);
    struct answer answer = {0};
    char variable[CLUSTER_MAX_PATH + 32];
    int fd = bind_notify_socket(name);
    pid_t pid;

    (void)snprintf(variable, sizeof variable, "NOTIFY_SOCKET=%s", name);
    node->launcher[0] = "/usr/bin/env";
    node->launcher[1] = variable;
    assert_true(cluster_start_node(&f->cluster, 0));
    pid = node->process.pid;

    assert_told(fd, "READY=1", pid);
    expect(&answer, &client, 200, "GET", "/livez", NULL, NULL);
    assert_ends_when_asked(node);
    assert_told(fd, "STOPPING=1", pid);

    answer_close(&answer);
    http_client_close(&client);
    assert_int_equal(close(fd), 0);
    f->passed = true;
}

static void systemd_hears_when_the_api_listens_and_when_the_node_ends(void **state)
{
    struct fixture *f = *state;

    tell_supervisor(f, f->path);
}

static void the_socket_of_systemd_may_be_abstract(void **state)
{
    struct fixture *f = *state;
    char name[64];

    (void)snprintf(name, sizeof name, "@holdfast-test/%d", getpid());
    tell_supervisor(f, name);
}

static void a_node_serves_though_nobody_listens_to_what_it_tells(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *node = &f->cluster.nodes[0];
    char variable[CLUSTER_MAX_PATH + 32];

    (void)snprintf(variable, sizeof variable, "NOTIFY_SOCKET=%s", f->path);
    node->launcher[0] = "/usr/bin/env";
    node->launcher[1] = variable;
    start_alone(f);
    expect_log_soon(node, "could not send READY=1 to the socket in NOTIFY_SOCKET");
    assert_ends_when_asked(node);
    f->passed = true;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_node_goes_on_after_a_hangup),
        TEST(a_node_without_standard_streams_keeps_its_files_clean),
        TEST(a_node_does_not_wait_for_who_reads_its_log),
        TEST(a_silent_name_server_does_not_keep_a_node_from_ending),
        TEST(a_silent_name_server_does_not_keep_a_starting_node_from_ending),
        TEST(one_command_line_forms_joins_and_restarts),
        TEST(the_directory_of_another_cluster_does_not_join),
        TEST(a_node_whose_data_is_removed_ends),
        TEST(a_setting_that_is_wrong_is_no_reason_for_a_restart),
        TEST(an_address_that_is_not_there_yet_is_worth_a_restart),
        TEST(systemd_hears_when_the_api_listens_and_when_the_node_ends),
        TEST(the_socket_of_systemd_may_be_abstract),
        TEST(a_node_serves_though_nobody_listens_to_what_it_tells),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
