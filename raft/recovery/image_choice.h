/* Decides whether a state transfer requests a full backup or a new snapshot from the next donor.
 * When all donors have refused the current kind (enum image_source), it changes as follows:
 *
 *   RECENT_BACKUP -> SNAPSHOT <-> ANY_BACKUP
 *
 * After IMAGE_CHOICE_BACKUPS backup transfers were started without success, only snapshots are
 * requested. No I/O. */
#ifndef HOLDFAST_RAFT_IMAGE_CHOICE_H
#define HOLDFAST_RAFT_IMAGE_CHOICE_H

#define IMAGE_CHOICE_BACKUPS 3U

enum image_source { IMAGE_RECENT_BACKUP, IMAGE_SNAPSHOT, IMAGE_ANY_BACKUP };

/* Initialize with zeros, and set @source to the kind of image to request first. */
struct image_choice {
    enum image_source source;
    /* Private. */
    unsigned n_refusals;
    unsigned n_backups;
};

/* Record that one of the @n_donors donors could not send the requested kind of image. */
void image_choice_refused(struct image_choice *choice, unsigned n_donors);

/* Record that a donor has started to send a full backup. */
void image_choice_began_backup(struct image_choice *choice);

#endif
