/* This file is compiled with -O3, so that the compiler vectorizes its sums. */
#include "api/search/vector.h"

#include <math.h>
#include <pthread.h>

#include "base/core/check.h"
#include "storage/json/jsonwalk.h"

/* The query is scaled to integers up to this magnitude, so that its dot product with signed
 * bytes fits in an int32_t. */
#define INTEGER_PEAK 4095
/* Maximum number of four-character base64 groups in a vector. */
#define MOST_GROUPS   ((VECTOR_DIMENSIONS + 2) / 3)
#define ENOUGH_DIGITS UINT64_C(100000000000000000)

static struct vector_score without_score(enum vector_verdict verdict, size_t dimensions)
{
    return (struct vector_score){.verdict = verdict, .dimensions = dimensions};
}

static struct vector_score cosine(double product, double squares, double query_length)
{
    if (squares == 0 || !isfinite(squares)) {
        return without_score(VECTOR_NO_DIRECTION, 0);
    }
    return (struct vector_score){.score =
                                     fmax(-1, fmin(1, product / sqrt(squares) / query_length))};
}

/* --- Arrays of numbers --- */

static bool is_digit(uint8_t byte)
{
    return (unsigned)(byte - '0') < 10;
}

/* Parse a JSON number, accurate to about 15 digits. No bounds checks are needed, because the
 * array's closing bracket ends every loop. */
static double read_number(const uint8_t **text)
{
    static const double tens[] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                  1e8,  1e9,  1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
                                  1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};
    const double sign = **text == '-' ? -1 : 1;
    const uint8_t *at = *text + (**text == '-');
    uint64_t digits = 0;
    int64_t exponent = 0;

    for (; is_digit(*at); at++) {
        exponent += digits >= ENOUGH_DIGITS;
        digits = digits < ENOUGH_DIGITS ? 10 * digits + (uint64_t)(*at - '0') : digits;
    }
    for (at += *at == '.'; is_digit(*at); at++) {
        if (digits < ENOUGH_DIGITS) {
            digits = 10 * digits + (uint64_t)(*at - '0');
            exponent--;
        }
    }
    if (*at == 'e' || *at == 'E') {
        const bool is_negative = at[1] == '-';
        int64_t written = 0;

        for (at += is_digit(at[1]) ? 1 : 2; is_digit(*at); at++) {
            written = written < INT32_MAX ? 10 * written + (*at - '0') : written;
        }
        exponent += is_negative ? -written : written;
    }
    *text = at;
    if (exponent <= 0 && -exponent < (int64_t)(sizeof tens / sizeof tens[0])) {
        return sign * (double)(int64_t)digits / tens[-exponent];
    }
    return digits == 0 ? 0 : sign * (double)digits * pow(10, (double)exponent);
}

/* Parse the array at *@place, move *@place past it, and return its length. Returns 0 if it is
 * not an array of numbers. If the length exceeds VECTOR_DIMENSIONS, @numbers is not usable. */
static size_t read_numbers(struct slice *place, double *numbers)
{
    const uint8_t *at = place->data;
    size_t n = 0;

    if (jsonwalk_kind(*place) != '[') {
        return 0;
    }
    for (; *at != ']'; n++) {
        do {
            at++;
        } while (*at <= ' ');
        if (!is_digit(*at) && *at != '-') {
            return 0;
        }
        numbers[n % VECTOR_DIMENSIONS] = read_number(&at);
        while (*at <= ' ') {
            at++;
        }
    }
    *place = slice_from(*place, (size_t)(at + 1 - place->data));
    return n;
}

static double product_of(const double *a, const double *b, size_t n)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++) {
        sum += a[i] * b[i];
    }
    return sum;
}

static struct vector_score score_numbers(const struct vector_query *query, struct slice *place)
{
    double numbers[VECTOR_DIMENSIONS];
    const size_t n = read_numbers(place, numbers);
    double squares;

    if (n != query->dimensions) {
        return without_score(n == 0 ? VECTOR_MALFORMED : VECTOR_OTHER_LENGTH, n);
    }
    squares = product_of(numbers, numbers, n);
    if (squares > 0 && squares < 1e-200) { /* The squares may have underflowed, so scale up. */
        for (size_t i = 0; i < n; i++) {
            numbers[i] *= 1e150;
        }
        squares = product_of(numbers, numbers, n);
    }
    return cosine(product_of(numbers, query->numbers, n), squares, query->length);
}

/* --- Compact vectors: signed bytes in base64 --- */

/* Base64 decoding tables, one per position in a group of four characters. An entry has the
 * character's bits within the three output bytes. Its fourth byte is nonzero for an invalid
 * character. */
static uint32_t sextets[4][256];

static void fill_sextets(void)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    for (unsigned i = 0; i < 4; i++) {
        memset(sextets[i], 0xff, sizeof sextets[i]);
        for (uint32_t value = 0; value < 64; value++) {
            const uint32_t bits = value << (18 - 6 * i);
            const uint8_t bytes[4] = {(uint8_t)(bits >> 16), (uint8_t)(bits >> 8), (uint8_t)bits,
                                      0};

            memcpy(&sextets[i][(uint8_t)digits[value]], bytes, sizeof bytes);
        }
    }
}

static uint32_t decode_four(const uint8_t *text, int8_t *bytes)
{
    const uint32_t bits =
        sextets[0][text[0]] | sextets[1][text[1]] | sextets[2][text[2]] | sextets[3][text[3]];

    memcpy(bytes, &bits, sizeof bits);
    return bits;
}

/* Decode @text into @bytes, and return their count. Returns 0 unless @text is base64 of 1 to
 * VECTOR_DIMENSIONS + 2 bytes. */
static size_t read_bytes(struct slice text, int8_t *bytes)
{
    const size_t n_groups = text.size / 4;
    size_t padding = 0;
    uint8_t last[4];
    uint32_t seen = 0;

    if (n_groups == 0 || n_groups > MOST_GROUPS || text.size % 4 != 0) {
        return 0;
    }
    for (size_t i = 0; i + 1 < n_groups; i++) {
        seen |= decode_four(text.data + 4 * i, bytes + 3 * i);
    }
    memcpy(last, text.data + text.size - 4, sizeof last);
    while (padding < 2 && last[3 - padding] == '=') {
        last[3 - padding++] = 'A';
    }
    seen |= decode_four(last, bytes + 3 * (n_groups - 1));
    memcpy(last, &seen, sizeof last);
    return last[3] == 0 ? 3 * n_groups - padding : 0;
}

static struct vector_score score_compact(const struct vector_query *query, struct slice text)
{
    int8_t bytes[VECTOR_DIMENSIONS + 3];
    struct vector_sums sums = vector_blocks_sum(query->blocks, query->n_blocks, text);
    const size_t n = read_bytes(slice_from(text, sums.dimensions / 3 * 4), bytes);

    if (n == 0 || text.size / 4 > MOST_GROUPS) {
        return without_score(VECTOR_MALFORMED, 0);
    }
    if (sums.dimensions + n != query->dimensions) {
        return without_score(VECTOR_OTHER_LENGTH, sums.dimensions + n);
    }
    for (size_t i = 0; i < n; i++) {
        const int16_t x = (int16_t)bytes[i];

        sums.product += x * query->integers[sums.dimensions + i];
        sums.squares += x * x;
    }
    return cosine(sums.product, sums.squares, query->integers_length);
}

/* --- Reading queries and scoring items --- */

bool vector_read_query(struct slice place, struct vector_query *query)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const size_t n = read_numbers(&place, query->numbers);
    double squares = n > VECTOR_DIMENSIONS ? 0 : product_of(query->numbers, query->numbers, n);
    double peak = 0;

    if (squares == 0 || !isfinite(squares)) {
        return false;
    }
    CHECK(pthread_once(&once, fill_sextets) == 0);
    for (size_t i = 0; i < n; i++) {
        peak = fmax(peak, fabs(query->numbers[i]));
    }
    squares = 0;
    for (size_t i = 0; i < n; i++) {
        query->numbers[i] /= peak;
        query->integers[i] = (int16_t)lround(INTEGER_PEAK * query->numbers[i]);
        squares += query->integers[i] * query->integers[i];
    }
    query->n_blocks = vector_blocks_prepare(query->integers, n, query->blocks);
    query->dimensions = n;
    query->length = sqrt(product_of(query->numbers, query->numbers, n));
    query->integers_length = sqrt(squares);
    return true;
}

static struct vector_score score_one(const struct vector_query *query, struct slice *place,
                                     struct buffer *scratch)
{
    return jsonwalk_kind(*place) == '"' ? score_compact(query, jsonwalk_string(place, scratch))
                                        : score_numbers(query, place);
}

struct vector_score vector_score(const struct vector_query *query, struct slice place,
                                 struct buffer *scratch)
{
    const bool is_array = jsonwalk_kind(place) == '[';
    struct slice each = jsonwalk_first(place);
    struct vector_score best = {.verdict = VECTOR_NONE, .score = -1};

    if (place.size == 0 || jsonwalk_kind(place) == 'n') {
        return without_score(VECTOR_MISSING, 0);
    }
    if (!is_array || is_digit(jsonwalk_kind(each)) || jsonwalk_kind(each) == '-') {
        return score_one(query, &place, scratch);
    }
    for (; each.size > 0; each = jsonwalk_next(each)) {
        const struct vector_score one = score_one(query, &each, scratch);

        if (one.verdict != VECTOR_SCORED) {
            return one;
        }
        best = one.score >= best.score ? one : best;
    }
    return best;
}
