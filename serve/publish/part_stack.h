/* The parts that hold one side table of a published model, or its catalogue, or its dense parameters.
 * The first part has all of it, and each later one has what has changed. */
#ifndef MTPS_SERVE_PUBLISH_PART_STACK_H
#define MTPS_SERVE_PUBLISH_PART_STACK_H

#include "serve/export/contents.h"
#include "serve/infer/loaded.h"
#include "serve/versions/version_folder.h"

enum {
    PART_STACK_MAX = 32,
    /* The least size from which a side table, a catalogue or the dense parameters may be published as changes to an
     * earlier version. Smaller ones are always written whole, in the form that servers of all releases can read. */
    PART_STACK_LEAST_BYTES = 256 << 10
};

struct part_stack {
    struct stored_part v[PART_STACK_MAX];
    size_t n;
};

/* Writes a new part file, which holds the changes to the first `n_kept` parts of the stack, or with 0 the whole
 * contents. The stack then consists of those parts and the new one. After a failure the stack is unchanged. */
enum status part_stack_put(struct part_stack *s, size_t n_kept, struct contents part,
                           const struct version_folder *folder, struct error *err) MUST_USE;
/* Reads part i into memory and verifies it. */
enum status part_stack_open(const struct part_stack *s, size_t i, const struct version_folder *folder,
                            struct bundle **out, struct error *err) MUST_USE;
/* Fills an empty stack with the part files of the published version `m` that contain the bundle section `section`.
 * The next version can then be published as changes to those parts. */
void part_stack_adopt(struct part_stack *s, const struct mtps_model *m, const char *section);

#endif
