/* The parts that hold one side table of a published model, or its catalogue, or its dense parameters.
 * The first part has all of it, and each later one has what has changed. */
#ifndef MTPS_SERVE_PUBLISH_PART_STACK_H
#define MTPS_SERVE_PUBLISH_PART_STACK_H

#include "serve/export/contents.h"
#include "serve/infer/loaded.h"
#include "serve/versions/version_folder.h"

enum {
    PART_STACK_MAX = 32,
    /* Smaller contents get no layers. They are written whole, in the form that servers of all releases read. */
    PART_STACK_LEAST_BYTES = 256 << 10
};

struct part_stack {
    struct stored_part v[PART_STACK_MAX];
    size_t n;
};

/* Writes a part, which replaces all but the first `n_kept`. After a failure the stack is unchanged. */
enum status part_stack_put(struct part_stack *s, size_t n_kept, struct contents part,
                           const struct version_folder *folder, struct error *err) MUST_USE;
/* Reads part i into memory and verifies it. */
enum status part_stack_open(const struct part_stack *s, size_t i, const struct version_folder *folder,
                            struct bundle **out, struct error *err) MUST_USE;
/* Gives an empty stack those parts of a version that have this section. */
void part_stack_adopt(struct part_stack *s, const struct mtps_model *m, const char *section);

#endif
