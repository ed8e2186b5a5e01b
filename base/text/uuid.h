/* New UUIDs (RFC 9562), as text. */
#ifndef HOLDFAST_BASE_UUID_H
#define HOLDFAST_BASE_UUID_H

#include <stdint.h>

#define UUID_TEXT_BYTES 36

/* Version 4: random. */
void uuid_make(char text[UUID_TEXT_BYTES + 1]);

/* Version 7: those made later sort behind. */
void uuid_make_ordered(uint64_t now_ms, char text[UUID_TEXT_BYTES + 1]);

#endif
