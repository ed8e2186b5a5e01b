/* Values are compared for equality by their 128-bit digests. So a value is read only once, however
 * many operands it is compared with, and the order of an object's members does not matter. */
#include "api/search/filter.h"

#include <math.h>
#include <stdlib.h>
#include <xxhash.h>

#include "base/core/memory.h"
#include "storage/json/jsonwalk.h"

enum test {
    TEST_EQ,
    TEST_NE,
    TEST_GT,
    TEST_GTE,
    TEST_LT,
    TEST_LTE,
    TEST_IN,
    TEST_NIN,
    TEST_ALL, /* All nested conditions must hold. */
    TEST_OBJECT
};

struct condition {
    enum test test;
    bool has_path; /* The condition applies to the value's member at @path. */
    struct buffer path;
    unsigned end; /* The index after this condition's last nested condition. */
    /* The digests of the operands. For range tests, a string's bytes or a number's text. */
    struct buffer operand;
    double bound;       /* The number of a range test. */
    uint8_t kind;       /* The operand's kind_of(); used only by range tests. */
    size_t most_values; /* The number of JSON values in the largest operand. */
};

struct filter {
    struct buffer scratch;
    unsigned n_conditions;
    struct condition conditions[FILTER_MEMBERS + 1]; /* The condition tree, in preorder. */
};

/* --- Values --- */

/* Like jsonwalk_kind(), but returns '0' for any number, and 'n' (null) for a missing value. */
static uint8_t kind_of(struct slice place)
{
    const uint8_t kind = place.size == 0 ? 'n' : place.data[0];

    return kind == '-' || (kind >= '0' && kind <= '9') ? '0' : kind;
}

/* From this magnitude on, several integers round to the same double. */
static bool is_large(double number)
{
    return fabs(number) >= 0x1p53;
}

/* If the number is large, @scratch then holds its sign and digits, without fraction or exponent. */
static double take_number(struct slice *place, struct buffer *scratch)
{
    const struct slice after = jsonwalk_skip(*place);
    double number;

    buffer_clear(scratch);
    buffer_append(scratch, place->data, place->size - after.size);
    buffer_append_byte(scratch, '\0');
    *place = after;
    number = strtod((const char *)scratch->data, NULL) + 0.0; /* Adding 0.0 turns -0 into 0. */
    if (is_large(number) && strpbrk((const char *)scratch->data, ".eE") != NULL) {
        buffer_clear(scratch);
        buffer_append_format(scratch, "%.0f", number);
        buffer_append_byte(scratch, '\0');
    }
    return number;
}

/* Compare the magnitudes of two integers with the same sign. JSON has no leading zeros. */
static int compare_digits(struct slice a, struct slice b)
{
    return a.size == b.size ? slice_compare(a, b) : (a.size > b.size) - (a.size < b.size);
}

static XXH128_hash_t hash(struct slice bytes, uint8_t kind)
{
    return XXH3_128bits_withSeed(bytes.data, bytes.size, kind);
}

/* Hash the value at *@place, and move *@place past it. Each value, nested ones included,
 * decrements *@budget. If that reaches 0, hashing stops and the result is meaningless. */
static XXH128_hash_t digest(struct slice *place, size_t *budget, struct buffer *scratch)
{
    const uint8_t kind = kind_of(*place);
    XXH128_hash_t sum = {0, 0};
    struct slice after;

    --*budget;
    if (kind == '"') {
        return hash(jsonwalk_string(place, scratch), kind);
    }
    if (kind == '0') {
        const double number = take_number(place, scratch);

        return hash(is_large(number) ? buffer_slice(scratch) : slice_of(&number, sizeof number),
                    kind);
    }
    if ((kind != '[' && kind != '{') || jsonwalk_first(*place).size == 0) {
        *place = jsonwalk_skip(*place);
        return hash(slice_of(&sum, sizeof sum), kind);
    }
    after = *place;
    for (struct slice at = jsonwalk_first(*place); at.size > 0 && *budget > 0;
         at = jsonwalk_next(at)) {
        XXH128_hash_t pair[2] = {kind == '{' ? hash(jsonwalk_name(&at, scratch), kind) : sum};
        XXH128_hash_t part;

        pair[1] = digest(&at, budget, scratch);
        part = hash(slice_of(pair, sizeof pair), kind);
        sum.low64 += part.low64;
        sum.high64 += part.high64;
        after = at;
    }
    after = jsonwalk_start(after);
    *place = after.size > 0 ? slice_from(after, 1) : after;
    return hash(slice_of(&sum, sizeof sum), kind);
}

/* --- Paths --- */

/* The length of an array index such as "[12]" at the start of @path, or 0 if there is none. */
static size_t index_size(struct slice path)
{
    size_t n = 1;

    if (jsonwalk_kind(path) != '[') {
        return 0;
    }
    while (n < path.size && path.data[n] >= '0' && path.data[n] <= '9') {
        n++;
    }
    return n > 1 && n < path.size && path.data[n] == ']' ? n + 1 : 0;
}

static struct slice element_at(struct slice array, struct slice index)
{
    struct slice at = jsonwalk_first(array);
    uint64_t n = 0;

    for (size_t i = 1; i + 1 < index.size && n < UINT32_MAX; i++) {
        n = 10 * n + (uint64_t)(index.data[i] - '0');
    }
    for (; n > 0 && at.size > 0; n--) {
        at = jsonwalk_next(jsonwalk_skip(at));
    }
    return at;
}

/* Returns the member whose name is exactly @path. If there is none, follows @path as a nested
 * path such as "place.city" or "tags[0]". */
static struct slice member_at(struct slice place, struct slice path, struct buffer *scratch)
{
    const struct slice exact = jsonwalk_member(place, path, scratch);

    for (size_t start = 0, end = 0; exact.size == 0 && place.size > 0; end = start) {
        struct slice name;

        while (end < path.size && path.data[end] != '.' &&
               (end == start || index_size(slice_from(path, end)) == 0)) {
            end++;
        }
        if (start == 0 && end == path.size) {
            break;
        }
        name = slice_of(path.data + start, end - start);
        place = jsonwalk_kind(place) == '[' && name.size > 0 && index_size(name) == name.size
                    ? element_at(place, name)
                    : jsonwalk_member(place, name, scratch);
        if (end == path.size) {
            return place;
        }
        start = end + (path.data[end] == '.');
    }
    return exact;
}

/* --- Matching --- */

static bool is_among(const struct condition *condition, struct slice place, struct buffer *scratch)
{
    size_t budget = condition->most_values + 1;
    const XXH128_hash_t found = digest(&place, &budget, scratch);

    for (size_t at = 0; budget > 0 && at < condition->operand.size; at += sizeof found) {
        if (memcmp(condition->operand.data + at, &found, sizeof found) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_in_range(const struct condition *condition, struct slice place,
                        struct buffer *scratch)
{
    const enum test test = condition->test;
    int order;

    if (kind_of(place) != condition->kind || (condition->kind != '"' && condition->kind != '0')) {
        return false;
    }
    if (condition->kind == '"') {
        order = slice_compare(jsonwalk_string(&place, scratch), buffer_slice(&condition->operand));
    } else {
        const double number = take_number(&place, scratch);

        order = (number > condition->bound) - (number < condition->bound);
        if (order == 0 && is_large(number)) {
            order = compare_digits(buffer_slice(scratch), buffer_slice(&condition->operand));
            order = number < 0 ? -order : order;
        }
    }
    return order == 0 ? test == TEST_GTE || test == TEST_LTE
                      : (order > 0) == (test == TEST_GT || test == TEST_GTE);
}

static bool holds(struct filter *filter, unsigned index, struct slice place)
{
    const struct condition *condition = &filter->conditions[index];

    if (condition->has_path) {
        if (kind_of(place) != '{') {
            return false;
        }
        place = member_at(place, buffer_slice(&condition->path), &filter->scratch);
    }
    switch (condition->test) {
    case TEST_EQ:
    case TEST_IN:
        return is_among(condition, place, &filter->scratch);
    case TEST_NE:
    case TEST_NIN:
        return !is_among(condition, place, &filter->scratch);
    case TEST_GT:
    case TEST_GTE:
    case TEST_LT:
    case TEST_LTE:
        return is_in_range(condition, place, &filter->scratch);
    case TEST_OBJECT:
        return kind_of(place) == '{';
    case TEST_ALL:
        break;
    }
    for (index++; index < condition->end; index = filter->conditions[index].end) {
        if (!holds(filter, index, place)) {
            return false;
        }
    }
    return true;
}

bool filter_matches(struct filter *filter, struct slice place)
{
    return holds(filter, 0, place);
}

/* --- Compiling --- */

/* Returns TEST_ALL if @name is not an operator. */
static enum test operator_of(struct slice name)
{
    static const char *const names[] = {"$eq", "$ne", "$gt", "$gte", "$lt", "$lte", "$in", "$nin"};
    enum test test = TEST_EQ;

    while (test < TEST_ALL && !slice_equals_string(name, names[test])) {
        test++;
    }
    return test;
}

static void add_operand(struct condition *condition, struct slice *place, struct buffer *scratch)
{
    size_t budget = SIZE_MAX;
    const XXH128_hash_t operand = digest(place, &budget, scratch);

    buffer_append(&condition->operand, &operand, sizeof operand);
    if (SIZE_MAX - budget > condition->most_values) {
        condition->most_values = SIZE_MAX - budget;
    }
}

static enum status set_operand(struct condition *condition, struct slice place,
                               struct buffer *scratch, struct error *error)
{
    condition->kind = kind_of(place);
    if (condition->test == TEST_IN || condition->test == TEST_NIN) {
        if (condition->kind != '[') {
            return error_set(error, STATUS_INVALID, "$in and $nin require an array");
        }
        for (place = jsonwalk_first(place); place.size > 0; place = jsonwalk_next(place)) {
            add_operand(condition, &place, scratch);
        }
    } else if (condition->test == TEST_EQ || condition->test == TEST_NE) {
        add_operand(condition, &place, scratch);
    } else if (condition->kind == '"') {
        buffer_append_slice(&condition->operand, jsonwalk_string(&place, scratch));
    } else if (condition->kind == '0') {
        condition->bound = take_number(&place, scratch);
        buffer_append_slice(&condition->operand, buffer_slice(scratch));
    }
    return STATUS_OK;
}

static enum status add_members(struct filter *filter, struct slice object, struct error *error);

static enum status add_member(struct filter *filter, struct slice name, struct slice place,
                              struct error *error)
{
    struct condition *condition = &filter->conditions[filter->n_conditions++];
    const uint8_t *dot = name.size == 0 ? NULL : memrchr(name.data, '.', name.size);
    enum status status;

    if (jsonwalk_kind(name) == '$') {
        condition->test = operator_of(name);
        if (condition->test == TEST_ALL) {
            return error_set(error, STATUS_INVALID,
                             "a name that begins with $ must be one of $eq, $ne, $gt, $gte, $lt, "
                             "$lte, $in and $nin");
        }
    } else if (dot != NULL &&
               operator_of(slice_from(name, (size_t)(dot + 1 - name.data))) != TEST_ALL) {
        return error_set(error, STATUS_INVALID,
                         "a path ends with an operator, which needs an object of its own");
    } else {
        condition->has_path = true;
        buffer_append_slice(&condition->path, name);
        if (kind_of(place) == '{') {
            condition->test = jsonwalk_first(place).size == 0 ? TEST_OBJECT : TEST_ALL;
        }
    }
    status = condition->test < TEST_ALL ? set_operand(condition, place, &filter->scratch, error)
                                        : add_members(filter, place, error);
    condition->end = filter->n_conditions;
    return status;
}

static enum status add_members(struct filter *filter, struct slice object, struct error *error)
{
    enum status status = STATUS_OK;

    for (struct slice at = jsonwalk_first(object); at.size > 0 && status == STATUS_OK;
         at = jsonwalk_next(jsonwalk_skip(at))) {
        const struct slice name = jsonwalk_name(&at, &filter->scratch);

        status =
            filter_members(filter) < FILTER_MEMBERS
                ? add_member(filter, name, at, error)
                : error_set(error, STATUS_INVALID,
                            "it has more than %u members; use $in for many values", FILTER_MEMBERS);
    }
    return status;
}

enum status filter_open(struct slice text, struct filter **filter, struct error *error)
{
    struct filter *opened;
    enum status status;

    text = jsonwalk_start(text);
    if (text.size > FILTER_BYTES || kind_of(text) != '{') {
        return error_set(error, STATUS_INVALID, "it must be an object of at most %u bytes",
                         FILTER_BYTES);
    }
    opened = memory_new_zeroed(1, sizeof *opened);
    opened->n_conditions = 1;
    status = add_members(opened, text, error);
    if (status != STATUS_OK) {
        filter_close(opened);
        return status;
    }
    opened->conditions[0] = (struct condition){.test = TEST_ALL, .end = opened->n_conditions};
    *filter = opened;
    return STATUS_OK;
}

unsigned filter_members(const struct filter *filter)
{
    return filter->n_conditions - 1;
}

void filter_close(struct filter *filter)
{
    if (filter == NULL) {
        return;
    }
    for (unsigned i = 0; i < filter->n_conditions; i++) {
        buffer_close(&filter->conditions[i].path);
        buffer_close(&filter->conditions[i].operand);
    }
    buffer_close(&filter->scratch);
    free(filter);
}
