/* The parts that hold one side table of a published model, or its catalogue, or its dense parameters.
 * The first part has all of it, and each later one has what has changed. */
#ifndef MTPS_SERVE_PUBLISH_PART_STACK_H
#define MTPS_SERVE_PUBLISH_PART_STACK_H

#include "serve/export/contents.h"
#include "serve/infer/loaded.h"
#include "serve/versions/version_folder.h"

enum {
    PART_STACK_MAX = 32,
    /* A smaller side table, catalogue or dense part is never published as changes. It is written whole, in the form
     * that servers of all releases read. */
    PART_STACK_LEAST_BYTES = 256 << 10
};

struct part_stack {
    struct stored_part v[PART_STACK_MAX];
    size_t n;
};

/* Writes a part on top of the first `n_kept` of the stack, and drops the others. After a failure the stack is
 * unchanged. */
enum status part_stack_put(struct part_stack *s, size_t n_kept, struct contents part,
                           const struct version_folder *folder, struct error *err) MUST_USE;
/* Reads part i into memory and verifies it. */
enum status part_stack_open(const struct part_stack *s, size_t i, const struct version_folder *folder,
                            struct bundle **out, struct error *err) MUST_USE;
/* Fills an empty stack with those parts of the published version `m` that have this section, so that the next
 * version can build on them. */
void part_stack_adopt(struct part_stack *s, const struct mtps_model *m, const char *section);

#endif
