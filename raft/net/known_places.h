/* The IP addresses at which members were reached last, also before this process began: a file of
 * the data directory. With it, a node finds the others though no name server answers.
 *
 * The consensus thread notes and asks, the watcher writes the file. */
#ifndef HOLDFAST_RAFT_KNOWN_PLACES_H
#define HOLDFAST_RAFT_KNOWN_PLACES_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

struct known_places;

/* Read the file at @path, which is copied. Without one, or with a damaged one, nothing is known. */
struct known_places *known_places_open(const char *path);
void known_places_close(struct known_places *places); /* Accepts NULL. */

void known_places_note(struct known_places *places, uint64_t id,
                       const struct sockaddr_storage *socket);
/* @id is still a member. There is room for LIMIT_MEMBERS addresses; a new one replaces the address
 * that was noted or kept longest ago. */
void known_places_keep(struct known_places *places, uint64_t id);
bool known_places_find(struct known_places *places, uint64_t id, struct sockaddr_storage *socket);

/* Write the file if something is new. A failure is logged; what is lost is only convenient. */
void known_places_save(struct known_places *places);

#endif
