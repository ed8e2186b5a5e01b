/* Renders a token as JSON; see render.h. */
#ifndef HOLDFAST_API_RENDER_TOKENS_H
#define HOLDFAST_API_RENDER_TOKENS_H

#include "storage/nouns/token.h"

void render_token(struct buffer *text, const struct token_row *row);

/* Render space-separated words, such as rights, as a JSON array: ["write:shop","monitor"]. */
void render_rights(struct buffer *text, struct slice rights);

#endif
