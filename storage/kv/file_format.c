/* Distinguishes a file written by another LMDB version from a damaged file.
 *
 * A file begins with two meta pages. Each has a magic number and a version after the page header,
 * whose size differs between LMDB 0.9 and 1.0. Damage normally affects only one of the two pages,
 * whereas another version writes both in the same unexpected layout. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/files.h"
#include "storage/kv/store_private.h"

#define MAGIC          0xBEEFC0DEU
#define START_WORDS    16U
#define SMALLEST_PAGE  4096
#define LARGEST_PAGE   65536
#define OWN_MAGIC_WORD ((MDB_VERSION_MAJOR == 0 ? sizeof(size_t) + 8 : 24) / sizeof(uint32_t))

struct signature {
    unsigned magic_word; /* Word index of the magic number; 0 if it was not found. */
    uint32_t version;
};

static struct signature read_signature(int fd, off_t page)
{
    uint32_t words[START_WORDS];

    if (pread(fd, words, sizeof words, page) == (ssize_t)sizeof words) {
        for (unsigned i = 1; i + 1 < START_WORDS; i++) {
            if (words[i] == MAGIC) {
                return (struct signature){.magic_word = i, .version = words[i + 1]};
            }
        }
    }
    return (struct signature){.magic_word = 0};
}

bool file_format_is_foreign(const char *directory, int rv)
{
    char *path = files_join(directory, "/data.mdb");
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct signature first;
    struct signature second = {.magic_word = 0};

    free(path);
    if (fd < 0) {
        return false;
    }
    first = read_signature(fd, 0);
    for (off_t page = SMALLEST_PAGE; page <= LARGEST_PAGE && second.magic_word == 0; page *= 2) {
        second = read_signature(fd, page);
    }
    (void)close(fd); /* The file was only read. */
    return first.magic_word != 0 && first.magic_word == second.magic_word &&
           first.version == second.version &&
           (rv == MDB_VERSION_MISMATCH || first.magic_word != OWN_MAGIC_WORD);
}
