/* What a function that can fail gives back: a status for the program, and where
 * an operator needs the story, a sentence for people.
 *
 * A status is plain data and may cross threads. A struct error belongs to the
 * caller, usually on its stack. */
#ifndef HOLDFAST_BASE_ERROR_H
#define HOLDFAST_BASE_ERROR_H

#include <stdarg.h>

#define MUST_USE __attribute__((warn_unused_result))

/* One list yields the enum and its texts. Sent: never change or reuse a number. */
#define STATUS_LIST(X)                                                                             \
    X(0, OK, "ok")                                                                                 \
    X(1, NOT_FOUND, "not found")                                                                   \
    X(2, EXISTS, "already exists")                                                                 \
    X(3, INVALID, "not valid")                                                                     \
    X(4, TOO_LARGE, "too large")                                                                   \
    X(5, UNSUPPORTED, "not supported")                                                             \
    X(6, CORRUPT, "damaged")                                                                       \
    X(7, IO, "I/O error")                                                                          \
    X(8, DISK_FULL, "disk full")                                                                   \
    X(9, PERMISSION, "permission denied")                                                          \
    X(10, BUSY, "busy")                                                                            \
    X(11, TIMEOUT, "timed out")                                                                    \
    X(12, CANCELED, "canceled")                                                                    \
    X(13, CLOSED, "closed")                                                                        \
    X(14, NO_LEADER, "no leader")                                                                  \
    X(15, UNCERTAIN, "outcome unknown")                                                            \
    X(16, MISMATCH, "mismatch")                                                                    \
    X(17, END, "end")                                                                              \
    X(18, ABSENT, "nothing is listening")

enum status {
#define STATUS_ENUM(number, name, text) STATUS_##name = (number),
    STATUS_LIST(STATUS_ENUM)
#undef STATUS_ENUM
};

/* The text of @status: a few words, static, never NULL. */
const char *status_text(enum status status);

/* The status that stands for an errno (positive) value. */
enum status status_from_errno(int number);

#define ERROR_MAX_TEXT    512
#define ERROR_MAX_SUMMARY 256

struct error {
    enum status status;
    char text[ERROR_MAX_TEXT]; /* Ends with NUL; longer text is cut. */
    /* The text without what may be confidential. Empty unless incidents are observed (incident.h). */
    char summary[ERROR_MAX_SUMMARY];
};

/* Write the sentence into @error, which may be NULL, and give back @status.
 *
 * Say what could not be done, to what, and why: "could not open store "x": disk full". */
enum status error_set(struct error *error, enum status status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
enum status error_set_list(struct error *error, enum status status, const char *format,
                           va_list args) __attribute__((format(printf, 3, 0)));

/* Put words and ": " in front of what @error says already. Gives back its status, or
 * STATUS_IO if @error is NULL. */
enum status error_prefix(struct error *error, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The text of @error, as an argument of log_error() or of error_set() for another error. Unlike
 * error->text, it lets the summary of the new message include that of @error. */
const char *error_quote(const struct error *error);

/* The summary of @text, if this thread's last error_quote() returned it; otherwise NULL. */
const char *error_quoted_summary(const char *text);

#endif
