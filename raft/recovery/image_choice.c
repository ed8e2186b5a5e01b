#include "raft/recovery/image_choice.h"

void image_choice_refused(struct image_choice *choice, unsigned n_donors)
{
    if (++choice->n_refusals < n_donors) {
        return;
    }
    choice->n_refusals = 0;
    choice->source = choice->source == IMAGE_SNAPSHOT && choice->n_backups < IMAGE_CHOICE_BACKUPS
                         ? IMAGE_ANY_BACKUP
                         : IMAGE_SNAPSHOT;
}

void image_choice_began_backup(struct image_choice *choice)
{
    choice->n_refusals = 0;
    if (++choice->n_backups >= IMAGE_CHOICE_BACKUPS) {
        choice->source = IMAGE_SNAPSHOT;
    }
}
