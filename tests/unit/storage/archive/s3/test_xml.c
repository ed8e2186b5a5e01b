/* The XML of servers: what is read, and what is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/core/buffer.h"
#include "storage/archive/s3/xml.h"

static bool note(void *data, const struct xml_element *element)
{
    struct buffer *seen = data;

    buffer_append_slice(seen, element->path);
    buffer_append_byte(seen, '=');
    buffer_append_slice(seen, element->text);
    buffer_append_byte(seen, ';');
    return !xml_is_at(element, "a/stop");
}

static void expect(const char *document, bool is_valid, const char *elements)
{
    struct buffer seen = BUFFER_EMPTY;

    assert_int_equal(xml_read(slice_of_string(document), note, &seen), is_valid);
    buffer_append_byte(&seen, 0);
    assert_string_equal((const char *)seen.data, elements);
    buffer_close(&seen);
}

static void elements_come_with_their_path_and_text(void **state)
{
    (void)state;
    expect(" \n<?xml version=\"1.0\"?>\n<a xmlns='urn:x'><b><c>&lt;&#x41;&#228;</c></b><d/></a>\n",
           true, "a/b/c=<A\xc3\xa4;a/b=;a/d=;a=;");
}

static void the_elements_before_a_fault_are_seen(void **state)
{
    (void)state;
    expect("<a><b>1</b><c>2", false, "a/b=1;");
    expect("<a><b>1</b><c>2</d></a>", false, "a/b=1;");
    expect("<a><stop/><b/></a>", false, "a/stop=;");
}

static void bytes_that_xml_does_not_allow_become_del(void **state)
{
    (void)state;
    expect("<a>\x1f \t\xff.\xc3\xa4</a>", true, "a=\x7f \t\x7f.\xc3\xa4;");
}

static void a_server_cannot_define_entities(void **state)
{
    (void)state;
    expect("<!DOCTYPE a [<!ENTITY e 'x'>]><a>&e;</a>", false, "");
    expect("<!DOCTYPE a SYSTEM 'a.dtd'><a/>", false, "");
    expect("<a>&e;</a>", false, "");
}

static void markup_that_s3_does_not_write_is_refused(void **state)
{
    (void)state;
    expect("<a><![CDATA[x]]></a>", false, "");
    expect("<a><?x y?></a>", false, "");
    expect("<a><!-- --></a>", false, "");
    expect("", false, "");
}

static bool accept_any(void *data, const struct xml_element *element)
{
    (void)data;
    (void)element;
    return true;
}

static bool is_read_at_depth(unsigned depth)
{
    struct buffer document = BUFFER_EMPTY;
    bool is_read;

    for (unsigned i = 0; i < 2 * depth; i++) {
        buffer_append_string(&document, i < depth ? "<a>" : "</a>");
    }
    is_read = xml_read(buffer_slice(&document), accept_any, NULL);
    buffer_close(&document);
    return is_read;
}

static void depth_is_limited(void **state)
{
    (void)state;
    assert_true(is_read_at_depth(XML_MAX_DEPTH));
    assert_false(is_read_at_depth(XML_MAX_DEPTH + 1));
}

static bool is_read_with_names(unsigned n_names)
{
    struct buffer document = BUFFER_EMPTY;
    bool is_read;

    buffer_append_string(&document, "<a>");
    for (unsigned i = 0; i < 200000; i++) {
        buffer_append_format(&document, "<n%06u/>", i % n_names);
    }
    buffer_append_string(&document, "</a>");
    is_read = xml_read(buffer_slice(&document), accept_any, NULL);
    buffer_close(&document);
    return is_read;
}

static void a_document_that_needs_much_more_memory_than_its_size_is_refused(void **state)
{
    (void)state;
    assert_true(is_read_with_names(100));
    assert_false(is_read_with_names(200000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(elements_come_with_their_path_and_text),
        cmocka_unit_test(the_elements_before_a_fault_are_seen),
        cmocka_unit_test(bytes_that_xml_does_not_allow_become_del),
        cmocka_unit_test(a_server_cannot_define_entities),
        cmocka_unit_test(markup_that_s3_does_not_write_is_refused),
        cmocka_unit_test(depth_is_limited),
        cmocka_unit_test(a_document_that_needs_much_more_memory_than_its_size_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
