/* Files that a test makes and removes.
 *
 * They are in TMPDIR. Without it, they are in memory if there is room: a unit test spends its time
 * waiting for flushes otherwise, and none can see whether one reached a disk. Tests of real
 * processes use a real disk (tests/lib/cluster/cluster.h).
 *
 * Any thread. */
#ifndef HOLDFAST_TESTS_SCRATCH_H
#define HOLDFAST_TESTS_SCRATCH_H

#include <stddef.h>

#define SCRATCH_BYTES 64 /* The longest path, with its end. */

/* Make a new directory with @name in its name, and write its path to @path, which has room for
 * SCRATCH_BYTES. */
void scratch_directory(char *path, const char *name);

/* The same in /var/tmp, for tests of the page cache: /tmp and TMPDIR may be in memory. */
void scratch_directory_on_disk(char *path, const char *name);

/* Open a new file that has no name any more. */
int scratch_file(void);

/* Remove @path with all that is in it, also if a thread of libuv's pool is still making a file
 * there. */
void scratch_remove(const char *path);

#endif
