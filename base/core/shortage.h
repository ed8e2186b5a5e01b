/* Which limit of the process made an allocation or the start of a thread fail. The system reports
 * only ENOMEM or EAGAIN, whichever limit it was.
 *
 * Any thread. These functions allocate nothing. */
#ifndef HOLDFAST_BASE_SHORTAGE_H
#define HOLDFAST_BASE_SHORTAGE_H

/* The cause and the remedy, to follow a colon in a message. */
struct shortage {
    char text[200];
};

/* An allocation or a mapping has just failed. */
struct shortage shortage_of_memory(void);

/* A thread could not be started just now. */
struct shortage shortage_of_threads(void);

#endif
