#include "api/render/render_issuers.h"

#include "api/render/render.h"
#include "api/render/render_tokens.h"

/* As in a JWT's "aud" claim, one audience is rendered as a string, and several as an array. */
static void render_audience(struct buffer *text, struct slice audiences)
{
    bool is_list = memchr(audiences.data, ISSUER_AUDIENCE_SEPARATOR, audiences.size) != NULL;
    const char *before = is_list ? ",\"audience\":[" : ",\"audience\":";
    struct slice audience;

    while (issuer_next_audience(&audiences, &audience)) {
        render_member_text_or_null(text, before, audience);
        before = ",";
    }
    buffer_append_string(text, is_list ? "]" : "");
}

void render_issuer(struct buffer *text, const struct issuer_row *row)
{
    render_member_text_or_null(text, "{\"name\":", row->name);
    render_member_text_or_null(text, ",\"issuer\":", row->issuer);
    render_audience(text, row->audience);
    render_member_text_or_null(text, ",\"subject\":", row->subject);
    buffer_append_string(text, ",\"keys\":");
    buffer_append_slice(text, row->keys); /* The keys are stored as JSON. */
    buffer_append_string(text, ",\"rights\":");
    render_rights(text, row->rights);
    buffer_append_string(text, ",\"origins\":");
    render_rights(text, row->origins);
    render_member_number(text, ",\"revision\":", row->revision);
    render_member_time_or_null(text, ",\"created_at\":", row->created_at_ms);
    render_member_text_or_null(text, ",\"audience_claim\":", issuer_audience_claim(row));
    render_member_text_or_null(text, ",\"keys_url\":", row->keys_url);
    buffer_append_byte(text, '}');
}
