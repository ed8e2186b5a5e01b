/* Slows down what a thread writes to a file, so that other writes need not wait behind it.
 *
 * At the end of a transaction LMDB writes all of its pages, up to some hundred megabytes, and then
 * waits for the disk. Until the disk has them, each small write to the log would take up to a tenth
 * of a second. So the disk begins at once, with a piece at a time, and rests after each.
 *
 * LMDB has no setting for it. So this module defines pwrite() and writev() in the program, which
 * the dynamic linker prefers to the C library's: they call those, and rest if they have to. */
#ifndef HOLDFAST_STORAGE_PACED_WRITES_H
#define HOLDFAST_STORAGE_PACED_WRITES_H

#include <stdatomic.h>

/* What the calling thread writes is paced from now on. While @is_urgent, which is borrowed, pieces
 * are larger and follow each other without a rest. */
void paced_writes_begin(const atomic_bool *is_urgent);
void paced_writes_end(void);

#endif
