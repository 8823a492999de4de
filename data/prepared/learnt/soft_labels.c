#include "data/prepared/learnt/soft_labels.h"

#include "common/math/exact_sum.h"
#include "data/prepared/read/survey.h"
#include "data/prepared/rows/page_labels.h"

struct positives {
    size_t task;
    uint64_t n;
    struct exact_sum sum;
};

static void merge(void *part, void *total)
{
    const struct positives *more = part;
    struct positives *to = total;
    to->n += more->n;
    exact_sum_merge(&to->sum, &more->sum);
}

static enum status add_slice(void *positives, const struct page_slice *s, UNUSED struct error *err)
{
    struct positives *p = positives;
    for (size_t i = 0; i < s->n; i++) {
        const float label = page_label(s->page, p->task, s->rows[i]);
        p->n += label > 0;
        if (label > 0) exact_sum_add(&p->sum, (double)label, 1);
    }
    return ST_OK;
}

static enum status read_segment(void *total, struct cursor *c, size_t segment, struct buffer *out, struct error *err)
{
    struct positives own = {.task = ((const struct positives *)total)->task};
    TRY(cursor_walk_segment(c, segment, add_slice, &own, err));
    pack(out, &own, sizeof own);
    return ST_OK;
}

static enum status take_segment(void *total, UNUSED size_t segment, struct unpacker *u, UNUSED struct error *err)
{
    const struct positives *packed = unpack(u, 1, sizeof *packed);
    struct positives part = packed ? *packed : (struct positives){0};
    merge(&part, total);
    return ST_OK;
}

enum status soft_labels_mean(const struct dataset *d, size_t task, double *out, struct error *err)
{
    struct positives own = {.task = task}, all = {0};
    TRY(survey_run(d, &(struct survey){NULL, read_segment, take_segment, &own}, err));
    TRY(team_fold(d->spec.team, &all, sizeof all, merge, &own, err));
    *out = all.n ? exact_sum_value(&all.sum) / (double)all.n : 1;
    return ST_OK;
}
