#include "api/render/render_tokens.h"

#include "api/render/render.h"
#include "base/text/hex.h"
#include "storage/json/document.h"

void render_rights(struct buffer *text, struct slice rights)
{
    buffer_append_byte(text, '[');
    while (rights.size > 0) {
        const uint8_t *blank = memchr(rights.data, ' ', rights.size);
        size_t size = blank == NULL ? rights.size : (size_t)(blank - rights.data);

        document_write_string(slice_of(rights.data, size), text);
        rights = slice_from(rights, blank == NULL ? size : size + 1);
        buffer_append_string(text, rights.size > 0 ? "," : "");
    }
    buffer_append_byte(text, ']');
}

static void render_hashes(struct buffer *text, const struct token_row *row)
{
    char hex[2 * TOKEN_HASH_BYTES + 1];

    buffer_append_string(text, ",\"sha256\":[");
    for (uint32_t i = 0; i < row->n_hashes; i++) {
        hex_text(row->hashes[i], TOKEN_HASH_BYTES, hex);
        buffer_append_string(text, i == 0 ? "\"" : ",\"");
        buffer_append_string(text, hex);
        buffer_append_byte(text, '"');
    }
    buffer_append_byte(text, ']');
}

void render_token(struct buffer *text, const struct token_row *row)
{
    render_member_text_or_null(text, "{\"name\":", row->name);
    buffer_append_string(text, ",\"rights\":");
    render_rights(text, row->rights);
    render_hashes(text, row);
    render_member_number(text, ",\"revision\":", row->revision);
    render_member_number_or_null(text, ",\"ttl_ms\":", row->ttl_ms);
    render_member_time_or_null(text, ",\"created_at\":", row->created_at_ms);
    render_member_time_or_null(text, ",\"expires_at\":", row->expires_at_ms);
    buffer_append_byte(text, '}');
}
