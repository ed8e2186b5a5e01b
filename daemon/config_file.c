#include "daemon/config_file.h"

#include <confuse.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/core/check.h"
#include "base/os/saved_text.h"
#include "daemon/config_text.h"
#include "daemon/setting.h"

#define MAX_FILE_BYTES (1u << 20)

/* libconfuse's callbacks carry no data of ours, so what is being read is kept here. */
static struct {
    struct options *options;
    const char *path;
    struct error *error;
    bool failed;
} reading;

__attribute__((format(printf, 2, 0))) static void on_error(cfg_t *cfg, const char *format,
                                                           va_list args)
{
    char text[ERROR_MAX_TEXT];

    if (reading.failed) {
        return; /* The first error is the one to tell. */
    }
    reading.failed = true;
    (void)vsnprintf(text, sizeof text, format, args); /* Cut is fine. */
    (void)error_set(reading.error, STATUS_INVALID, "%s:%d: %s", reading.path, cfg->line, text);
}

static int on_value(cfg_t *cfg, cfg_opt_t *option)
{
    const struct setting *setting = setting_find(slice_of_string(option->name));
    const char *text = cfg_opt_getnstr(option, cfg_opt_size(option) - 1);
    struct error why;

    CHECK(setting != NULL);
    if (text[0] != '\0' && setting_set(setting, reading.options, text, &why) != STATUS_OK) {
        cfg_error(cfg, "%s: %s", option->name, why.text);
        return -1;
    }
    return 0;
}

static enum status parse(const char *text, const char *path, struct options *options,
                         struct error *error)
{
    cfg_opt_t known[SETTINGS_MAX + 1];
    const struct setting *setting;
    size_t n = 0;
    cfg_t *cfg;
    int rv;

    for (; (setting = setting_at(n)) != NULL; n++) {
        known[n] = (cfg_opt_t)CFG_STR(setting->name, NULL, CFGF_NODEFAULT);
    }
    known[n] = (cfg_opt_t)CFG_END();
    cfg = cfg_init(known, CFGF_NONE);
    CHECK(cfg != NULL);
    reading.options = options;
    reading.path = path;
    reading.error = error;
    reading.failed = false;
    (void)cfg_set_error_function(cfg, on_error); /* Gives the previous one. */
    for (size_t i = 0; i < n; i++) {
        (void)cfg_set_validate_func(cfg, known[i].name, on_value);
    }
    rv = cfg_parse_buf(cfg, text);
    (void)cfg_free(cfg); /* Only fails for NULL. */
    if (rv != CFG_SUCCESS && !reading.failed) {
        (void)error_set(error, STATUS_INVALID, "could not read \"%s\"", path);
    }
    return rv == CFG_SUCCESS ? STATUS_OK : STATUS_INVALID;
}

/* The text with the line ends of this system. */
static enum status load(const char *path, struct buffer *lines, struct error *error)
{
    struct buffer text = BUFFER_EMPTY;
    enum status status = saved_text_read(path, MAX_FILE_BYTES, &text, error);
    struct slice rest = buffer_slice(&text);
    struct slice line;

    if (status != STATUS_OK) {
        error->status = STATUS_INVALID; /* Whatever is wrong with the file, --config is. */
        return STATUS_INVALID;
    }
    if (rest.size > 0 && memchr(rest.data, '\0', rest.size) != NULL) {
        status = error_set(error, STATUS_INVALID, "could not read \"%s\": not a text file", path);
    }
    while (status == STATUS_OK && saved_text_next_line(&rest, &line)) {
        buffer_append_slice(lines, line);
        buffer_append_byte(lines, '\n');
    }
    buffer_close(&text);
    return status;
}

enum status config_file_read(const char *path, struct options *options, struct buffer *warnings,
                             struct error *error)
{
    struct buffer lines = BUFFER_EMPTY;
    struct buffer prepared = BUFFER_EMPTY;
    enum status status = load(path, &lines, error);

    if (status == STATUS_OK) {
        status = config_text_prepare(buffer_slice(&lines), path, &prepared, warnings, error);
    }
    if (status == STATUS_OK) {
        buffer_append_byte(&prepared, '\0');
        status = parse((const char *)prepared.data, path, options, error);
    }
    buffer_close(&lines);
    buffer_close(&prepared);
    return status;
}
