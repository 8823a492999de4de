/* Keeps the checksums of the learnt rows few, and converts them to and from bytes. */
#include "data/prepared/learnt/slots.h"

#include <math.h>

#include "common/base/hash.h"
#include "common/config/same_meaning.h"

void slots_close(struct learnt_slots *p)
{
    buffer_close(&p->tasks);
    buffer_close(&p->timed);
    buffer_close(&p->files);
    buffer_close(&p->chunks);
    buffer_close(&p->event_starts);
    *p = (struct learnt_slots){0};
}

enum status slots_status(const struct learnt_slots *p, struct error *err)
{
    if (!p->tasks.failed && !p->timed.failed && !p->files.failed && !p->chunks.failed && !p->event_starts.failed)
        return ST_OK;
    return mem_error(err, "the record of learnt periods", p->timed.n + p->files.n);
}

/* The intervals begin at round times, such as whole hours, because exports of a log are usually cut there. */
double slots_cell(double time, unsigned level)
{
    static const double SECONDS[SLOTS_LEVEL_OF_DAYS] = {1, 10, 60, 300, 900, 3600, 14400};
    if (level < SLOTS_LEVEL_OF_DAYS) return floor(time / SECONDS[level]);
    return floor(time / ldexp(86400, (int)level - SLOTS_LEVEL_OF_DAYS));
}

double sketch_distance(uint64_t a, uint64_t b)
{
    double squares = 0;
    uint64_t rest = a - b;
    for (size_t i = 0; i < 4; i++) {
        const int64_t counter = (int64_t)((rest + 0x8000) & 0xffff) - 0x8000;
        squares += (double)(counter * counter);
        rest = (rest - (uint64_t)counter) >> 16;
    }
    return squares / 4;
}

/* ---- tasks ---- */

/* Returns the index in `from` of a task of `to`, or SIZE_MAX if `from` lacks it. */
static size_t find_task(const struct learnt_slots *to, size_t task, const struct learnt_slots *from)
{
    const uint64_t *wanted = (void *)to->tasks.text, *known = (void *)from->tasks.text;
    for (size_t i = 0; i + 1 < slots_width(from); i++)
        if (known[i] == wanted[task]) return i;
    return SIZE_MAX;
}

/* Translates checksums between two lists of tasks. `sums` is in the order of the tasks of `from`. Returns its entry
 * for index k of `to`, which is 0 for the rows and 1 + t for task t. The result is 0 if `from` lacks that task. */
static uint64_t sum_for(const struct learnt_slots *to, size_t k, const struct learnt_slots *from, const uint64_t *sums)
{
    if (!k) return sums[0];
    const size_t task = find_task(to, k - 1, from);
    return task == SIZE_MAX ? 0 : sums[1 + task];
}

static void copy_slots(const struct learnt_slots *from, const struct buffer *list, const struct learnt_slots *to,
                       struct buffer *out)
{
    for (size_t i = 0; i < slots_count(from, list); i++) {
        const struct learnt_slot *s = slots_at(from, list, i);
        pack(out, s, sizeof *s);
        for (size_t row = 0; row <= SLOT_LISTS; row++)
            for (size_t k = 0; k < slots_width(to); k++)
                pack_u64(out, sum_for(to, k, from, s->sums + row * slots_width(from)));
    }
}

static uint64_t hash_of(const char *text)
{
    return text ? hash_bytes(text, strlen(text), 0) : 0;
}

static uint64_t hash_task(const struct task_cfg *t)
{
    return hash_pair(hash_of(t->name), hash_of(t->label.text));
}

uint64_t slots_hash_feature(const char *name)
{
    return hash_of(name) | 1;
}

/* Renames the features of retrieval tasks' biases in p->features. The rows' checksums may cover such a feature,
 * whose name changes with that of its task. */
static void rename_biases(struct learnt_slots *p, const struct settings *now, const struct settings *then)
{
    for (uint64_t *f = p->features; f < p->features + SLOTS_FEATURES; f++)
        for (size_t k = now->n_ranking_tasks; k < now->n_tasks; k++) {
            const char *name = now->tasks[k].retrieve.bias_feature;
            const char *old = name ? rename_old_biases(now, then, name) : NULL;
            if (!old || *f != slots_hash_feature(old)) continue;
            *f = slots_hash_feature(name);
            break;
        }
}

enum status slots_set_tasks(struct learnt_slots *p, const struct settings *s, struct error *err)
{
    return slots_hand_on_tasks(p, s, NULL, err);
}

enum status slots_hand_on_tasks(struct learnt_slots *p, const struct settings *s, const struct settings *then,
                                struct error *err)
{
    struct learnt_slots old = *p;
    p->tasks = p->timed = p->files = p->chunks = p->event_starts = (struct buffer){0};
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        const struct task_cfg *source = then ? rename_old_task(s, t, then) : NULL;
        pack_u64(&p->tasks, hash_task(source ? source : t));
    }
    copy_slots(&old, &old.timed, p, &p->timed);
    copy_slots(&old, &old.files, p, &p->files);
    copy_slots(&old, &old.chunks, p, &p->chunks);
    for (size_t k = 0; k + 1 < slots_width(p); k++)
        pack(&p->event_starts, &(double){slots_event_start(&old, find_task(p, k, &old))}, sizeof(double));
    slots_close(&old);
    uint64_t *hashes = (void *)p->tasks.text;
    for (size_t k = 0; k + 1 < slots_width(p); k++) hashes[k] = hash_task(&s->tasks[k]);
    if (then) rename_biases(p, s, then);
    return slots_status(p, err);
}

/* ---- size ---- */

static void add_slot(const struct learnt_slots *p, const struct learnt_slot *s, struct learnt_slot *to)
{
    to->last = s->last;
    to->n_offered += s->n_offered;
    if (to->fraction != s->fraction) to->fraction = 0;
    for (size_t k = 0; k < (1 + SLOT_LISTS) * slots_width(p); k++) to->sums[k] += s->sums[k];
}

/* Merges neighbouring time spans of the record of learnt rows, oldest first, while there are more than SLOTS_MOST.
 * Two spans are merged only if they lie in the same interval of the time grid of this level (slots_cell()). The
 * newest SLOTS_MOST / 2 are left alone, since they may still get late rows. Spans of different periods, such as
 * those first learnt by different runs, are merged only once the grid's intervals are whole days. */
static void join_slots(struct learnt_slots *p, unsigned level)
{
    const size_t n = slots_count(p, &p->timed);
    size_t kept = 1;
    for (size_t i = 1; i < n; i++) {
        struct learnt_slot *to = slots_at(p, &p->timed, kept - 1);
        const struct learnt_slot *s = slots_at(p, &p->timed, i);
        const bool joins = kept + n - i > SLOTS_MOST && n - i > SLOTS_MOST / 2 &&
                           (to->period == s->period || level >= SLOTS_LEVEL_OF_DAYS) &&
                           slots_cell(to->first, level) == slots_cell(s->last, level);
        if (joins)
            add_slot(p, s, to);
        else
            memmove(slots_at(p, &p->timed, kept++), s, slots_stride(p));
    }
    p->timed.n = kept * slots_stride(p);
}

void slots_compact(struct learnt_slots *p)
{
    for (unsigned level = 1; slots_count(p, &p->timed) > SLOTS_MOST; level++) join_slots(p, level);
}

void slots_raise_chunk_level(struct learnt_slots *p, uint64_t level)
{
    size_t kept = 0;
    for (size_t i = 0; i < slots_count(p, &p->chunks); i++) {
        const struct learnt_slot *s = slots_at(p, &p->chunks, i);
        if (kept && !slots_begins_chunk((uint64_t)s->first, level))
            add_slot(p, s, slots_at(p, &p->chunks, kept - 1));
        else
            memmove(slots_at(p, &p->chunks, kept++), s, slots_stride(p));
    }
    p->chunks.n = kept * slots_stride(p);
    p->chunk_level = level;
}

/* ---- as bytes ---- */

void slots_pack(const struct learnt_slots *p, struct buffer *out)
{
    pack_text(out, p->tasks.text, p->tasks.n);
    pack_text(out, p->timed.text, p->timed.n);
    pack_text(out, p->files.text, p->files.n);
    pack_text(out, p->chunks.text, p->chunks.n);
    pack_u64(out, p->chunk_level);
    pack_u64(out, p->rules);
    if (p->rules == SLOT_RULES_CURRENT) pack(out, p->features, sizeof p->features);
}

static void unpack_list(struct unpacker *u, size_t item_bytes, struct buffer *out)
{
    const struct text t = unpack_text(u);
    u->bad |= t.n % item_bytes != 0;
    if (t.n && !u->bad) pack(out, t.s, t.n);
}

enum status slots_unpack(struct unpacker *u, struct learnt_slots *out, struct error *err)
{
    unpack_list(u, sizeof(uint64_t), &out->tasks);
    unpack_list(u, slots_stride(out), &out->timed);
    unpack_list(u, slots_stride(out), &out->files);
    double before = -(double)INFINITY;
    for (size_t i = 0; i < slots_count(out, &out->timed); i++) {
        const struct learnt_slot *s = slots_at(out, &out->timed, i);
        u->bad |= !(before < s->first && s->first <= s->last && isfinite(s->last) && isfinite(s->period));
        before = s->last;
    }
    unpack_list(u, slots_stride(out), &out->chunks);
    out->chunk_level = unpack_u64(u);
    out->rules = unpack_u64(u);
    for (size_t i = 0; out->rules == SLOT_RULES_CURRENT && i < SLOTS_FEATURES; i++) out->features[i] = unpack_u64(u);
    u->bad |= out->chunk_level >= 64 || out->rules > SLOT_RULES_CURRENT;
    for (size_t i = 0; i < slots_count(out, &out->chunks); i++) {
        const struct learnt_slot *s = slots_at(out, &out->chunks, i);
        u->bad |= !(s->first >= 0 && s->first < 0x1p53 && isfinite(s->period));
    }
    return slots_status(out, err);
}

enum status slots_unpack_event_starts(struct unpacker *u, struct learnt_slots *p, struct error *err)
{
    unpack_list(u, sizeof(double), &p->event_starts);
    return slots_status(p, err);
}
