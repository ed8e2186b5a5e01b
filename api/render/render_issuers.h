/* Renders an issuer as JSON; see render.h. */
#ifndef HOLDFAST_API_RENDER_ISSUERS_H
#define HOLDFAST_API_RENDER_ISSUERS_H

#include "storage/nouns/issuer.h"

void render_issuer(struct buffer *text, const struct issuer_row *row);

#endif
