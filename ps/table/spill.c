#include "ps/table/spill.h"

#include <assert.h>

#include "common/base/containers/array.h"
#include "ps/table/table_impl.h"

void spill_close(struct spill *s)
{
    mem_free(s->usages);
    *s = (struct spill){0};
}

void spill_release(struct spill *s, const struct row *r)
{
    if (r->short_step != ROW_SPILLED) return;
    s->usages[r->short_count].count = s->free;
    s->free = (size_t)r->short_count + 1;
}

/* Takes a free index in the list of overflowed steps and counts; false when memory is short. A table has fewer than
 * 2^32 rows, so the index fits 32 bits. */
static bool take_place(struct spill *s, uint32_t *place)
{
    if (s->free) {
        *place = (uint32_t)(s->free - 1);
        s->free = (size_t)s->usages[*place].count;
        return true;
    }
    if (!ARRAY_RESERVE(s->usages, s->capacity, s->n + 1)) return false;
    *place = (uint32_t)s->n++;
    return true;
}

struct row_usage table_spilled_usage(const struct table *t, const struct row *r)
{
    assert(r->short_step == ROW_SPILLED && r->short_count < t->spill.n);
    return t->spill.usages[r->short_count];
}

enum status table_spill_usage(struct table *t, struct row *r, struct row_usage usage, struct error *err)
{
    if (r->short_step != ROW_SPILLED) {
        if (!take_place(&t->spill, &r->short_count)) return mem_error(err, t->name, (t->spill.n + 1) * sizeof usage);
        __atomic_store_n(&r->short_step, ROW_SPILLED, __ATOMIC_RELEASE);
    }
    t->spill.usages[r->short_count] = usage;
    return ST_OK;
}
