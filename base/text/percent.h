/* Percent-encoding of parts of URLs (RFC 3986, section 2.1). */
#ifndef HOLDFAST_BASE_PERCENT_H
#define HOLDFAST_BASE_PERCENT_H

#include "base/core/buffer.h"

/* The characters that need no encoding, besides letters and digits (section 2.3). */
#define PERCENT_UNRESERVED "-._~"

/* Append @text to @encoded; ASCII letters, digits and @plain stay as they are. */
void percent_encode(struct slice text, const char *plain, struct buffer *encoded);

/* Append the decoded @text to @decoded, which grows by at most @text.size bytes. If
 * @plus_is_blank, "+" decodes to a space, as in query strings. Returns false for an invalid
 * escape. */
bool percent_decode(struct slice text, bool plus_is_blank, struct buffer *decoded);

#endif
