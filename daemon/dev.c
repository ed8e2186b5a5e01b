/* The supervisor of holdfastd --dev takes these steps:
 *
 * 1. Reserve the ports, and create the temporary directory.
 * 2. Run this program again as the node, with ordinary flags and without the HOLDFAST_ variables.
 * 3. When the node reports that it listens, poll /readyz, and then print the URL.
 * 4. After a signal, or the end of standard input with --stop-on-eof, stop the node.
 * 5. When the node has ended, for whatever reason, remove the directory.
 *
 * If this process is killed, the kernel kills the node; the next start removes the directory. */
#include "daemon/dev.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/net/exchange.h"
#include "base/os/files.h"
#include "daemon/dev_directory.h"
#include "daemon/dev_sockets.h"
#include "daemon/settings/setting.h"
#include "daemon/supervisor.h"

#define PROBE_INTERVAL_MS 5
#define PROBE_TIMEOUT_MS  1000

struct dev {
    const struct options *options;
    struct dev_sockets sockets;
    struct dev_directory directory;
    int signal_fd;
    pid_t node;
};

/* --- The child process --- */

static void append_pointer(struct buffer *list, const char *text)
{
    buffer_append(list, (const void *)&text, sizeof text);
}

/* Build the node's argv. The flags added here come last, so they override the user's. Nothing is
 * freed, because execve() follows. */
static char **node_arguments(const struct dev *dev, const char *program)
{
    const struct buffer *flags = &dev->options->dev_flags;
    struct buffer list = BUFFER_EMPTY;

    append_pointer(&list, program);
    for (size_t at = 0; at < flags->size; at += strlen((const char *)flags->data + at) + 1) {
        append_pointer(&list, (const char *)flags->data + at);
    }
    append_pointer(&list, files_join("--api-address=", dev->sockets.api.address));
    append_pointer(&list, files_join("--peer-address=", dev->sockets.peer.address));
    append_pointer(&list, "--data-dir");
    append_pointer(&list, files_join(dev->directory.path, DEV_DIRECTORY_DATA));
    append_pointer(&list, "--initial-cluster");
    append_pointer(&list,
                   files_join(dev->options->name, files_join("=", dev->sockets.peer.address)));
    append_pointer(&list, NULL);
    return (void *)list.data;
}

static char **node_environment(const struct dev *dev)
{
    static const char notify[] = "NOTIFY_SOCKET=";
    struct buffer list = BUFFER_EMPTY;

    for (char **entry = environ; *entry != NULL; entry++) {
        if (strncmp(*entry, SETTING_PREFIX, strlen(SETTING_PREFIX)) != 0 &&
            strncmp(*entry, notify, strlen(notify)) != 0) {
            append_pointer(&list, *entry);
        }
    }
    append_pointer(&list, OPTIONS_DEV_VARIABLE "=1");
    append_pointer(&list, files_join(notify, dev->sockets.notify.sun_path));
    append_pointer(&list, NULL);
    return (void *)list.data;
}

static _Noreturn void become_node(const struct dev *dev, pid_t parent)
{
    char program[PATH_MAX];

    CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
    if (getppid() != parent) {
        _exit(EXIT_FAILURE); /* The parent died before PR_SET_PDEATHSIG took effect. */
    }
    if (realpath("/proc/self/exe", program) != NULL) {
        execve(program, node_arguments(dev, program), node_environment(dev));
    }
    log_error("daemon", "could not start the node: %s", strerror(errno));
    _exit(EXIT_FAILURE);
}

/* --- Supervising the child --- */

static int open_signals(void)
{
    static const int numbers[] = {SIGCHLD, SIGINT, SIGQUIT, SIGTERM};
    static const int ignored[] = {SIGPIPE, SIGUSR1, SIGUSR2};
    struct sigaction hangup;
    sigset_t set;

    CHECK(sigemptyset(&set) == 0);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        CHECK(sigaddset(&set, numbers[i]) == 0);
    }
    CHECK(sigaction(SIGHUP, NULL, &hangup) == 0);
    if (hangup.sa_handler != SIG_IGN) { /* Under nohup, SIGHUP must stay ignored. */
        CHECK(sigaddset(&set, SIGHUP) == 0);
    }
    for (size_t i = 0; i < sizeof ignored / sizeof ignored[0]; i++) {
        CHECK(signal(ignored[i], SIG_IGN) != SIG_ERR);
    }
    /* Undo an inherited SIG_IGN for SIGCHLD, under which waitpid() returns no exit status. */
    CHECK(signal(SIGCHLD, SIG_DFL) != SIG_ERR);
    CHECK(sigprocmask(SIG_BLOCK, &set, NULL) == 0);
    return signalfd(-1, &set, SFD_CLOEXEC);
}

static bool is_ready(const struct dev *dev)
{
    const struct exchange_options options = {.connect_ms = PROBE_TIMEOUT_MS, .is_direct = true};
    struct exchange_client *client = exchange_open(&options);
    char *url = files_join(dev->sockets.url, "/readyz");
    const struct exchange_request request = {
        .method = "GET",
        .url = url,
        .timeout_ms = PROBE_TIMEOUT_MS,
        .max_body = EXCHANGE_MAX_PROBLEM,
    };
    struct exchange_answer answer;
    struct error error;
    bool ready =
        exchange_run(client, &request, &answer, &error) == STATUS_OK && answer.status == 200;

    exchange_answer_close(&answer);
    exchange_close(client);
    free(url);
    return ready;
}

static void announce(const struct dev *dev)
{
    if (puts(dev->sockets.url) < 0 || fflush(stdout) != 0) {
        log_warn("daemon", "could not print the URL: %s", strerror(errno));
    }
    if (isatty(STDERR_FILENO)) {
        (void)fprintf(stderr, /* Only a hint, so errors are ignored. */
                      "The development node is ready. Ctrl-C stops it and deletes its data.\n"
                      "For clients: export HOLDFAST_ENDPOINTS=%s\n",
                      dev->sockets.url);
    }
    supervisor_tell(SUPERVISOR_READY);
}

/* Read and discard input. Returns false at end of file, or on an error. */
static bool skip_input(int fd)
{
    char bytes[4096];
    ssize_t n = read(fd, bytes, sizeof bytes);

    return n > 0 || (n < 0 && errno == EAGAIN);
}

static bool is_stop_signal(const struct dev *dev)
{
    struct signalfd_siginfo info;

    CHECK(read(dev->signal_fd, &info, sizeof info) == sizeof info);
    return info.ssi_signo != SIGCHLD;
}

static void stop_node(const struct dev *dev)
{
    CHECK(kill(dev->node, SIGTERM) == 0);
    CHECK(kill(dev->node, SIGCONT) == 0); /* Resume the node, in case a test has paused it. */
}

/* Returns the node's wait status from waitpid(). */
static int supervise(const struct dev *dev)
{
    enum { SIGNALS, NOTIFY, INPUT, N_SOURCES };
    struct pollfd sources[N_SOURCES] = {
        [SIGNALS] = {.fd = dev->signal_fd, .events = POLLIN},
        [NOTIFY] = {.fd = dev->sockets.notify_fd, .events = POLLIN},
        [INPUT] = {.fd = dev->options->stops_on_eof ? STDIN_FILENO : -1, .events = POLLIN},
    };
    enum { STARTING, LISTENING, ANNOUNCED } stage = STARTING;
    int result = 0;

    while (waitpid(dev->node, &result, WNOHANG) == 0) {
        if (poll(sources, N_SOURCES, stage == LISTENING ? PROBE_INTERVAL_MS : -1) < 0) {
            CHECK(errno == EINTR);
            continue;
        }
        if (sources[SIGNALS].revents != 0 && is_stop_signal(dev)) {
            stop_node(dev);
        }
        if (sources[INPUT].revents != 0 && !skip_input(STDIN_FILENO)) {
            sources[INPUT].fd = -1;
            stop_node(dev);
        }
        if (sources[NOTIFY].revents != 0 && skip_input(sources[NOTIFY].fd) && stage == STARTING) {
            /* Probe only once the node listens: before, another server might answer on its port. */
            stage = LISTENING;
        }
        if (stage == LISTENING && is_ready(dev)) {
            stage = ANNOUNCED;
            announce(dev);
        }
    }
    return result;
}

static enum status run_node(struct dev *dev, int *exit_status, struct error *error)
{
    pid_t parent = getpid();
    int result;

    dev->node = fork();
    if (dev->node < 0) {
        return error_set(error, STATUS_IO, "could not start the node: %s", strerror(errno));
    }
    if (dev->node == 0) {
        become_node(dev, parent);
    }
    result = supervise(dev);
    if (WIFSIGNALED(result)) {
        return error_set(error, STATUS_IO, "the node was terminated by signal %d (%s)",
                         WTERMSIG(result), strsignal(WTERMSIG(result)));
    }
    *exit_status = WEXITSTATUS(result);
    return STATUS_OK;
}

enum status dev_run(const struct options *options, int *exit_status, struct error *error)
{
    struct dev dev = {.options = options, .signal_fd = open_signals()};
    enum status status;

    if (dev.signal_fd < 0) {
        return error_set(error, STATUS_IO, "could not wait for signals: %s", strerror(errno));
    }
    status = dev_sockets_open(options, &dev.sockets, error);
    if (status != STATUS_OK) {
        goto out_after_signals;
    }
    status = dev_directory_open(&dev.directory, error);
    if (status != STATUS_OK) {
        goto out_after_sockets;
    }
    status = run_node(&dev, exit_status, error);
    dev_directory_close(&dev.directory);
out_after_sockets:
    dev_sockets_close(&dev.sockets);
out_after_signals:
    (void)close(dev.signal_fd); /* Nothing was written. */
    return status;
}
