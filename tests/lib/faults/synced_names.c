#include "tests/lib/faults/synced_names.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define OPEN_DIRECTORIES 16

struct path {
    char text[PATH_MAX];
};

static void require(bool has_succeeded, const char *path)
{
    if (!has_succeeded) {
        perror(path);
        abort();
    }
}

static struct path join(const char *start, const char *middle, const char *end)
{
    struct path path;

    require(snprintf(path.text, sizeof path.text, "%s%s%s", start, middle, end) < PATH_MAX, start);
    return path;
}

static struct path listing_of(const char *backing, const char *directory)
{
    struct stat facts;
    char number[24];

    require(stat(directory, &facts) == 0, directory);
    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)facts.st_ino);
    return join(backing, ".names/", number);
}

static int remove_entry(const char *path, const struct stat *facts, int type, struct FTW *walk)
{
    (void)facts;
    (void)type;
    return walk->level == 0 ? 0 : remove(path);
}

static void make_empty(const char *path)
{
    require(mkdir(path, 0700) == 0 || errno == EEXIST, path);
    require(nftw(path, remove_entry, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS) == 0, path);
}

/* Link the files of @from into @to, and call @on_directory for each entry that stands for one. */
static void link_entries(const char *backing, const char *from, const char *to,
                         void (*on_directory)(const char *backing, const char *from,
                                              const char *to))
{
    DIR *directory = opendir(from);
    const struct dirent *entry;

    require(directory != NULL, from);
    while ((entry = readdir(directory)) != NULL) {
        const struct path source = join(from, "/", entry->d_name);
        const struct path target = join(to, "/", entry->d_name);
        struct stat facts;

        require(lstat(source.text, &facts) == 0, source.text);
        if (S_ISREG(facts.st_mode)) {
            require(link(source.text, target.text) == 0, target.text);
        } else if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            on_directory(backing, source.text, target.text);
        }
    }
    require(closedir(directory) == 0, from);
}

/* A new listing is empty. Its directory stays open, so that no other one gets that inode. */
static struct path open_listing(const char *backing, const char *directory)
{
    const struct path listing = listing_of(backing, directory);

    if (mkdir(listing.text, 0700) == 0) {
        require(open(directory, O_RDONLY | O_CLOEXEC) >= 0, directory);
    }
    return listing;
}

static void link_to_listing(const char *backing, const char *from, const char *to)
{
    const struct path listing = open_listing(backing, from);

    require(symlink(join("..", strrchr(listing.text, '/'), "").text, to) == 0, to);
}

static bool loses_names(const char *backing)
{
    return access(join(backing, ".names", "").text, F_OK) == 0;
}

void synced_names_sync(const char *backing, const char *path)
{
    const struct path next = join(backing, ".names/", "next");
    struct path listing;

    if (!loses_names(backing)) {
        return;
    }
    listing = open_listing(backing, path);
    make_empty(next.text);
    link_entries(backing, path, next.text, link_to_listing);
    require(renameat2(AT_FDCWD, next.text, AT_FDCWD, listing.text, RENAME_EXCHANGE) == 0, path);
}

static void restore_directory(const char *backing, const char *listing, const char *directory)
{
    make_empty(directory);
    link_entries(backing, listing, directory, restore_directory);
    synced_names_sync(backing, directory);
}

void synced_names_recover(const char *backing)
{
    const struct path names = join(backing, ".names", "");
    const struct path old = join(backing, ".old-names", "");
    struct path root;

    if (!loses_names(backing)) {
        return;
    }
    root = open_listing(backing, backing);
    make_empty(old.text);
    require(renameat2(AT_FDCWD, names.text, AT_FDCWD, old.text, RENAME_EXCHANGE) == 0, old.text);
    restore_directory(backing, join(old.text, strrchr(root.text, '/'), "").text, backing);
    make_empty(old.text);
}
