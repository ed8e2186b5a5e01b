/* Checks the type of the file system that holds the state. May block on disk I/O. */
#ifndef HOLDFAST_STORAGE_VOLUME_H
#define HOLDFAST_STORAGE_VOLUME_H

/* Return a name such as "NFS" if @type, the f_type from statfs(), is a network file system, on
 * which LMDB's files can be corrupted. Otherwise return NULL. */
const char *volume_network_name(long type);

/* Log a warning if @directory is on a network file system. */
void volume_warn(const char *directory);

#endif
