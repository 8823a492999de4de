#include "data/upgrade/fit_states.h"

#include "common/config/config.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/stored/rewriting.h"

/* The header of one counter's states in an old checkpoint. After it come: the groups' keys; the end offset of each
 * group's state; the states; the sorted marks, which are fingerprints of counted rows (data/counters/snapshots.h);
 * and the names of the columns that those cover, padded with zeros to a multiple of 8 bytes. */
struct format_2_head {
    uint64_t definition, n, state_bytes;
    struct snapshot_times times;
    uint64_t n_marks, column_bytes;
    double unmarked;
};

struct format_2_snapshot {
    const struct format_2_head *head;
    const uint64_t *keys, *ends;
    const char *states;
    struct text marks, columns;
};

static bool next_snapshot(struct text *rest, struct format_2_snapshot *out)
{
    const struct format_2_head *h = out->head = (const void *)rest->s;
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

static struct text state_at(const struct format_2_snapshot *s, size_t i)
{
    const uint64_t begin = i ? s->ends[i - 1] : 0;
    return (struct text){s->states + begin, s->ends[i] - begin};
}

static bool check_array(const struct counter_cfg *cfg, struct text array, bool *is_by_key)
{
    const uint64_t definition = counter_definition(cfg);
    for (struct format_2_snapshot s; next_snapshot(&array, &s);)
        for (size_t i = 0; s.head->definition == definition && i < s.head->n; i++) {
            if (s.ends[i] <= (i ? s.ends[i - 1] : 0) || s.ends[i] > s.head->state_bytes) return false;
            if (!counter_state_is_valid(cfg, s.keys[i], state_at(&s, i))) return false;
            *is_by_key |= rewriting_lacks_parts(cfg, s.keys[i], state_at(&s, i));
        }
    return !array.n;
}

static enum status convert(const struct counter_cfg *cfg, const struct format_2_snapshot *s, bool is_by_key,
                           struct state_writer *writer, struct buffer *past, struct error *err)
{
    const struct counter_snapshot like = {.times = s->head->times, .is_by_key = is_by_key, .columns = s->columns};
    struct rewriting g = {.cfg = cfg};
    enum status st = rewriting_open(&g, &like, writer, err);
    for (size_t i = 0; st == ST_OK && i < s->head->n; i++)
        st = rewriting_add(&g, s->keys[i], state_at(s, i), s->marks, err);
    return rewriting_close(&g, st == ST_OK ? rewriting_write(&g, err) : st, past);
}

enum status upgrade_counter_past(const struct data_cfg *data, const struct text arrays[2], size_t which,
                                 struct state_writer *writer, struct buffer *past, struct error *err)
{
    for (size_t i = 0; i < data->n_counters; i++) {
        const struct counter_cfg *cfg = &data->counters[i];
        struct text rest = arrays[which];
        bool is_by_key = false; /* set if some group has only its key, not a hash for each `of` column */
        for (size_t k = 0; k < 2; k++)
            if (!check_array(cfg, arrays[k], &is_by_key))
                return error_set(err, ST_DATA, "the states of counters are malformed");
        for (struct format_2_snapshot s; next_snapshot(&rest, &s);)
            if (s.head->definition == counter_definition(cfg)) TRY(convert(cfg, &s, is_by_key, writer, past, err));
    }
    return ST_OK;
}

/* A followed job may have changed its counters, so the states are read by the checkpoint's own configuration. */
enum status upgrade_carried_states(struct carried *c, struct ckpt *ckpt, struct carried_states *out, struct error *err)
{
    const uint64_t mark = 0x3274736170; /* "past2", in ASCII */
    const struct text arrays[] = {carried_marked_array(ckpt, CARRIED_BEFORE_ARRAY, mark),
                                  carried_marked_array(ckpt, CARRIED_AFTER_ARRAY, mark)};
    const size_t which = out == &c->after;
    struct settings *then;
    struct state_writer writer;
    struct buffer past = {0};
    if (!arrays[which].s) return ST_DATA;
    TRY(settings_parse(ckpt_meta(ckpt)->config, ckpt_path(ckpt), NULL, 0, &then, err));
    enum status st = carried_open_writer(c, &writer, err);
    if (st == ST_OK) {
        st = upgrade_counter_past(&then->data, arrays, which, &writer, &past, err);
        st = state_writer_close(&writer, st, &past, &c->files, err);
    }
    if (st == ST_OK) st = carried_set_states(c, out, (struct text){past.text, past.n}, err);
    buffer_close(&past);
    settings_destroy(then);
    return st;
}
