/* The states of counters as releases up to 0.7.0 stored them, in arrays of the checkpoint. */
#include "common/upgrade/checkpoint_counters.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/stored/rewriting.h"

/* The header of one counter's states in an old checkpoint. After it come: the groups' keys; the end offset of each
 * group's state; the states; the sorted marks, which are fingerprints of counted rows (data/counters/snapshots.h);
 * and the names of the columns that those cover, padded with zeros to a multiple of 8 bytes. */
struct released_head {
    uint64_t definition, n, state_bytes;
    struct snapshot_times times;
    uint64_t n_marks, column_bytes;
    double unmarked;
};

struct released_snapshot {
    const struct released_head *head;
    const uint64_t *keys, *ends;
    const char *states;
    struct text marks, columns;
};

static bool next_released(struct text *rest, struct released_snapshot *out)
{
    const struct released_head *h = out->head = (const void *)rest->s;
    const size_t word = sizeof(uint64_t), most = rest->n;
    if (most < sizeof *h || (uintptr_t)h % word || h->state_bytes % word) return false;
    if (h->n > most || h->state_bytes > most || h->n_marks > most || h->column_bytes > most) return false;
    const size_t mark_bytes = h->n_marks * sizeof(struct counter_mark);
    const size_t size =
        sizeof *h + 2 * word * h->n + h->state_bytes + mark_bytes + (h->column_bytes + word - 1) / word * word;
    if (size > most) return false;
    out->keys = (const void *)(h + 1);
    out->ends = out->keys + h->n;
    out->states = (const char *)(out->ends + h->n);
    out->marks = (struct text){out->states + h->state_bytes, mark_bytes};
    out->columns = (struct text){out->marks.s + mark_bytes, h->column_bytes};
    if (out->columns.n && out->columns.s[out->columns.n - 1]) return false;
    *rest = (struct text){rest->s + size, most - size};
    return true;
}

static struct text released_state(const struct released_snapshot *s, size_t i)
{
    const uint64_t begin = i ? s->ends[i - 1] : 0;
    return (struct text){s->states + begin, s->ends[i] - begin};
}

static bool check_released(const struct counter_cfg *cfg, struct text array, bool *is_by_key)
{
    const uint64_t definition = counter_definition(cfg);
    for (struct released_snapshot s; next_released(&array, &s);)
        for (size_t i = 0; s.head->definition == definition && i < s.head->n; i++) {
            if (s.ends[i] <= (i ? s.ends[i - 1] : 0) || s.ends[i] > s.head->state_bytes) return false;
            if (!counter_state_is_valid(cfg, s.keys[i], released_state(&s, i))) return false;
            *is_by_key |= rewriting_lacks_parts(cfg, s.keys[i], released_state(&s, i));
        }
    return !array.n;
}

static enum status convert(const struct counter_cfg *cfg, const struct released_snapshot *s, bool is_by_key,
                           struct state_writer *writer, struct buffer *past, struct error *err)
{
    const struct counter_snapshot like = {.times = s->head->times, .is_by_key = is_by_key, .columns = s->columns};
    struct rewriting g = {.cfg = cfg};
    enum status st = rewriting_open(&g, &like, writer, err);
    for (size_t i = 0; st == ST_OK && i < s->head->n; i++)
        st = rewriting_add(&g, s->keys[i], released_state(s, i), s->marks, err);
    return rewriting_close(&g, st == ST_OK ? rewriting_write(&g, err) : st, past);
}

enum status upgrade_counter_past(const struct released_past *released, size_t array, struct state_writer *writer,
                                 struct buffer *past, struct error *err)
{
    for (size_t i = 0; i < released->data->n_counters; i++) {
        const struct counter_cfg *cfg = &released->data->counters[i];
        struct text rest = released->arrays[array];
        bool is_by_key = false; /* set if some group has only its key, not a hash for each `of` column */
        for (size_t k = 0; k < 2; k++)
            if (!check_released(cfg, released->arrays[k], &is_by_key))
                return error_set(err, ST_DATA, "the states of counters are malformed");
        for (struct released_snapshot s; next_released(&rest, &s);)
            if (s.head->definition == counter_definition(cfg)) TRY(convert(cfg, &s, is_by_key, writer, past, err));
    }
    return ST_OK;
}
