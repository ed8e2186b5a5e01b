#include "daemon/sentry/segments.h"

#include <link.h>
#include <stddef.h>
#include <string.h>

/* A library has up to three, and the daemon loads about 40 libraries. */
#define MAX_SEGMENTS 512u

static struct segment segments[MAX_SEGMENTS];
static size_t n_segments;

static int on_module(struct dl_phdr_info *module, size_t size, void *data)
{
    const char *slash = strrchr(module->dlpi_name, '/');
    const char *name = slash == NULL ? module->dlpi_name : slash + 1;

    (void)size;
    (void)data;
    for (size_t i = 0; i < module->dlpi_phnum && n_segments < MAX_SEGMENTS; i++) {
        const ElfW(Phdr) *header = &module->dlpi_phdr[i];

        if (header->p_type == PT_LOAD && (header->p_flags & PF_W) == 0) {
            segments[n_segments++] = (struct segment){
                .start = module->dlpi_addr + header->p_vaddr,
                .end = module->dlpi_addr + header->p_vaddr + header->p_memsz,
                .base = module->dlpi_addr,
                .module = name[0] == '\0' ? "holdfastd" : name,
            };
        }
    }
    return 0;
}

void segments_load(void)
{
    n_segments = 0;
    (void)dl_iterate_phdr(on_module, NULL); /* It returns what on_module() does. */
}

const struct segment *segments_find(uintptr_t address)
{
    for (size_t i = 0; i < n_segments; i++) {
        if (address >= segments[i].start && address < segments[i].end) {
            return &segments[i];
        }
    }
    return NULL;
}
