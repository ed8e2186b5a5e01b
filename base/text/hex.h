/* Bytes as text. */
#ifndef HOLDFAST_BASE_HEX_H
#define HOLDFAST_BASE_HEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/text/uuid.h"

/* Two lower-case digits for each byte, and NUL. */
void hex_text(const uint8_t *bytes, size_t size, char *text);

/* A number as 16 lower-case digits, and NUL. */
#define HEX_NUMBER_BYTES 17u
void hex_number(uint64_t number, char text[HEX_NUMBER_BYTES]);
/* The number that hex_number() writes as @text; 0 if @text has another form. */
uint64_t hex_read_number(struct slice text);

/* Read exactly @size bytes, with digits in any case. False: @text is something else. */
bool hex_read(const char *text, uint8_t *bytes, size_t size);

/* A UUID in its usual form: lower-case digits, four hyphens, and NUL. */
void hex_uuid(const uint8_t bytes[UUID_RAW_BYTES], char text[UUID_TEXT_BYTES + 1]);

/* False: @text does not begin with exactly that form. */
bool hex_read_uuid(struct slice text, uint8_t bytes[UUID_RAW_BYTES]);

/* -1: @c is no digit. */
int hex_digit(uint8_t c);

#endif
