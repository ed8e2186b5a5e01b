/* Decides what a receiver asks its next donor for: a full backup or a new snapshot.
 *
 *   RECENT_BACKUP -> SNAPSHOT <-> ANY_BACKUP
 *
 * It moves on when all donors have refused. After IMAGE_CHOICE_BACKUPS backups were begun in vain,
 * it asks only for snapshots. Pure. */
#ifndef HOLDFAST_RAFT_IMAGE_CHOICE_H
#define HOLDFAST_RAFT_IMAGE_CHOICE_H

#define IMAGE_CHOICE_BACKUPS 3U

enum image_source { IMAGE_RECENT_BACKUP, IMAGE_SNAPSHOT, IMAGE_ANY_BACKUP };

/* Zeroed, with the first source to try. */
struct image_choice {
    enum image_source source;
    /* Private. */
    unsigned n_refusals;
    unsigned n_backups;
};

/* One of @n_donors donors could not send the current source. */
void image_choice_refused(struct image_choice *choice, unsigned n_donors);

/* A donor has begun to send a backup. */
void image_choice_began_backup(struct image_choice *choice);

#endif
