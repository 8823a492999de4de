/* Divides the test files of a comparison among all threads of a team. */
#ifndef MTPS_CLI_EVAL_TEST_SLICES_H
#define MTPS_CLI_EVAL_TEST_SLICES_H

#include "serve/score/score_rows.h"

struct test_slices {
    const struct team *team;
    size_t n_threads;      /* the threads of this team member */
    bool has_fixed_ranges; /* ranges do not depend on the threads, so a row keeps its place on any layout */
    bool are_whole_files;  /* no file is split into ranges */
    struct raw_ranges all; /* the file ranges of the whole team */
    /* [n] This member's slices, which follow those of the member before it. */
    struct row_slice *v;
    size_t n, capacity;
};

/* Divides the source's files into slices. Collective. The caller sets the first four fields, and closes *s also
 * after a failure. */
enum status test_slices_list(struct test_slices *s, const struct source_cfg *source, struct error *err) MUST_USE;
void test_slices_close(struct test_slices *s);

/* The error for members that have read different files. */
enum status test_slices_changed(struct error *err);

#endif
