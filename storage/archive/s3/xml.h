/* Reads the XML that S3 and STS write, with expat: elements and their text, in UTF-8. Attributes
 * are skipped. Document types are refused, so a server cannot define entities; so are comments,
 * CDATA and processing instructions. Memory is limited to a few times the size of the document, and
 * is wiped when it is released, as documents may have secrets. Any thread. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_XML_H
#define HOLDFAST_STORAGE_ARCHIVE_XML_H

#include "base/core/slice.h"

#define XML_MAX_DEPTH 8u

/* An element that has ended. It is borrowed during the callback. */
struct xml_element {
    struct slice path; /* Its name, after those of the elements around it: "A/B/C". */
    unsigned depth;    /* 1 for the root. */
    struct slice text; /* What stood in it, if it has no elements. */
};

/* Returns false to refuse the document. */
typedef bool (*xml_element_cb)(void *data, const struct xml_element *element);

/* Call @cb at the end of each element. False: @document is not valid, or @cb refused it; @cb has
 * then seen the elements before the fault. */
bool xml_read(struct slice document, xml_element_cb cb, void *data);

static inline bool xml_is_at(const struct xml_element *element, const char *path)
{
    return slice_equals_string(element->path, path);
}

#endif
