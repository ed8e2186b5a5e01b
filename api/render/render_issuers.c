#include "api/render/render_issuers.h"

#include "api/render/render.h"
#include "api/render/render_tokens.h"

void render_issuer(struct buffer *text, const struct issuer_row *row)
{
    render_member_text_or_null(text, "{\"name\":", row->name);
    render_member_text_or_null(text, ",\"issuer\":", row->issuer);
    render_member_text_or_null(text, ",\"audience\":", row->audience);
    render_member_text_or_null(text, ",\"subject\":", row->subject);
    buffer_append_string(text, ",\"keys\":");
    buffer_append_slice(text, row->keys); /* It is JSON. */
    buffer_append_string(text, ",\"rights\":");
    render_rights(text, row->rights);
    buffer_append_string(text, ",\"origins\":");
    render_rights(text, row->origins);
    render_member_number(text, ",\"revision\":", row->revision);
    render_member_time_or_null(text, ",\"created_at\":", row->created_at_ms);
    buffer_append_byte(text, '}');
}
