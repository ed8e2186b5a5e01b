#include "storage/archive/s3/xml.h"

#include <ctype.h>
#include <limits.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include <expat.h>

#include "base/core/buffer.h"
#include "base/text/utf8.h"

/* --- expat's memory --- */

/* expat keeps the document in a buffer of up to twice its size, and has a record for each
 * different name. Without a limit, a document full of names would need some twenty times its size.
 */
#define MEMORY_FACTOR     4u
#define MEMORY_BASE_BYTES (256u << 10)

/* What expat may still allocate for this thread's document. Its allocators get no other context. */
static _Thread_local size_t room_bytes;

static void *allocate(size_t size)
{
    if (size > room_bytes) {
        return NULL;
    }
    room_bytes -= size;
    return malloc(size);
}

static void release(void *block)
{
    if (block != NULL) {
        explicit_bzero(block, malloc_usable_size(block));
        free(block);
    }
}

static void *reallocate(void *old, size_t size)
{
    void *block = allocate(size);

    if (block != NULL && old != NULL) {
        size_t old_size = malloc_usable_size(old);

        memcpy(block, old, old_size < size ? old_size : size);
        release(old);
    }
    return block;
}

/* --- Reading --- */

struct reader {
    XML_Parser parser;
    xml_element_cb cb;
    void *data;
    struct buffer path;
    struct buffer text;
    unsigned depth;
    bool is_refused; /* expat may call a few more handlers after it was stopped. */
};

static void refuse(void *data)
{
    struct reader *reader = data;

    reader->is_refused = true;
    (void)XML_StopParser(reader->parser, XML_FALSE); /* Fails only if it has stopped already. */
}

static void on_begin(void *data, const char *name, const char **attributes)
{
    struct reader *reader = data;

    (void)attributes;
    if (reader->depth == XML_MAX_DEPTH) {
        refuse(reader);
        return;
    }
    if (reader->depth++ > 0) {
        buffer_append_byte(&reader->path, '/');
    }
    buffer_append_string(&reader->path, name);
    buffer_clear(&reader->text);
}

static void on_text(void *data, const char *text, int size)
{
    struct reader *reader = data;

    buffer_append(&reader->text, text, (size_t)size);
}

static void on_end(void *data, const char *name)
{
    struct reader *reader = data;
    const struct xml_element element = {.path = buffer_slice(&reader->path),
                                        .depth = reader->depth,
                                        .text = buffer_slice(&reader->text)};

    if (reader->is_refused || !reader->cb(reader->data, &element)) {
        refuse(reader);
        return;
    }
    reader->depth--;
    reader->path.size -= strlen(name) + (reader->depth > 0 ? 1 : 0);
    buffer_clear(&reader->text);
}

/* Comes before any declaration inside it is read. */
static void on_doctype(void *data, const char *name, const char *system_id, const char *public_id,
                       int has_subset)
{
    (void)name;
    (void)system_id;
    (void)public_id;
    (void)has_subset;
    refuse(data);
}

static void on_comment(void *data, const char *text)
{
    (void)text;
    refuse(data);
}

static void on_instruction(void *data, const char *target, const char *text)
{
    (void)target;
    (void)text;
    refuse(data);
}

/* Servers repeat names and messages with bytes that XML does not allow. Such a byte becomes DEL,
 * which XML allows and no valid name or key has, so that the rest of the document can be read. */
static void copy_allowed(struct slice from, uint8_t *to)
{
    while (from.size > 0) {
        uint32_t c = 0;
        size_t size = utf8_decode(from, &c);

        if (size == 0 || (c > 0 && c < ' ' && c != '\t' && c != '\n' && c != '\r')) {
            size = 1;
            *to = 0x7f;
        } else {
            memcpy(to, from.data, size);
        }
        to += size;
        from = slice_from(from, size);
    }
}

/* In one piece: expat before 2.6 parses a token again for each piece that it spans. */
static bool parse(XML_Parser parser, struct slice document)
{
    uint8_t *copy = XML_GetBuffer(parser, (int)document.size);

    if (copy == NULL) {
        return false;
    }
    copy_allowed(document, copy);
    return XML_ParseBuffer(parser, (int)document.size, XML_TRUE) == XML_STATUS_OK;
}

bool xml_read(struct slice document, xml_element_cb cb, void *data)
{
    static const XML_Memory_Handling_Suite memory = {allocate, reallocate, release};
    struct reader reader = {.cb = cb, .data = data};
    bool is_valid;

    /* Servers send spaces to keep a connection open. XML allows none before its declaration. */
    while (document.size > 0 && isspace(document.data[0])) {
        document = slice_from(document, 1);
    }
    if (document.size == 0 || document.size > INT_MAX) {
        return false;
    }
    room_bytes = MEMORY_BASE_BYTES + MEMORY_FACTOR * document.size;
    reader.parser = XML_ParserCreate_MM("UTF-8", &memory, NULL);
    if (reader.parser == NULL) {
        return false;
    }
    XML_SetUserData(reader.parser, &reader);
    XML_SetElementHandler(reader.parser, on_begin, on_end);
    XML_SetCharacterDataHandler(reader.parser, on_text);
    XML_SetStartDoctypeDeclHandler(reader.parser, on_doctype);
    XML_SetCommentHandler(reader.parser, on_comment);
    XML_SetProcessingInstructionHandler(reader.parser, on_instruction);
    XML_SetStartCdataSectionHandler(reader.parser, refuse);

    is_valid = parse(reader.parser, document);

    XML_ParserFree(reader.parser);
    if (reader.text.data != NULL) {
        explicit_bzero(reader.text.data, reader.text.capacity);
    }
    buffer_close(&reader.text);
    buffer_close(&reader.path);
    return is_valid && !reader.is_refused;
}
