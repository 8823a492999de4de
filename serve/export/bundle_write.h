/* Writing a bundle: the sections are declared first, then filled in any order, each from
 * its start to its end, piece by piece; the header comes last. Memory is bounded by the
 * sections that are being filled. */
#ifndef MTPS_SERVE_BUNDLE_WRITE_H
#define MTPS_SERVE_BUNDLE_WRITE_H

#include "common/base/containers/buffer.h"
#include "serve/infer/bundle.h"

/* Sections that a bundle will have. Name, type, rows, cols and data count. Zeroed, it is empty. */
struct bundle_plan {
    struct arena arena; /* owns the names */
    struct bundle_section *sections;
    size_t n, max;
    bool shares; /* it needs BUNDLE_VERSION_SHARED */
};
void bundle_plan_close(struct bundle_plan *p);
enum status bundle_plan_add(struct bundle_plan *p, const char *name, enum section_type type,
                            size_t rows, size_t cols, struct error *err) MUST_USE;
/* The same for a section whose bytes are in memory. They are borrowed until the file is written. */
enum status bundle_plan_put(struct bundle_plan *p, const char *name, enum section_type type, size_t rows, size_t cols,
                            const void *data, struct error *err) MUST_USE;

/* Adds checks/NAME for the section that was added last. The writer fills it with the checksums of that
 * section's pieces (serve/infer/pieces.h). */
enum status bundle_plan_checks(struct bundle_plan *p, struct error *err) MUST_USE;

struct bundle_writer;
/* More bytes of a section, behind those it has. */
enum status bundle_writer_add(struct bundle_writer *w, const char *name, const void *data,
                              size_t bytes, struct error *err) MUST_USE;

/* A complete file. */
struct stored_part {
    char id[BUNDLE_ID];
    uint64_t bytes;
};
/* Adds all bytes of the sections that were planned without data. */
typedef enum status bundle_fill(const void *arg, struct bundle_writer *w, struct error *err);
/* Creates the file, which must not exist, fills it and syncs it. After a failure it is removed. The plan
 * is sorted. head: members of the header as JSON, without braces. */
enum status bundle_write(const char *path, struct bundle_plan *plan, const char *head, bundle_fill *fill,
                         const void *arg, struct stored_part *out, struct error *err) MUST_USE;

#endif
