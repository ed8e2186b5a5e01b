/* A cache of the IP address at which each member was last reached, persisted in the data directory.
 * It lets a node find the other members while DNS is unavailable, even after a restart.
 *
 * The consensus thread updates and queries the cache, and the watcher thread writes the file. */
#ifndef HOLDFAST_RAFT_KNOWN_PLACES_H
#define HOLDFAST_RAFT_KNOWN_PLACES_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

struct known_places;

/* Load the cache from @path, which is copied. A missing file and damaged lines are ignored. */
struct known_places *known_places_open(const char *path);
void known_places_close(struct known_places *places); /* Accepts NULL. */

void known_places_note(struct known_places *places, uint64_t id,
                       const struct sockaddr_storage *socket);
/* Mark @id as still a member, to protect its address from eviction. The cache holds
 * LIMIT_MEMBERS addresses, and evicts the one that was least recently noted or kept. */
void known_places_keep(struct known_places *places, uint64_t id);
bool known_places_find(struct known_places *places, uint64_t id, struct sockaddr_storage *socket);

/* Write the file if the cache has changed. A failure is only logged, as the cache is optional. */
void known_places_save(struct known_places *places);

#endif
