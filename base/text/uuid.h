/* UUIDs (RFC 9562), as text. */
#ifndef HOLDFAST_BASE_UUID_H
#define HOLDFAST_BASE_UUID_H

#include <stdint.h>

#include "base/core/slice.h"

#define UUID_RAW_BYTES  16
#define UUID_TEXT_BYTES 36

/* Make a random (version 4) UUID. */
void uuid_make(char text[UUID_TEXT_BYTES + 1]);

/* Make a version 7 UUID, which sorts by its creation time @now_ms. */
void uuid_make_ordered(uint64_t now_ms, char text[UUID_TEXT_BYTES + 1]);

/* Set the bits of @version and of the variant in @bytes, and write them as text. */
void uuid_format(uint8_t bytes[UUID_RAW_BYTES], unsigned version, char text[UUID_TEXT_BYTES + 1]);

/* The timestamp of the version 7 UUID @text (either letter case); 0 if @text is anything else. */
uint64_t uuid_time_ms(struct slice text);

#endif
