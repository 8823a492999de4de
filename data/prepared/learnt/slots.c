/* Keeps the record small, and converts it to and from bytes. */
#include "data/prepared/learnt/slots.h"

#include <math.h>

#include "common/base/hash.h"

void slots_close(struct learnt_slots *p)
{
    buffer_close(&p->tasks);
    buffer_close(&p->timed);
    buffer_close(&p->files);
    *p = (struct learnt_slots){0};
}

enum status slots_status(const struct learnt_slots *p, struct error *err)
{
    if (!p->tasks.failed && !p->timed.failed && !p->files.failed) return ST_OK;
    return mem_error(err, "the record of learnt periods", p->timed.n + p->files.n);
}

/* Exports are usually cut at round times, so these are the borders of the cells. */
double slots_cell(double time, unsigned level)
{
    static const double SECONDS[SLOTS_LEVEL_OF_DAYS] = {1, 10, 60, 300, 900, 3600, 14400};
    if (level < SLOTS_LEVEL_OF_DAYS) return floor(time / SECONDS[level]);
    return floor(time / ldexp(86400, (int)level - SLOTS_LEVEL_OF_DAYS));
}

/* ---- tasks ---- */

/* What sums of `from` have for sum k of `to`. */
static uint64_t sum_for(const struct learnt_slots *to, size_t k,
                        const struct learnt_slots *from, const uint64_t *sums)
{
    const uint64_t *wanted = (void *)to->tasks.text, *known = (void *)from->tasks.text;
    if (!k) return sums[0];
    for (size_t i = 1; i < slots_width(from); i++)
        if (known[i - 1] == wanted[k - 1]) return sums[i];
    return 0;
}

static void copy_slots(const struct learnt_slots *from, const struct buffer *list,
                       const struct learnt_slots *to, struct buffer *out)
{
    for (size_t i = 0; i < slots_count(from, list); i++) {
        const struct learnt_slot *s = slots_at(from, list, i);
        pack(out, s, sizeof *s);
        for (size_t half = 0; half < 2; half++)
            for (size_t k = 0; k < slots_width(to); k++)
                pack_u64(out, sum_for(to, k, from, s->sums + half * slots_width(from)));
    }
}

static uint64_t hash_of(const char *text)
{
    return text ? hash_bytes(text, strlen(text), 0) : 0;
}

enum status slots_set_tasks(struct learnt_slots *p, const struct settings *s,
                            struct error *err)
{
    struct learnt_slots old = *p;
    *p = (struct learnt_slots){0};
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_tasks; t++)
        pack_u64(&p->tasks, hash_pair(hash_of(t->name), hash_of(t->label.text)));
    copy_slots(&old, &old.timed, p, &p->timed);
    copy_slots(&old, &old.files, p, &p->files);
    slots_close(&old);
    return slots_status(p, err);
}

/* ---- size ---- */

/* The oldest slots are joined first. Two periods become one only if whole days are too many. */
static void join_slots(struct learnt_slots *p, unsigned level)
{
    const size_t n = slots_count(p, &p->timed);
    size_t kept = 1;
    for (size_t i = 1; i < n; i++) {
        struct learnt_slot *to = slots_at(p, &p->timed, kept - 1);
        const struct learnt_slot *s = slots_at(p, &p->timed, i);
        const bool joins = kept + n - i > SLOTS_MOST &&
                           (to->period == s->period || level >= SLOTS_LEVEL_OF_DAYS) &&
                           slots_cell(to->first, level) == slots_cell(s->last, level);
        if (!joins) {
            memmove(slots_at(p, &p->timed, kept++), s, slots_stride(p));
            continue;
        }
        to->last = s->last;
        to->n_offered += s->n_offered;
        if (to->fraction != s->fraction) to->fraction = 0;
        for (size_t k = 0; k < 2 * slots_width(p); k++) to->sums[k] += s->sums[k];
    }
    p->timed.n = kept * slots_stride(p);
}

void slots_compact(struct learnt_slots *p)
{
    for (unsigned level = 1; slots_count(p, &p->timed) > SLOTS_MOST; level++)
        join_slots(p, level);
}

/* ---- as bytes ---- */

void slots_pack(const struct learnt_slots *p, struct buffer *out)
{
    pack_text(out, p->tasks.text, p->tasks.n);
    pack_text(out, p->timed.text, p->timed.n);
    pack_text(out, p->files.text, p->files.n);
}

static void unpack_list(struct unpacker *u, size_t item_bytes, struct buffer *out)
{
    const struct text t = unpack_text(u);
    u->bad |= t.n % item_bytes != 0;
    if (!u->bad) pack(out, t.s, t.n);
}

enum status slots_unpack(struct unpacker *u, struct learnt_slots *out, struct error *err)
{
    unpack_list(u, sizeof(uint64_t), &out->tasks);
    unpack_list(u, slots_stride(out), &out->timed);
    unpack_list(u, slots_stride(out), &out->files);
    double before = -(double)INFINITY;
    for (size_t i = 0; i < slots_count(out, &out->timed); i++) {
        const struct learnt_slot *s = slots_at(out, &out->timed, i);
        u->bad |= !(before < s->first && s->first <= s->last && isfinite(s->last) &&
                    isfinite(s->period));
        before = s->last;
    }
    return slots_status(out, err);
}
