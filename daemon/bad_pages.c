/* Everything that on_bus_error() calls is allowed in a signal handler: it allocates nothing, and
 * takes no lock. */
#include "daemon/bad_pages.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/core/incident.h"
#include "base/os/files.h"
#include "raft/model/damage.h"
#include "raft/model/identity.h"
#include "storage/kv/store.h"

#define BLOCK_BYTES 4096U
#define NOTES_BYTES 4096U       /* Of DIR/read-errors. A disk with more bad places is damaged. */
#define PROBE_BYTES (64U << 10) /* Of each file: all of a small one, and LMDB's meta pages. */
#define FILE_MODE   0600

#define UNREADABLE "could not read a page of a file"

/* Written before the handler is set. */
static const char *directory;
static pthread_t main_thread;
static void (*end_in_handler)(void);

static atomic_flag is_claimed = ATOMIC_FLAG_INIT; /* By the first thread that meets a bad page. */
static struct error found;
static atomic_bool is_found;

/* --- Text --- */

/* What does not fit is cut off. */
static void append(char *text, size_t size, const char *more)
{
    const size_t length = strlen(text);
    const size_t n = strnlen(more, size - 1 - length);

    memcpy(text + length, more, n);
    text[length + n] = '\0';
}

static void append_number(char *text, size_t size, uint64_t number)
{
    char digits[24] = "";
    size_t at = sizeof digits - 1;

    do {
        digits[--at] = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    append(text, size, digits + at);
}

static uint64_t take_hex(const char **text)
{
    static const char digits[] = "0123456789abcdef";
    uint64_t number = 0;

    for (; **text != '\0' && strchr(digits, **text) != NULL; (*text)++) {
        number = number * 16 + (uint64_t)(strchr(digits, **text) - digits);
    }
    return number;
}

/* --- The data directory --- */

static int open_inside(const char *name, int flags)
{
    char path[PATH_MAX] = "";

    append(path, sizeof path, directory);
    append(path, sizeof path, "/");
    append(path, sizeof path, name);
    return open(path, flags | O_CLOEXEC, FILE_MODE);
}

static bool write_durably(int fd, const char *text)
{
    const int parent = open_inside(".", O_RDONLY | O_DIRECTORY);
    const bool is_written = write(fd, text, strlen(text)) == (ssize_t)strlen(text) &&
                            fsync(fd) == 0 && fsync(parent) == 0;

    (void)close(parent); /* Nothing was written through it. */
    return is_written;
}

/* @name is below the data directory. True if a read error was noted at this place before. */
static bool note_read_error(const char *name, uint64_t offset)
{
    const int fd = open_inside(IDENTITY_READ_ERRORS, O_RDWR | O_CREAT | O_APPEND);
    char notes[NOTES_BYTES + 1] = "";
    char line[NAME_MAX + 64] = "/";
    const ssize_t size = fd < 0 ? 0 : read(fd, notes, NOTES_BYTES);
    bool is_repeated;

    append(line, sizeof line, name);
    append(line, sizeof line, " at byte ");
    append_number(line, sizeof line, offset / BLOCK_BYTES * BLOCK_BYTES);
    append(line, sizeof line, "\n");
    is_repeated = size == NOTES_BYTES || strstr(notes, line) != NULL;
    if (fd >= 0 && !is_repeated) {
        (void)write_durably(fd, line); /* If that fails, the next error counts as the first. */
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return is_repeated;
}

static void describe_damage(const char *name, const char *what, uint64_t offset,
                            struct error *error)
{
    *error = (struct error){.status = STATUS_CORRUPT};
    append(error->text, sizeof error->text,
           strncmp(name, "raft/", strlen("raft/")) == 0 ? DAMAGE_OF_LOG ": "
                                                        : "the data directory is damaged: ");
    append(error->text, sizeof error->text, name);
    append(error->text, sizeof error->text, what);
    append_number(error->text, sizeof error->text, offset);
}

/* --- Which page --- */

struct page {
    char name[NAME_MAX + 8]; /* "state/FILE" or "raft/FILE"; "": of no such file. */
    uint64_t offset;
    uint64_t file_bytes;
};

/* The path in the map is canonical, so the file is identified by what it is, and not by its name.
 */
static void identify(const char *path, struct page *page)
{
    static const char *const folders[] = {"state", "raft"};
    struct stat mapped;
    struct stat own;

    for (size_t i = 0; i < sizeof folders / sizeof folders[0] && stat(path, &mapped) == 0; i++) {
        int fd;
        bool is_same;

        page->name[0] = '\0';
        append(page->name, sizeof page->name, folders[i]);
        append(page->name, sizeof page->name, strrchr(path, '/'));
        fd = open_inside(page->name, O_PATH);
        is_same =
            fstat(fd, &own) == 0 && own.st_dev == mapped.st_dev && own.st_ino == mapped.st_ino;
        (void)close(fd); /* Nothing was written. */
        if (is_same) {
            page->file_bytes = (uint64_t)own.st_size;
            return;
        }
    }
    page->name[0] = '\0';
}

/* A line of /proc/self/maps is "FROM-TO MODE OFFSET DEVICE INODE PATH". */
static bool take_line(const char *line, uintptr_t address, struct page *page)
{
    const char *path = strchr(line, '/');
    const uint64_t from = take_hex(&line);
    uint64_t to;

    if (path == NULL) {
        return false;
    }
    line++;
    to = take_hex(&line);
    if (address < from || address >= to) {
        return false;
    }
    line += strlen(" rwxp ");
    page->offset = take_hex(&line) + (address - from);
    identify(path, page);
    return true;
}

static void find_page(uintptr_t address, struct page *page)
{
    static char line[PATH_MAX + 128];
    const int fd = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
    char piece[1024];
    size_t length = 0;
    bool is_done = fd < 0;
    ssize_t got;

    while (!is_done && (got = read(fd, piece, sizeof piece)) > 0) {
        for (ssize_t i = 0; i < got && !is_done; i++) {
            if (piece[i] == '\n') {
                line[length] = '\0';
                length = 0;
                is_done = take_line(line, address, page);
            } else if (length < sizeof line - 1) {
                line[length++] = piece[i];
            }
        }
    }
    if (fd >= 0) {
        (void)close(fd); /* Only read. */
    }
}

/* --- In the thread that met it --- */

static _Noreturn void wait_for_end(void)
{
    for (;;) {
        (void)pause(); /* The process ends meanwhile. */
    }
}

/* Without the mark, a restart would meet the same page again and again. */
static void mark_damage(void)
{
    const int fd = open_inside(IDENTITY_DAMAGED, O_WRONLY | O_CREAT | O_TRUNC);

    if (fd < 0) {
        found.status = STATUS_IO;
        return;
    }
    (void)write_durably(fd, found.text); /* An empty file is a mark too. */
    (void)close(fd);
}

static _Noreturn void report(void)
{
    if (found.status == STATUS_CORRUPT) {
        mark_damage();
    }
    incident_report(INCIDENT_FATAL, "exit", UNREADABLE, NULL);
    atomic_store(&is_found, true);
    if (pthread_equal(pthread_self(), main_thread)) {
        end_in_handler();
    }
    (void)pthread_kill(main_thread, SIGUSR1); /* Cannot fail: it runs to the end. */
    wait_for_end();
}

/* The main thread cannot wait for another thread's report in the usual way. */
static void claim(void)
{
    if (!atomic_flag_test_and_set(&is_claimed)) {
        return;
    }
    if (!pthread_equal(pthread_self(), main_thread)) {
        wait_for_end();
    }
    while (!atomic_load(&is_found)) {
        (void)sleep(1);
    }
    end_in_handler();
}

static void on_bus_error(int number, siginfo_t *info, void *context)
{
    struct page page = {.name = ""};

    (void)number;
    (void)context;
    claim();
    find_page((uintptr_t)info->si_addr, &page);
    found = (struct error){.status = STATUS_IO, .text = "could not read a page of "};
    append(found.text, sizeof found.text, page.name[0] == '\0' ? "a file" : page.name);
    append(found.text, sizeof found.text, ": check the disk before you start this node again");
    if (page.name[0] != '\0' && page.offset >= page.file_bytes) {
        describe_damage(page.name, " is too short for a page at byte ", page.offset, &found);
    } else if (page.name[0] != '\0' && note_read_error(page.name, page.offset)) {
        describe_damage(page.name, " has a repeated read error at byte ", page.offset, &found);
    }
    report();
}

static void on_assertion(const char *message)
{
    claim();
    found = (struct error){.status = STATUS_CORRUPT, .text = "the state is damaged: LMDB reports "};
    append(found.text, sizeof found.text, message);
    report();
}

static struct sigaction earlier_segmentation;
static struct sigaction earlier_arithmetic;

static void on_crash(int number, siginfo_t *info, void *context)
{
    const bool is_sent = info->si_code <= 0;

    (void)context;
    if (!is_sent && store_is_following_pages()) {
        claim();
        found = (struct error){.status = STATUS_CORRUPT,
                               .text = "the state is damaged: one of its pages has crashed LMDB"};
        report();
    }
    if (is_sent && getpid() == 1) {
        return; /* Such a signal does not end the first process of a container. */
    }
    /* The instruction fails again, with the earlier action. Neither call can fail. */
    (void)sigaction(number, number == SIGSEGV ? &earlier_segmentation : &earlier_arithmetic, NULL);
    if (is_sent) {
        (void)raise(number);
    }
}

void bad_pages_catch(const char *data_directory, void (*end)(void))
{
    const struct sigaction action = {.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO};
    const struct sigaction crash = {.sa_sigaction = on_crash,
                                    .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESTART};

    directory = data_directory;
    main_thread = pthread_self();
    end_in_handler = end;
    CHECK(sigaction(SIGBUS, &action, NULL) == 0);
    CHECK(sigaction(SIGSEGV, &crash, &earlier_segmentation) == 0);
    CHECK(sigaction(SIGFPE, &crash, &earlier_arithmetic) == 0);
    store_on_assertion(on_assertion);
}

const struct error *bad_pages_found(void)
{
    return atomic_load(&is_found) ? &found : NULL;
}

/* --- Files that are not mapped --- */

/* True if it has a read error that was noted before. */
static bool probe(const char *name, struct error *error)
{
    const int fd = open_inside(name, O_RDONLY);
    char block[BLOCK_BYTES];
    bool is_repeated = false;

    for (off_t offset = 0; fd >= 0 && offset < PROBE_BYTES; offset += BLOCK_BYTES) {
        if (pread(fd, block, sizeof block, offset) < 0 && errno == EIO) {
            is_repeated = note_read_error(name, (uint64_t)offset);
            if (is_repeated) {
                describe_damage(name, " has a repeated read error at byte ", (uint64_t)offset,
                                error);
            }
            break;
        }
    }
    if (fd >= 0) {
        (void)close(fd); /* Only read. */
    }
    return is_repeated;
}

void bad_pages_judge_start(struct error *error)
{
    char *log = files_join(directory, "/raft");
    DIR *files = opendir(log);
    const struct dirent *entry;
    bool is_damaged = probe("identity", error) || probe("state/data.mdb", error);

    while (!is_damaged && files != NULL && (entry = readdir(files)) != NULL) {
        char *name = files_join("raft/", entry->d_name);

        is_damaged = probe(name, error);
        free(name);
    }
    if (files != NULL) {
        (void)closedir(files); /* Only read. */
    }
    free(log);
}
