/* Requests are written as patterns. In a pattern, (a|b|c) is one of the alternatives, <name> is a
 * rule or a value from the state, and ' stands for a double quote. */
#include "tests/lib/api/random_requests.h"

#include <string.h>

#include "base/core/check.h"
#include "storage/nouns/erasure.h"
#include "storage/state/import_progress.h"
#include "storage/tasks/held.h"
#include "storage/tasks/task.h"
#include "storage/tasks/task_view.h"

#define N_OF(array) (sizeof(array) / sizeof *(array))

static const struct {
    const char *name;
    const char *pattern;
} rules[] = {
    {"extreme", "(0|1|-1|255|256|1000|65535|2147483647|4294967295|4294967296|1000000000000|"
                "9007199254740991|9223372036854775807|-9223372036854775808|18446744073709551615)"},
    {"n", "(1|1|2|2|3|(4|5|9|(0|32|100|<extreme>)))"},
    {"ms", "(1|1000|1000|1000|5000|5000|60000|60000|3600000|86400000|(1000000000000|<extreme>))"},
    {"user", "(u|v)"},
    {"key", "(k|k|k/1|k/2|l)"},
    {"object", "({}|{'a':1}|{'a':null}|{'a':{'b':[1]},'c':'text'}|{'a':{'b':null}})"},
    {"labels", "({}|{'a':'b'}|{'c':'text'}|(null|{'a':null}))"},
    {"value", "(<object>|<object>|null|'text'|<n>|<extreme>|1e400|[])"},
    {"in", "/v1/namespaces/<ns>"},
    {"page", "limit=(1|2|100|<n>)(|&order=desc)"},
    {"etag", "(*|*|'<revision>')"},
    {"once", "(|||||Idempotency-Key: (x<revision>|y<revision>|z<revision>|<n>)\r\n)"},
    {"if", "(||||||||If-Match: <etag>\r\n|If-None-Match: *\r\n)"},
    {"fence", "(||||||||||||Task-Epoch: <task>=<task_epoch>\r\n)"},
    {"write", "<once><if><fence>"},
    {"owner", "(|||Session-Epoch: <session_epoch>\r\n)<write>"},
    {"quota", "(null|null|null|100000|<extreme>)"},
    {"namespace",
     "{'metadata':<labels>(|,'quotas':{}|,'quotas':{'max_bytes':(300|<quota>),'max_tasks':(3|"
     "<quota>),'max_answer_bytes':(5000|<quota>),'writes_per_s':(null|1000000)})}"},
    {"session_fields",
     "{'metadata':<labels>(|,'agent_id':('<agent>'|null))(|,'user_id':('<user>'|'<user>'|null))"
     "(|||,'status':'(active|paused|closed)')(|,'state':<object>)"
     "(||,'ttl_ms':null|,'ttl_ms':<ms>(|,'sliding':(true|false)))"
     "(|||,'write_policy':'(any|owner)')}"},
    {"event", "'type':'t','data':<value>"},
    {"8_events", "{<event>},{<event>},{<event>},{<event>},{<event>},{<event>},{<event>},{<event>}"},
    {"32_events", "<8_events>,<8_events>,<8_events>,<8_events>"},
    {"128_events", "<32_events>,<32_events>,<32_events>,<32_events>"},
    {"many_events", "(<8_events>|<128_events>,<128_events>)"},
    {"append", "{'events':[({<event>}|{<event>},{<event>}|<many_events>|{'id':'e<n>',<event>}"
               "(|,{'id':'e<n>',<event>}))](|||,'expected_seq':<seq>(|,'truncate_after':<seq>))"
               "(||,'state_patch':<object>)(|,'create':<session_fields>)}"},
    {"cut", "(after_seq=<seq>&expected_seq=<seq>|before_seq=<seq>(|&expected_seq=<seq>))"},
    {"item", "items/<key>(||?ttl_ms=<ms>|?user_id=<user>|?ttl_ms=<ms>&user_id=<user>)"},
    {"count", "items/<key>?(touch(|&ttl_ms=<ms>)|add=(<n>|<extreme>)(|&ttl_ms=<ms>)"
              "(|&user_id=<user>))"},
    {"agent_fields", "{'metadata':<labels>(|,'max_running':(null|<n>))(||,'pause_ms':(null|<ms>))"
                     "(||,'max_starts_per_minute':(null|<n>))(|||,'manual':(true|false))}"},
    {"work", "'agent_id':'<agent>'(|,'payload':<value>)(||,'session_id':'<session>')"
             "(||,'user_id':'<user>')(|<lane>|<lane>)(||,'priority':<n>)(|,'max_attempts':<n>)"
             "(|||,'type':'t')(||||,'max_backoff_ms':<ms>)"
             "(|,'backoff_ms':(0|0|<ms>))(||,'timeout_ms':<ms>),'retention_ms':(0|0|1000|<ms>)"},
    {"lane", ",'lane':'(l|l|m)'(||,'parallel':<n>)"
             "(|,'when_busy':'(queue|replace|interrupt|reject)')"},
    {"new_task", "{'id':'<free_task>',<work>(||,'blocks':'<task>')(|||||,'delay_ms':<ms>|"
                 ",'delay_ms':0|,'run_at':'(1970-01-01|2023-11-15|9999-12-31)T00:00:00Z')}"},
    {"child", "'id':'<free_task>','agent_id':'<agent>','parent':'<task>'(||,'user_id':'<user>'),"
              "'retention_ms':(0|<ms>)"},
    {"new_tasks", "{'tasks':[(<new_task>|<new_task>|<new_task>|{<child>})"
                  "(||||,{<child>}|,<new_task>(|,<new_task>))]}"},
    {"delay", "(||,'delay_ms':(0|<ms>))"},
    {"fail", "{'epoch':<task_epoch>(|,'error':{'type':'t','message':'m'})"
             "(|,'retry':(true|false))<delay>}"},
    {"held", "'<task>':<task_epoch>"},
    {"done", "{'id':'<task>','epoch':<task_epoch>(|,'result':<value>)}"},
    {"worker", "<in>/agents/<agent>/instances/<instance>"},
    {"cron", "'cron':'(* * * * *|* * * * *|0 * * * *|0 0 29 2 *)'(||,'time_zone':'UTC')"},
    {"rider", "(||||,'headers':{'If-Match':'*'}|,'headers':{'If-None-Match':'*'}|"
              ",'headers':{'Task-Epoch':'<task>=<task_epoch>'})(|,'else':'skip')"},
    {"session_op", "('(PUT|PATCH)','path':'sessions/<session>','body':<session_fields>|"
                   "'DELETE','path':'sessions/<session>(|/events?<cut>)'|"
                   "'POST','path':'sessions/<session>/events','body':<append>)"
                   "(<rider>|<rider>|,'headers':{'Session-Epoch':'<session_epoch>'})"},
    {"item_op", "('(PUT|PATCH)','path':'<item>','body':<value>|'POST','path':'<count>'|"
                "'PUT','path':'<item>','body_base64':'AAEC'|'DELETE','path':'items/<key>')<rider>"},
    {"task_op", "'POST','path':'tasks(','body':<new_tasks>|','body':<new_tasks>|/<task>/cancel'|"
                "/<task>/(complete|progress)','body':{'epoch':<task_epoch>}|"
                "/<task>/steps','body':<step>|/<task>/signal','body':<signal>|"
                "/<task>/fail','body':<fail>|/<task>/release','body':{'epoch':<task_epoch><delay>})"
                "(|||,'else':'skip')"},
    {"step", "{'epoch':<task_epoch>,'name':'(a|b|c)'(|,'value':<value>|,'error':{'type':'e'})}"},
    {"signal", "{'name':'(a|b|c)'(|,'value':<value>)}"},
    {"read_op", "('GET','path':'(items/<key>|sessions/<session>)'|"
                "'CHECK','path':'(items/<key>|sessions/<session>)','headers':{'If-Match':'*'})"},
    {"op", "{'method':(<session_op>|<session_op>|<item_op>|<item_op>|<task_op>|<read_op>)}"},
    {"bulk", "'max_revision':<revision>(|||,'cursor':(null|'x'))"},
    {"line", "{'kind':('agent','id':'<agent>'|'item','key':'<key>','value':<value>|"
             "'session','id':'<session>'(|}\n{'kind':'event','session_id':'<session>',<event>)|"
             "'task','id':'<free_task>',<work>(||,'blocks':'<task>')|'task',<child>|"
             "'schedule','id':'c',<cron>,'task':{<work>})}\n"},
    {"rights", "'rights':['(read|write):<ns>']"},
    {"hex", "0123456789abcde(0|f)"},
    {"issuer",
     "{'issuer':'https://id.invalid','audience':'app',<rights>,'keys':{'keys':[{'kty':'OKP',"
     "'crv':'Ed25519','x':'11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo'}]}"
     "(|,'subject':'uid','audience_claim':'azp','keys_url':null)"
     "(|,'origins':['https://app.invalid'])}"},
    {"addresses", "'peer_address':'n4.invalid:<n>','api_address':'n4.invalid:7080'"},
    {"role", "'role':'(voter|standby|spare)'"},
    {"task_ops", "{'method':<task_op>},{'method':<task_op>}(|,<task_ops>)"},
};

static const struct kind {
    unsigned weight;
    const char *method;
    const char *target;
    const char *headers;
    const char *body;
} kinds[] = {
    {4, "(PUT|PUT|PATCH)", "<in>", "<once><if>", "<namespace>"},
    {1, "DELETE", "/v1/namespaces/(other|other|<ns>)", "<once><if>", ""},
    {2, "GET", "(/v1/namespaces?<page>|<in>|<in>/stats)", "", ""},
    {8, "(PUT|PATCH)", "<in>/sessions/<session>", "<owner>", "<session_fields>"},
    {1, "POST", "<in>/sessions", "<once><fence>", "<session_fields>"},
    {2, "DELETE", "<in>/sessions/<session>", "<owner>", ""},
    {2, "POST", "<in>/sessions/<session>/touch", "<owner>", "{(|'ttl_ms':<ms>)}"},
    {4, "POST", "<in>/sessions/<session>/claim", "<once><fence>",
     "{'holder':'<agent>/<instance>','holder_epoch':<instance_epoch>"
     "(|,'takeover':<session_epoch>)}"},
    {2, "POST", "<in>/sessions/<session>/release", "<once><fence>", "{'epoch':<session_epoch>}"},
    {8, "POST", "<in>/sessions/<session>/events", "<owner>", "<append>"},
    {4, "DELETE", "<in>/sessions/<session>/events?<cut>", "<owner>", ""},
    {3, "POST", "<in>/drafts", "<fence>",
     "{'drafts':[(|<value>,){'session_id':'<session>','id':'e<n>','from':(0|<n>),'parts':[<value>]"
     "(|,'session_epoch':<n>|,'task_id':'t<n>','task_epoch':<n>)}]}"},
    {3, "POST", "<in>/sessions/<session>/drafts/e<n>", "<fence>",
     "{'from':(0|<n>),'parts':([<value>]|[ <object> , <value> ]|'[{')}"},
    {4, "GET",
     "<in>/sessions(/<session>|/<session>/events?<page>(|&after_seq=<seq>)(|&before_seq=<seq>)|"
     "?<page>(|&agent_id=<agent>)(|&user_id=<user>)(|&status=active))",
     "", ""},
    {6, "(PUT|PATCH)", "<in>/<item>", "<write>", "<value>"},
    {2, "PUT", "<in>/<item>", "Content-Type: application/octet-stream\r\n<write>", "(|1|bytes)"},
    {4, "POST", "<in>/<count>", "<write>", ""},
    {2, "DELETE", "<in>/items(/<key>|?prefix=(k|k/|l))", "<once><fence>", ""},
    {2, "GET", "<in>/items(/<key>|?<page>(|&prefix=k)(|&after=<key>)(|&values=true))", "", ""},
    {1, "POST", "<in>/items", "", "{'keys':['<key>','<key>']}"},
    {2, "POST", "<in>/search/items", "",
     "{'prefix':'(k|k/|l)'(|,'field':'(a|c)','vector':[<n>])(|,'filter':<object>)(|,'limit':<n>)"
     "(|,'values':false)(|,'skip_invalid':true)}"},
    {14, "POST", "<in>/transactions", "<once>", "{'ops':[<op>,<op>(|,<op>(|,<op>,<op>))]}"},
    {8, "POST", "<in>/transactions", "<once>", "{'ops':[<task_ops>(||,<op>)]}"},
    {1, "POST", "<in>/transactions", "",
     "{'ops':[{'method':'GET','path':'(items?<page>|sessions/<session>/events)'}]}"},
    {3, "(PUT|PATCH)", "<in>/agents/<agent>", "<once>", "<agent_fields>"},
    {2, "DELETE", "<in>/agents/<agent>", "<once>", ""},
    {2, "POST", "<in>/agents/<agent>/retry", "<once>", "(|{<bulk>(|,'error_type':'(t|)')})"},
    {2, "POST", "<in>/agents/<agent>/cancel", "<once>", "{<bulk>(|,'type':'t')}"},
    {2, "POST", "<in>/agents/<agent>/purge", "<once>",
     "{<bulk>,'status':'(succeeded'|cancelled'|failed'(|,'error_type':'t'))}"},
    {2, "GET", "(<in>/agents/<agent>/summary|/v1/agents?sort=(wait|failure))", "", ""},
    {8, "PUT", "<worker>", "<once>",
     "{'ttl_ms':(5000|90000|90000|<ms>)(|,'metadata':<labels>)(|,'address':'h:1')}"},
    {2, "DELETE", "<worker>(|?epoch=<instance_epoch>)", "<once>", ""},
    {2, "GET", "(<in>/agents(?<page>|/<agent>|/<agent>/instances?<page>)|<worker>)", "", ""},
    {30, "POST", "<worker>/poll", "",
     "{'epoch':<instance_epoch>,'wait_ms':0,'take':<n>"
     "(|,'holding':{<holding>}|,'holding':{<holding>}|,'holding':{<held>(|,<held>)})"
     "(|||,'complete':[<done>(|,<done>)])}"},
    {30, "POST", "<in>/tasks", "<once><fence>", "<new_tasks>"},
    {3, "POST", "<in>/tasks/<task>/progress", "<once>",
     "{'epoch':<task_epoch>,'progress':<value>}"},
    {6, "POST", "<in>/tasks/<task>/complete", "<once>", "{'epoch':<task_epoch>,'result':<value>}"},
    {8, "POST", "<in>/tasks/<task>/fail", "<once>", "<fail>"},
    {8, "POST", "<in>/tasks/<task>/release", "<once>", "{'epoch':<task_epoch><delay>}"},
    {8, "POST", "<in>/tasks/<task>/steps", "<once>", "<step>"},
    {2, "GET", "<in>/tasks/<task>/steps(|?values|?kind=wait|?name=a&limit=1)", "", ""},
    {8, "POST", "<in>/tasks/<task>/suspend", "<once>",
     "{'epoch':<task_epoch>,'name':'(a|b|c)','timeout_ms':(0|50|5000)(|,'children':true)}"},
    {4, "POST", "<in>/tasks/<task>/signal", "<once>", "<signal>"},
    {6, "POST", "<in>/tasks/<task>/cancel", "<once>", ""},
    {8, "POST", "<in>/tasks/<task>/retry", "<once>", "(|{'now':(true|false)})"},
    {5, "GET",
     "<in>/tasks(/<task>|?<page>(|&agent_id=<agent>)(||&session_id=<session>)(||&user_id=<user>)"
     "(|||&blocks=<task>|&parent=<task>)"
     "(|&status=(queued|running|succeeded|failed|cancelled))(|&values=true))",
     "", ""},
    {3, "PUT", "<in>/schedules/(c|d)", "<write>", "{<cron>,'task':{<work>}}"},
    {2, "PATCH", "<in>/schedules/(c|d)", "<write>",
     "{(<cron>|'paused':(true|false)|'task':{<work>})}"},
    {1, "DELETE", "<in>/schedules/(c|d)", "<write>", ""},
    {1, "GET", "<in>/schedules(/c|?<page>)", "", ""},
    {3, "DELETE", "<in>/users/<user>", "<once><fence>", ""},
    {1, "GET", "<in>/erasures(/<erasure>|?<page>)", "", ""},
    {3, "PATCH", "<in>", "<once>", "{'mode':'(open|open|open|open|open|open|open|read-only)'}"},
    {1, "GET", "<in>/silence/(00000000|0A1b2c3d|0a1b2c3|x)", "", ""},
    {1, "GET", "<in>/(export|import|changes(|?after=<revision>|?prefix=k))", "", ""},
    {2, "POST", "<in>/import", "<once>",
     "{'mode':'(create|replace|merge)'(|,'paused':true)(|,'with_erased':true),"
     "'header':{'kind':'header','format':1,'cluster_id':'other','revision':<n>}}"},
    {3, "PUT", "<in>/import/<import>/batches/(1|1|<n>)", "Content-Type: application/x-ndjson\r\n",
     "<line>(|<line>)"},
    {3, "POST", "<in>/import/<import>/end", "", ""},
    {1, "DELETE", "<in>/import/<import>", "", ""},
    {1, "(PUT|PATCH)", "/v1/tokens/t", "<once><if>",
     "{<rights>,'sha256':['<hex><hex><hex><hex>'](|,'ttl_ms':<ms>)}"},
    {1, "(PUT|PATCH)", "/v1/issuers/i", "<once><if>", "<issuer>"},
    {2, "(GET|DELETE)", "/v1/(tokens/t|issuers/i)", "<if>", ""},
    {1, "GET", "/v1/(tokens|issuers)?<page>", "", ""},
    {1, "POST", "/v1/cluster/members", "",
     "{'name':'n4',<addresses>(|,<role>)(|,'zone':'z')"
     "(|,'invitation':<value>|,'replace_lost':true|,'temporary':true)}"},
    {1, "PATCH", "/v1/cluster/members/n<n>", "",
     "{(<role>|<addresses>|'drained':true(|,'for_restart':true))(|,'force':true)}"},
    {1, "DELETE", "/v1/cluster/members/n<n>(|?force=true)", "", ""},
    {1, "POST", "/v1/cluster/time", "", "{'date':('2026-01-01'|'9999-12-31'|<value>)}"},
    {1, "POST", "/v1/(cluster/transfer|archives)", "", "(|{'to':'n<n>'})"},
    {2, "GET",
     "/v1/(cluster|cluster/"
     "rates|requests?kind=(slow|audit)|snapshot(|?max_age_ms=<n>)|whoami|archives(|/<n>|/<n>/"
     "content))",
     "", ""},
    {1, "GET", "/(livez|readyz|problems/busy|openapi.json|ui/|ui|)", "", ""},
};

unsigned random_requests_kinds(void)
{
    return N_OF(kinds);
}

const char *random_requests_target(unsigned kind)
{
    return kinds[kind].target;
}

uint64_t random_requests_below(struct random_requests *r, uint64_t n)
{
    r->random ^= r->random << 13;
    r->random ^= r->random >> 7;
    r->random ^= r->random << 17;
    return (r->random >> 8) % n;
}

static bool one_in(struct random_requests *r, uint64_t n)
{
    return random_requests_below(r, n) == 0;
}

/* --- Values from the state --- */

static bool was_found(enum status status)
{
    CHECK(status == STATUS_OK || status == STATUS_NOT_FOUND || status == STATUS_CLOSED);
    return status == STATUS_OK;
}

/* 0: it does not exist. */
static uint64_t namespace_id(struct random_requests *r)
{
    struct namespace_row row;

    return was_found(view_namespace(r->view, slice_of_string(r->ns), &row)) ? row.id : 0;
}

static bool find_task(struct random_requests *r, struct slice id, struct task_row *row)
{
    return was_found(view_task(r->view, namespace_id(r), id, row));
}

static uint64_t task_epoch(struct random_requests *r, struct slice id)
{
    struct task_row row;

    return find_task(r, id, &row) ? row.epoch : 0;
}

static uint64_t instance_epoch(struct random_requests *r)
{
    struct poll_operation poll = {.agent_id = slice_of_string(r->agent),
                                  .instance_id = slice_of_string(r->instance)};
    struct poll_view found;

    CHECK(view_poll(r->view, namespace_id(r), &poll, &found) == STATUS_OK);
    return found.epoch;
}

static struct session_row session_of(struct random_requests *r)
{
    struct session_row row;

    return was_found(view_session(r->view, namespace_id(r), slice_of_string(r->session), &row))
               ? row
               : (struct session_row){0};
}

/* The id of an erasure is its revision. */
static uint64_t newest_erasure(struct random_requests *r)
{
    uint64_t ns = namespace_id(r);
    uint64_t id = r->view->state->revision;
    struct erasure_row row;

    while (id > 0 && !was_found(view_erasure(r->view, ns, id, &row))) {
        id--;
    }
    return id;
}

static uint64_t newest_import(struct random_requests *r)
{
    struct import_row row;

    return was_found(import_read(r->view->txn, namespace_id(r), &row)) ? row.id : 0;
}

/* Mostly @current; sometimes 0 or a number next to it. */
static void add_near(struct random_requests *r, uint64_t current, struct buffer *out)
{
    if (one_in(r, 10)) {
        current = one_in(r, 2) ? 0 : current + 1 - random_requests_below(r, 4);
    }
    buffer_append_number(out, current);
}

/* What the instance holds, as members of an object. */
static void add_holding(struct random_requests *r, struct buffer *out)
{
    const char *comma = "";
    struct held_tasks held;
    struct slice id;

    CHECK(held_read(r->view->txn, instance_epoch(r), &held) == STATUS_OK);
    while (held_next(&held.ids, &id)) {
        buffer_append_format(out, "%s\"%.*s\":", comma, (int)id.size, (const char *)id.data);
        add_near(r, task_epoch(r, id), out);
        comma = ",";
    }
}

static const char *any_task(struct random_requests *r)
{
    static const char *const ids[] = {"t0", "t1", "t2", "t3", "t4", "t5", "t6", "t7"};

    return ids[random_requests_below(r, N_OF(ids))];
}

/* Prefers one that does not exist. */
static const char *free_task(struct random_requests *r)
{
    const char *id = any_task(r);
    struct task_row row;

    for (unsigned i = 0; i < 3 && find_task(r, slice_of_string(id), &row); i++) {
        id = any_task(r);
    }
    return id;
}

/* Prefers one that exists, and then one that is unfinished. */
static const char *some_task(struct random_requests *r)
{
    const char *id = any_task(r);
    struct task_row row;

    for (unsigned i = 0; i < 4; i++) {
        if (find_task(r, slice_of_string(id), &row) && (task_is_unfinished(&row) || one_in(r, 3))) {
            break;
        }
        id = any_task(r);
    }
    return id;
}

/* Choose an id, and remember it. NULL: @name is not that of an id. */
static const char *choose_id(struct random_requests *r, struct slice name)
{
    if (slice_equals_string(name, "ns")) {
        r->ns = one_in(r, 8) ? "other" : "main";
        return r->ns;
    }
    if (slice_equals_string(name, "agent")) {
        r->agent = one_in(r, 4) ? "b" : "a";
        return r->agent;
    }
    if (slice_equals_string(name, "instance")) {
        r->instance = one_in(r, 3) ? "j" : "i";
        return r->instance;
    }
    if (slice_equals_string(name, "session")) {
        r->session = one_in(r, 3) ? "r" : "s";
        return r->session;
    }
    if (slice_equals_string(name, "task")) {
        r->task = some_task(r);
        return r->task;
    }
    return slice_equals_string(name, "free_task") ? free_task(r) : NULL;
}

static void add_value(struct random_requests *r, struct slice name, struct buffer *out)
{
    const char *id = choose_id(r, name);

    if (id != NULL) {
        buffer_append_string(out, id);
    } else if (slice_equals_string(name, "task_epoch")) {
        add_near(r, task_epoch(r, slice_of_string(r->task)), out);
    } else if (slice_equals_string(name, "instance_epoch")) {
        add_near(r, instance_epoch(r), out);
    } else if (slice_equals_string(name, "session_epoch")) {
        add_near(r, session_of(r).epoch, out);
    } else if (slice_equals_string(name, "seq")) {
        add_near(r, session_of(r).last_seq / (one_in(r, 3) ? 2 : 1), out);
    } else if (slice_equals_string(name, "erasure")) {
        add_near(r, newest_erasure(r), out);
    } else if (slice_equals_string(name, "import")) {
        add_near(r, newest_import(r), out);
    } else if (slice_equals_string(name, "holding")) {
        add_holding(r, out);
    } else {
        CHECK(slice_equals_string(name, "revision"));
        buffer_append_number(out, r->view->state->revision - random_requests_below(r, 8));
    }
}

/* --- Patterns --- */

/* The | or ) that ends the alternative which begins at @at. */
static const char *end_of_alternative(const char *at)
{
    for (unsigned depth = 0; depth > 0 || (*at != '|' && *at != ')'); at++) {
        CHECK(*at != '\0');
        depth += *at == '(' ? 1 : 0;
        depth -= *at == ')' ? 1 : 0;
    }
    return at;
}

/* One of the alternatives that follow the ( at @at. */
static const char *choose_alternative(struct random_requests *r, const char *at)
{
    const char *chosen = at + 1;

    for (unsigned n = 1; *at != ')'; n++) {
        chosen = one_in(r, n) ? at + 1 : chosen;
        at = end_of_alternative(at + 1);
    }
    return chosen;
}

static const char *find_rule(struct slice name)
{
    for (size_t i = 0; i < N_OF(rules); i++) {
        if (slice_equals_string(name, rules[i].name)) {
            return rules[i].pattern;
        }
    }
    return NULL;
}

/* Replace the content of @out with a text that matches the pattern @at. */
static void expand(struct random_requests *r, const char *at, struct buffer *out)
{
    const char *callers[64]; /* Where to continue after each rule that is being expanded. */
    size_t depth = 0;

    buffer_clear(out);
    while (*at != '\0' || depth > 0) {
        if (*at == '\0') {
            at = callers[--depth];
        } else if (*at == '(') {
            at = choose_alternative(r, at);
        } else if (*at == '|') {
            at = end_of_alternative(at + 1);
        } else if (*at == ')') {
            at++;
        } else if (*at == '<') {
            struct slice name = slice_of(at + 1, strcspn(at + 1, ">"));
            const char *rule = find_rule(name);

            at += name.size + 2;
            if (rule == NULL) {
                add_value(r, name, out);
            } else {
                CHECK(depth < N_OF(callers));
                callers[depth++] = at;
                at = rule;
            }
        } else {
            buffer_append_byte(out, *at == '\'' ? '"' : (uint8_t)*at);
            at++;
        }
    }
    buffer_append_byte(out, 0);
}

/* --- Requests --- */

void random_requests_seed(struct random_requests *r, uint64_t seed)
{
    r->random = seed * 0x9e3779b97f4a7c15u | 1;
    r->ns = "main";
    r->agent = "a";
    r->instance = "i";
    r->session = "s";
    r->task = "t0";
    /* Some states are reached only if the requests that undo them are rare. */
    r->left_out = 0;
    for (unsigned i = 0; i < 64; i++) {
        r->left_out |= (uint64_t)one_in(r, 4) << i;
    }
}

void random_requests_close(struct random_requests *r)
{
    buffer_close(&r->method);
    buffer_close(&r->target);
    buffer_close(&r->headers);
    buffer_close(&r->body);
}

static bool is_closed(struct random_requests *r)
{
    struct namespace_row row;

    return was_found(view_namespace(r->view, slice_of_string("main"), &row)) &&
           row.mode != NAMESPACE_OPEN;
}

static unsigned choose_kind(struct random_requests *r)
{
    bool should_open = is_closed(r); /* Otherwise most requests would be refused. */
    unsigned chosen = 0;
    unsigned sum = 0;

    for (unsigned i = 0; i < N_OF(kinds); i++) {
        unsigned weight = kinds[i].weight * ((r->left_out >> i % 64 & 1) != 0 ? 1 : 16);

        if (should_open && (strstr(kinds[i].target, "/import") != NULL ||
                            strstr(kinds[i].body, "read-only") != NULL)) {
            weight = kinds[i].weight * 256;
        }
        sum += weight;
        chosen = random_requests_below(r, sum) < weight ? i : chosen;
    }
    return chosen;
}

void random_requests_next(struct random_requests *r, struct view *view)
{
    r->view = view;
    /* The first kind creates a missing namespace. */
    r->kind = namespace_id(r) == 0 && one_in(r, 3) ? 0 : choose_kind(r);
    expand(r, kinds[r->kind].method, &r->method);
    expand(r, kinds[r->kind].target, &r->target);
    expand(r, kinds[r->kind].body, &r->body);
    expand(r, kinds[r->kind].headers, &r->headers);
    r->view = NULL;
}
