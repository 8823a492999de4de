#include "cli/init/columns/list_padding.h"

#include "cli/init/guess_impl.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

/* Equal items in a row. */
struct item_run {
    struct text item;
    uint64_t n;
};

/* Counts the run at one end of a list, in which the leading item of the vote occurs n_leading times. */
static void vote(struct padding_end *e, struct item_run run, uint64_t n_leading)
{
    const bool is_leading = raw_text_equal(run.item, raw_text_of(e->item));
    const uint64_t n_at_end = is_leading ? run.n : 0;
    e->n_items += n_at_end;
    e->n_elsewhere += n_leading - n_at_end;
    if (run.n < 2 || run.item.n >= PADDING_BYTES) return;
    if (is_leading || e->lead) {
        e->lead = is_leading ? e->lead + 1 : e->lead - 1;
        return;
    }
    *e = (struct padding_end){.lead = 1, .n_items = run.n};
    memcpy(e->item, run.item.s, run.item.n);
}

void padding_add(struct padding_profile *p, struct values_items items, char *room)
{
    const struct text of_start = raw_text_of(p->start.item), of_end = raw_text_of(p->end.item);
    struct item_run first = {0}, last = {0};
    uint64_t n = 0, n_of_start = 0, n_of_end = 0;
    for (struct text item; values_next(&items, room, &item);) {
        last = (struct item_run){item, n && raw_text_equal(item, last.item) ? last.n + 1 : 1};
        if (last.n == ++n) first = last;
        n_of_start += raw_text_equal(item, of_start);
        n_of_end += raw_text_equal(item, of_end);
    }
    if (!n) return;
    vote(&p->start, first, n_of_start);
    vote(&p->end, last, n_of_end);
}

static bool is_padding(const struct padding_end *e, uint64_t n_lists)
{
    return !e->n_elsewhere && !guess_few(e->lead, n_lists);
}

/* Sorted lists of a few values have such an item at both ends, and neither is padding. */
const struct padding_end *padding_find(const struct padding_profile *p, uint64_t n_lists)
{
    if (is_padding(&p->start, n_lists) == is_padding(&p->end, n_lists)) return NULL;
    return is_padding(&p->start, n_lists) ? &p->start : &p->end;
}
