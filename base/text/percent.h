/* Percent-encoding of parts of URLs (RFC 3986, section 2.1). */
#ifndef HOLDFAST_BASE_PERCENT_H
#define HOLDFAST_BASE_PERCENT_H

#include "base/core/buffer.h"

#define PERCENT_UNRESERVED "-._~" /* Beside letters and digits (section 2.3). */

/* Append @text to @encoded; ASCII letters, digits and @plain stay as they are. */
void percent_encode(struct slice text, const char *plain, struct buffer *encoded);

/* Append what @text stands for to @decoded: no more bytes than @text has. With @plus_is_blank also
 * "+" stands for a blank, as in queries. False: an escape is not valid. */
bool percent_decode(struct slice text, bool plus_is_blank, struct buffer *decoded);

#endif
