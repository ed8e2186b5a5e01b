/* One line of an export: what is accepted, what is refused, and that writing is the inverse. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/text/base64.h"
#include "storage/export/line.h"
#include "storage/json/jsontext.h"
#include "tests/lib/storage/export_text.h"

/* The beginnings of valid lines. Tests write ' for ". */
#define HEADER   "{'kind':'header','format':1"
#define AGENT    "{'kind':'agent','id':'a'"
#define SESSION  "{'kind':'session','id':'s'"
#define EVENT    "{'kind':'event','session_id':'s','type':'t','data':1"
#define EVENT_ID "{'kind':'event_id','session_id':'s','id':'e'"
#define ITEM     "{'kind':'item','key':'k'"
#define TASK     "{'kind':'task','id':'t','agent_id':'a'"
#define SCHEDULE "{'kind':'schedule','id':'c','cron':'@daily'"
#define TEMPLATE SCHEDULE ",'task':{'agent_id':'a'"
#define ERASURE  "{'kind':'erasure','id':'7'"
#define DELETED  "{'kind':'deleted_session','id':'s'"
#define ANSWER   "{'kind':'answer','expires_at':'2030-01-01T00:00:00Z'"

#define MOST_SEQ 7881299347898368ull

struct fixture {
    struct export_parser parser;
    struct export_refusal refusal;
    struct export_line line;
    struct buffer text;
    struct buffer written;
    struct buffer file;
};

static int setup(void **state)
{
    *state = calloc(1, sizeof(struct fixture));
    return *state == NULL;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    export_parser_close(&f->parser);
    buffer_close(&f->text);
    buffer_close(&f->written);
    buffer_close(&f->file);
    free(f);
    return 0;
}

static void append_quoted(struct buffer *text, const char *part)
{
    for (; *part != '\0'; part++) {
        buffer_append_byte(text, *part == '\'' ? '"' : (uint8_t)*part);
    }
}

static void set_line(struct fixture *f, const char *line)
{
    buffer_clear(&f->text);
    append_quoted(&f->text, line);
}

static enum status parse(struct fixture *f)
{
    return export_line_parse(&f->parser, buffer_slice(&f->text), &f->line, &f->refusal);
}

/* The line parses, and the log accepts its record. What is written of it is in f->written. */
static void expect_accepted(struct fixture *f)
{
    struct import_record decoded;
    struct slice encoded;

    if (parse(f) != STATUS_OK) {
        fail_msg("%s: %s, in %.*s", f->refusal.field, f->refusal.detail,
                 f->text.size < 300 ? (int)f->text.size : 300, (const char *)f->text.data);
    }
    buffer_clear(&f->written);
    if (f->line.kind == EXPORT_LINE_HEADER) {
        export_header_write(&f->line.header, &f->written);
    } else if (f->line.kind == EXPORT_LINE_END) {
        export_end_write(&f->line.end, &f->written);
    } else {
        import_record_encode(&f->line.record, &f->written);
        encoded = buffer_slice(&f->written);
        assert_int_equal(import_record_decode(&encoded, &decoded), STATUS_OK);
        buffer_clear(&f->written);
        export_record_write(&f->line.record, &f->written);
    }
    assert_true(f->written.size <= LIMIT_EXPORT_LINE_BYTES);
    *buffer_reserve(&f->written, 1) = 0;
}

static void expect_refused(struct fixture *f, const char *field)
{
    if (parse(f) != STATUS_INVALID) {
        fail_msg("accepted: %.*s", f->text.size < 300 ? (int)f->text.size : 300,
                 (const char *)f->text.data);
    }
    assert_string_equal(f->refusal.field, field);
    assert_true(f->refusal.detail[0] != '\0');
}

static void assert_written(const struct fixture *f, const char *part)
{
    struct buffer wanted = BUFFER_EMPTY;

    append_quoted(&wanted, part);
    buffer_append_byte(&wanted, 0);
    if (strstr((const char *)f->written.data, (const char *)wanted.data) == NULL) {
        fail_msg("%s is missing in %.900s", (const char *)wanted.data,
                 (const char *)f->written.data);
    }
    buffer_close(&wanted);
}

static struct slice read_source(struct fixture *f, const char *path)
{
    FILE *file = fopen(path, "re");
    size_t size;

    assert_non_null(file);
    while ((size = fread(buffer_reserve(&f->file, BUFSIZ), 1, BUFSIZ, file)) > 0) {
        f->file.size += size;
        if (size < BUFSIZ) {
            break;
        }
    }
    assert_int_equal(fclose(file), 0);
    return buffer_slice(&f->file);
}

/* --- Released files --- */

static bool is_computed(const struct fixture *f, struct slice name)
{
    static const char *const names[] = {"\"revision\"", "\"event_count\"", "\"event_bytes\"",
                                        "\"epoch\"", "\"blocked_by\""};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (slice_equals_string(name, names[i])) {
            return f->line.kind == EXPORT_LINE_RECORD;
        }
    }
    return f->line.record.kind == IMPORT_SESSION && slice_equals_string(name, "\"first_seq\"");
}

/* Each member of the parsed line is written again byte for byte, unless an import computes it. */
static void assert_members_are_kept(struct fixture *f)
{
    struct buffer member = BUFFER_EMPTY;
    struct jsontext_inside inside;
    struct jsontext reader;
    struct slice name;

    jsontext_begin(&reader, buffer_slice(&f->text));
    inside = jsontext_enter(&reader);
    while (jsontext_next(&reader, &inside, &name)) {
        buffer_clear(&member);
        buffer_append_slice(&member, name);
        buffer_append_byte(&member, ':');
        buffer_append_slice(&member, jsontext_skip(&reader));
        buffer_append_byte(&member, 0);
        if (!is_computed(f, name)) {
            assert_written(f, (const char *)member.data);
        }
    }
    assert_int_equal(jsontext_finish(&reader, NULL), STATUS_OK);
    buffer_close(&member);
}

static void the_golden_file_has_every_kind_and_loses_nothing(void **state)
{
    struct fixture *f = *state;
    struct slice rest = read_source(f, HOLDFAST_SOURCE "/tests/golden/export-1.jsonl");
    unsigned counts[IMPORT_ANSWER + 1] = {0};

    export_text_check(rest);
    while (rest.size > 0) {
        buffer_clear(&f->text);
        buffer_append_slice(&f->text, export_text_next(&rest));
        expect_accepted(f);
        assert_members_are_kept(f);
        counts[f->line.record.kind]++;
    }
    for (enum import_kind kind = IMPORT_AGENT; kind <= IMPORT_ANSWER; kind++) {
        assert_true(counts[kind] > 0);
    }
}

static void the_examples_of_the_manual_parse(void **state)
{
    struct fixture *f = *state;
    struct slice rest = read_source(f, HOLDFAST_SOURCE "/docs/export-format.md");
    unsigned n = 0;

    while (rest.size > 0) {
        struct slice line = export_text_next(&rest);

        if (slice_starts_with(line, slice_of_string("{\"kind\""))) {
            buffer_clear(&f->text);
            buffer_append_slice(&f->text, line);
            expect_accepted(f);
            n++;
        }
    }
    assert_true(n > 0);
}

/* --- What is accepted --- */

static void lines_from_other_systems_get_the_defaults_of_the_api(void **state)
{
    static const char *const cases[][2] = {
        {HEADER "}", "'metadata':{},'quotas':{'max_bytes':null"},
        {AGENT "}", "'metadata':{},'max_running':null"},
        {SESSION "}", "'status':'active','metadata':{},'state':{},'ttl_ms':null,'sliding':true,"
                      "'write_policy':'any'"},
        {SESSION ",'sliding':false}", "'sliding':false"},
        {SESSION ",'state':null,'created_at':null}", "'created_at':null"},
        {EVENT "}", "'seq':null,'id':null"},
        {EVENT_ID ",'seq':4}", "'first_seq':4,'last_seq':4,'session_created':false}"},
        {ITEM ",'value_base64':''}", "'content_type':'application/octet-stream'"},
        {ITEM ",'value_text':'12345'}", "'content_type':'application/json'"},
        {ITEM ",'value_text':'abc','content_type':'application/octet-stream'}", "'YWJj'"},
        {ITEM ",'value':[ 1.50, 2 ]}", "'value_text':'[1.50,2]'"},
        {ITEM ",'value':null}", "'value_text':'null'"},
        {TASK "}", "'lane':null,'parallel':1,'priority':0,'max_attempts':3,'backoff_ms':1000,"
                   "'max_backoff_ms':null,'timeout_ms':null,'retention_ms':86400000"},
        {TASK ",'session_id':'s'}", "'lane':'s'"},
        {TASK ",'session_id':'s','lane':null}", "'lane':null"},
        {TASK ",'cancelling':true}", "'cancelling':true"},
        {TEMPLATE "}}", "'time_zone':'UTC'"},
        {TEMPLATE "}}", "'lane':'c'"},
        {TEMPLATE ",'lane':null}}", "'lane':null"},
        {TEMPLATE "}}", "'when_busy':'replace'"},
        /* Other ways to write the same. */
        {" { 'id' : 's' , '\\u006bind' : 'session', 'ttl_ms': 1.5e3 } ", "'ttl_ms':1500"},
        {SESSION ",'user_id':'\\u00e9\\/'}", "'user_id':'\xc3\xa9/'"},
        {SESSION ",'created_at':'2030-01-31 10:00:00.5+01'}", "'2030-01-31T09:00:00.500Z'"},
        {SESSION ",'expires_at':'1969-01-01T00:00:00Z'}", "'1970-01-01T00:00:00.001Z'"},
        {SESSION ",'expires_at':'9999-12-31T23:59:59.999Z'}", "'9999-12-31T23:59:59.999Z'"},
        {SESSION ",'replaces':9}", "'replaces':9"},
        {ITEM ",'value':1,'replaces':9}", "'replaces':9"},
        /* What earlier versions have stored. */
        {"{'kind':'session','id':'..','user_id':'.'}", "'id':'..'"},
        {ITEM ",'value_text':'[1\\u0000]'}", "'value_base64':'WzEAXQ=='"},
        {TEMPLATE "},'time_zone':'right/UTC'}", "'right/UTC'"},
        /* What an import computes. */
        {SESSION ",'event_count':-1,'revision':'x','first_seq':9,'owner':{'holder':'a/b'}}",
         "'revision':0,'updated_revision':0,'first_seq':null"},
        {ITEM ",'value':10,'size_bytes':7}", "'size_bytes':2"},
        {TASK ",'blocked_by':3,'epoch':4,'waiting':{}}", "'blocked_by':0"},
        {AGENT ",'instances':1,'queued':2,'last_failed_at':null}", "'id':'a'"},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        set_line(f, cases[i][0]);
        expect_accepted(f);
        assert_written(f, cases[i][1]);
    }
}

/* --- What is refused --- */

static void a_refusal_names_its_field(void **state)
{
    static const char *const cases[][2] = {
        {"", ""},
        {"[]", ""},
        {SESSION, ""},
        {SESSION "} 1", ""},
        {SESSION ",'id':'t'}", ""},
        {SESSION ",'user_id':'\xff'}", ""},
        {"{}", "kind"},
        {"{'kind':1}", "kind"},
        {"{'kind':'token'}", "kind"},
        {"{'kind':'header'}", "format"},
        {"{'kind':'header','format':0}", "format"},
        {"{'kind':'header','later':1,'format':2}", "format"},
        {HEADER ",'namespace':'shop'}", "namespace"},
        {HEADER ",'namespace':{'name':'Shop'}}", "namespace.name"},
        {HEADER ",'namespace':{'quotas':{'max_byte':1}}}", "namespace.quotas.max_byte"},
        {HEADER ",'read_only':1}", "read_only"},
        {"{'kind':'end','sha256':'00'}", "lines"},
        {"{'kind':'end','lines':1,'sha256':'00'}", "sha256"},
        {"{'kind':'end','lines':1}", "sha256"},
        {"{'kind':'agent'}", "id"},
        {AGENT ",'replaces':1}", "replaces"},
        {"{'kind':'session','id':'a b'}", "id"},
        {SESSION ",'userid':'u'}", "userid"},
        {SESSION ",'\\u001b[2J\\ud800':1}", "?[2J???"},
        {SESSION ",'user_id':''}", "user_id"},
        {SESSION ",'user_id':7}", "user_id"},
        {SESSION ",'user_id':'a\\nb'}", "user_id"},
        {SESSION ",'user_id':'\\ud83d'}", "user_id"},
        {SESSION ",'status':'open'}", "status"},
        {SESSION ",'status':0}", "status"},
        {SESSION ",'state':[]}", "state"},
        {SESSION ",'metadata':{'a':1}}", "metadata"},
        {SESSION ",'ttl_ms':1.5}", "ttl_ms"},
        {SESSION ",'ttl_ms':'1'}", "ttl_ms"},
        {SESSION ",'created_at':1700000000}", "created_at"},
        {SESSION ",'created_at':'2030-01-01T00:00:00'}", "created_at"},
        {SESSION ",'created_at':'9999-12-31T23:00:00-01:00'}", "created_at"},
        {"{'kind':'event','session_id':'s','type':'t'}", "data"},
        {"{'kind':'event','session_id':'s','data':1}", "type"},
        {"{'kind':'event','type':'t','data':1}", "session_id"},
        {EVENT ",'seq':3,'prev_seq':3}", "prev_seq"},
        {EVENT_ID "}", "seq"},
        {EVENT_ID ",'seq':3,'first_seq':4}", "first_seq"},
        {EVENT_ID ",'seq':3,'last_seq':2}", "last_seq"},
        {EVENT_ID ",'seq':3,'hash':'00'}", "hash"},
        {DELETED ",'user_hash':'000000000000000g'}", "user_hash"},
        {ITEM "}", "value"},
        {ITEM ",'value':1,'value_text':'1'}", "value_text"},
        {ITEM ",'value_base64':'MQ==','value_text':'1'}", "value_text"},
        {ITEM ",'value_text':1}", "value_text"},
        {ITEM ",'value_text':''}", "value_text"},
        {ITEM ",'value_text':'{'}", "value_text"},
        {ITEM ",'value_base64':'MQ'}", "value_base64"},
        {ITEM ",'value_base64':'/w==','content_type':'application/json'}", "value_base64"},
        {ITEM ",'value':1,'content_type':'text/html'}", "content_type"},
        {"{'kind':'item','key':'a\\u0000','value':1}", "key"},
        {"{'kind':'task','id':'t'}", "agent_id"},
        {TASK ",'holder':'w'}", "holder"},
        {TASK ",'holder':'a/'}", "holder"},
        {TASK ",'error':'boom'}", "error"},
        {TASK ",'error':{'code':1}}", "error.code"},
        {TASK ",'attempts':{}}", "attempts"},
        {TASK ",'attempts':[{},1]}", "attempts[1]"},
        {TASK ",'attempts':[{'error':{'type':1}}]}", "attempts[0].error.type"},
        {SCHEDULE "}", "task"},
        {SCHEDULE ",'task':{}}", "task.agent_id"},
        {TEMPLATE ",'blocks':'t'}}", "task.blocks"},
        {TEMPLATE "},'time_zone':'Mars/Olympus'}", "time_zone"},
        {"{'kind':'schedule','id':'c','cron':'61 * * * *','task':{'agent_id':'a'}}", "cron"},
        {"{'kind':'erasure','id':7,'user_id':'u'}", "id"},
        {"{'kind':'erasure','id':'0','user_id':'u'}", "id"},
        {ERASURE "}", "user_id"},
        {ERASURE ",'user_id':'u','purged_at':'2030-01-01T00:00:00Z'}", "user_id"},
        {ANSWER ",'stored_base64':null}", "key"},
        {ANSWER ",'key':'k','key_base64':'aw==','stored_base64':null}", "key"},
        {ANSWER ",'key_base64':'','stored_base64':null}", "key_base64"},
        {ANSWER ",'key':'k'}", "stored_base64"},
        {ANSWER ",'key':'k','stored_base64':'AQID'}", "stored_base64"},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        set_line(f, cases[i][0]);
        expect_refused(f, cases[i][1]);
    }
    set_line(f, SESSION ",'userid':'u'}");
    expect_refused(f, "userid");
    assert_string_equal(f->refusal.detail, "unknown field; did you mean \"user_id\"?");
}

/* Escapes and spaces make the parser convert every name and value. */
static void an_object_with_very_many_members_is_refused(void **state)
{
    struct fixture *f = *state;

    set_line(f, TASK ",'attempts':[");
    for (unsigned i = 0; i < LIMIT_KEPT_ATTEMPTS - 1; i++) {
        append_quoted(&f->text, "{'\\u0068older':'a\\/b','\\u0065rror':{'\\u0074ype':'\\'',"
                                "'\\u006dessage':'\\n'}},");
    }
    append_quoted(&f->text, "{'error':{'type':'t'");
    for (unsigned i = 0; i < 1000; i++) {
        buffer_append_format(&f->text, ",\"\\n%u\":[ ]", i);
    }
    append_quoted(&f->text, "}}]}");

    expect_refused(f, "attempts[4].error.?0");
}

/* --- Limits --- */

struct limit {
    const char *before; /* The value. */
    const char *after;
    const char *field;
    uint64_t least; /* Of a number. */
    uint64_t most;  /* A number, or how many bytes there are between the two parts. */
};

static void set_number(struct fixture *f, const struct limit *limit, uint64_t number)
{
    set_line(f, limit->before);
    if (number == UINT64_MAX) {
        buffer_append_string(&f->text, "-1");
    } else {
        buffer_append_number(&f->text, number);
    }
    append_quoted(&f->text, limit->after);
}

static void numbers_are_refused_one_past_their_limits(void **state)
{
    static const struct limit limits[] = {
        {HEADER ",'revision':", "}", "revision", 0, INT64_MAX},
        {HEADER ",'namespace':{'quotas':{'max_tasks':", "}}}", "namespace.quotas.max_tasks", 1,
         INT64_MAX},
        {AGENT ",'max_running':", "}", "max_running", 1, UINT32_MAX},
        {AGENT ",'max_starts_per_minute':", "}", "max_starts_per_minute", 1, 1000000},
        {SESSION ",'ttl_ms':", "}", "ttl_ms", 1, 1000000000000},
        {SESSION ",'updated_revision':", "}", "updated_revision", 0, INT64_MAX},
        {SESSION ",'last_seq':", "}", "last_seq", 0, MOST_SEQ},
        {SESSION ",'next_seq':", "}", "next_seq", 1, MOST_SEQ},
        {SESSION ",'numbers_above':", "}", "numbers_above", 0, MOST_SEQ},
        {EVENT ",'seq':", "}", "seq", 1, MOST_SEQ},
        {EVENT_ID ",'seq':", "}", "seq", 1, MOST_SEQ},
        {EVENT_ID ",'seq':1,'last_seq':", "}", "last_seq", 1, MOST_SEQ},
        {ITEM ",'value':1,'ttl_ms':", "}", "ttl_ms", 1, 1000000000000},
        {TASK ",'parallel':", "}", "parallel", 1, 100},
        {TASK ",'priority':", "}", "priority", 0, 9},
        {TASK ",'attempt':", "}", "attempt", 0, 999},
        {TASK ",'status':'running','attempt':", "}", "attempt", 0, 1000},
        {TASK ",'max_attempts':", "}", "max_attempts", 1, 1000},
        {TASK ",'backoff_ms':", "}", "backoff_ms", 0, 1000000000000},
        {TASK ",'max_backoff_ms':", "}", "max_backoff_ms", 1, 1000000000000},
        {TASK ",'timeout_ms':", "}", "timeout_ms", 1, 1000000000000},
        {TASK ",'retention_ms':", "}", "retention_ms", 0, 1000000000000},
        {TASK ",'attempts':[{'attempt':", "}]}", "attempts[0].attempt", 0, 1000},
        {TEMPLATE ",'parallel':", "}}", "task.parallel", 1, 100},
        {"{'kind':'erasure','user_id':'u','id':'", "'}", "id", 1, INT64_MAX},
        {ERASURE ",'user_id':'u','deleted':{'items':", "}}", "deleted.items", 0, MOST_SEQ},
    };
    struct fixture *f = *state;

    for (const struct limit *limit = limits; limit < limits + sizeof limits / sizeof *limits;
         limit++) {
        set_number(f, limit, limit->least);
        expect_accepted(f);
        set_number(f, limit, limit->most);
        expect_accepted(f);
        set_number(f, limit, limit->least - 1);
        expect_refused(f, limit->field);
        set_number(f, limit, limit->most + 1);
        expect_refused(f, limit->field);
    }
}

static void set_filled(struct fixture *f, const struct limit *limit, char filler, size_t size)
{
    set_line(f, limit->before);
    memset(buffer_extend(&f->text, size), filler, size);
    append_quoted(&f->text, limit->after);
}

static void texts_are_refused_one_byte_past_their_limits(void **state)
{
    static const struct limit limits[] = {
        {HEADER ",'namespace':{'name':'", "'}}", "namespace.name", 0, 63},
        {"{'kind':'session','id':'", "'}", "id", 0, 128},
        {SESSION ",'user_id':'", "'}", "user_id", 0, 128},
        {SESSION ",'metadata':{'", "':''}}", "metadata", 0, 64},
        {SESSION ",'metadata':{'a':'", "'}}", "metadata", 0, 512},
        {SESSION ",'state':{ 'a':", "}}", "state", 0, (256U << 10) - 6},
        {"{'kind':'event','session_id':'s','data':1,'type':'", "'}", "type", 0, 128},
        {"{'kind':'event','session_id':'s','type':'t','data':", "}", "data", 0, 4U << 20},
        {"{'kind':'item','value':1,'key':'", "'}", "key", 0, 384},
        {ITEM ",'value':", "}", "value", 0, 4U << 20},
        {ITEM ",'value_text':'", "'}", "value_text", 0, 4U << 20},
        {TASK ",'payload':", "}", "payload", 0, 256U << 10},
        {TASK ",'progress':", "}", "progress", 0, 16U << 10},
        {TASK ",'result':", "}", "result", 0, 256U << 10},
        {TASK ",'error':{'message':'", "'}}", "error.message", 0, 2048},
        {TEMPLATE ",'payload':", "}}", "task.payload", 0, 256U << 10},
        {"{'kind':'schedule','cron':'@daily','task':{'agent_id':'a'},'id':'", "'}", "id", 0, 100},
        {ANSWER ",'stored_base64':null,'key':'", "'}", "key", 0, 128},
    };
    struct fixture *f = *state;

    for (const struct limit *limit = limits; limit < limits + sizeof limits / sizeof *limits;
         limit++) {
        set_filled(f, limit, '1', limit->most);
        expect_accepted(f);
        set_filled(f, limit, '1', limit->most + 1);
        expect_refused(f, limit->field);
    }
}

static void spaces_count_for_a_line_and_a_cron_expression(void **state)
{
    static const struct limit limits[] = {
        {AGENT, "}", "", 0, (8U << 20) - sizeof AGENT},
        {"{'kind':'schedule','id':'c','task':{'agent_id':'a'},'cron':'* * * *", "*'}", "cron", 0,
         256 - 8},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        set_filled(f, &limits[i], ' ', limits[i].most);
        expect_accepted(f);
        set_filled(f, &limits[i], ' ', limits[i].most + 1);
        expect_refused(f, limits[i].field);
    }
}

static void lists_are_refused_one_past_their_limits(void **state)
{
    struct fixture *f = *state;

    set_line(f, TASK ",'attempts':[{},{},{},{},{}]}");
    expect_accepted(f);
    set_line(f, TASK ",'attempts':[{},{},{},{},{},{}]}");
    expect_refused(f, "attempts");

    set_line(f, AGENT ",'metadata':{'0':''");
    for (unsigned i = 1; i < 16; i++) {
        buffer_append_format(&f->text, ",\"%u\":\"\"", i);
    }
    append_quoted(&f->text, "}}");
    expect_accepted(f);
    f->text.size -= 2;
    append_quoted(&f->text, ",'16':''}}");
    expect_refused(f, "metadata");
}

/* --- Large records --- */

static void write_and_parse(struct fixture *f, const struct import_record *record)
{
    buffer_clear(&f->text);
    export_record_write(record, &f->text);
    expect_accepted(f);
}

/* As a string, each of its bytes would need two. */
static void the_largest_item_fits_into_a_line(void **state)
{
    struct fixture *f = *state;
    struct import_record record = {.kind = IMPORT_ITEM, .item.key = slice_of_string("k")};

    memset(buffer_extend(&f->file, LIMIT_ITEM_BYTES), '\\', LIMIT_ITEM_BYTES);
    f->file.data[0] = f->file.data[LIMIT_ITEM_BYTES - 1] = '"';
    record.item.value = buffer_slice(&f->file);

    for (enum content_kind content = CONTENT_JSON; content <= CONTENT_BYTES; content++) {
        record.item.content = content;
        write_and_parse(f, &record);
        assert_int_equal(f->line.record.item.content, content);
        assert_true(slice_equals(f->line.record.item.value, record.item.value));
    }
    buffer_append_byte(&f->file, ' ');
    record.item.value = buffer_slice(&f->file);
    buffer_clear(&f->text);
    export_record_write(&record, &f->text);
    expect_refused(f, "value_base64");
}

static void an_answer_that_fits_into_no_command_is_written_as_null(void **state)
{
    struct fixture *f = *state;
    struct import_record record = {.kind = IMPORT_ANSWER,
                                   .answer = {.key = slice_of("\1\0", 2), .expires_at_ms = 5}};

    memset(buffer_extend(&f->file, LIMIT_COMMAND_BYTES + 1), 0, LIMIT_COMMAND_BYTES + 1);
    record.answer.stored = slice_of(f->file.data, LIMIT_COMMAND_BYTES);
    export_record_write(&record, &f->text);
    assert_in_range(f->text.size, LIMIT_COMMAND_BYTES, LIMIT_EXPORT_LINE_BYTES);

    record.answer.stored.size++;
    write_and_parse(f, &record);

    assert_written(f, "'key_base64':'AQA='");
    assert_written(f, "'stored_base64':null");
    set_line(f, ANSWER ",'key':'k','stored_base64':'");
    base64_encode(BASE64_STANDARD, record.answer.stored, &f->text);
    append_quoted(&f->text, "'}");
    expect_refused(f, "stored_base64");
    assert_non_null(strstr(f->refusal.detail, "larger"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_golden_file_has_every_kind_and_loses_nothing),
        TEST(the_examples_of_the_manual_parse),
        TEST(lines_from_other_systems_get_the_defaults_of_the_api),
        TEST(a_refusal_names_its_field),
        TEST(an_object_with_very_many_members_is_refused),
        TEST(numbers_are_refused_one_past_their_limits),
        TEST(texts_are_refused_one_byte_past_their_limits),
        TEST(spaces_count_for_a_line_and_a_cron_expression),
        TEST(lists_are_refused_one_past_their_limits),
        TEST(the_largest_item_fits_into_a_line),
        TEST(an_answer_that_fits_into_no_command_is_written_as_null),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
