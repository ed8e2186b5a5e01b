/* The file system that a state lies on. Any thread that may wait for a disk. */
#ifndef HOLDFAST_STORAGE_VOLUME_H
#define HOLDFAST_STORAGE_VOLUME_H

/* "NFS" and the like for file systems over a network, on which LMDB's files can be damaged; NULL
 * for all others. @type is statfs()'s f_type. */
const char *volume_network_name(long type);

/* Log a warning if @directory is on such a one. */
void volume_warn(const char *directory);

#endif
