/* For powercut_fs: a disk on which a new name, a rename or a removal is durable only after its
 * directory was synced. It is one if the directory BACKING.names exists.
 *
 * BACKING.names/INODE has the entries that the directory with that inode had at its last sync: a
 * hard link for each file, and for each directory a symbolic link to its own listing. Any error
 * aborts the process. */
#ifndef HOLDFAST_TESTS_SYNCED_NAMES_H
#define HOLDFAST_TESTS_SYNCED_NAMES_H

/* At the start: give @backing the names that were synced before the last cut, and no others. */
void synced_names_recover(const char *backing);

/* The directory at @path, which is @backing or below it, is synced. */
void synced_names_sync(const char *backing, const char *path);

#endif
