/* Merges parts whose tables are sorted by hash_mix(key). The file needs the number of rows first, so one pass over
 * the keys decides which rows stay, and a second copies them. The states of a counter are such a table, whose rows
 * differ in length. */
#include "serve/publish/row_merge.h"

#include <string.h>

#include "common/base/hash.h"
#include "serve/infer/counter_states.h"
#include "serve/infer/damage.h"
#include "serve/infer/lookup.h"

enum {
    DROPPED = 0x80, /* marks a row that the merge drops, in the byte that names its input */
    PIECE_BYTES = 1 << 18,
    PIECE_STATES = 1024
};
_Static_assert(PARTS_MAX_OF_ROWS <= (int)DROPPED, "a decision has one byte");

/* The keys of one embedding table or counter in one of the files to merge. */
struct keyed_input {
    struct lookup_keys keys;
    const uint8_t *removed;              /* for an embedding table, marks the keys whose rows were deleted; or NULL */
    const struct counter_states *states; /* the states if the input is a counter, or NULL */
};

/* The plan for merging one table: a byte for each row of the input files, in merged order. It says which file has
 * the row, and whether the row is dropped. */
struct decisions {
    uint8_t *v;
    size_t n;
};

struct merging {
    const struct row_merge *spec;
    struct arena arena;
    struct bundle *files[PARTS_MAX_OF_ROWS];
    struct lookup *inputs;         /* [n_tables, n_inputs] each embedding table in each input file */
    struct counter_states *states; /* [n_counters, n_inputs] each counter's states in each input file */
    struct decisions *of_tables, *of_counters;
    uint64_t *counts;         /* [n_tables] the rows of the output */
    struct state_size *sizes; /* [n_counters] the number and bytes of each counter's merged states */
};

static enum status check_cancel(const struct merging *m, struct error *err)
{
    if (!atomic_load(m->spec->cancel)) return ST_OK;
    return error_set(err, ST_STOPPED, "the compaction was cancelled");
}

static enum status open_input(struct merging *m, size_t i, struct error *err)
{
    static const struct init_cfg unused;
    const struct row_shape *shape = m->spec->shape;
    char path[PATH_MAX];
    version_folder_part(m->spec->folder, m->spec->inputs[i].file.id, path);
    TRY(bundle_open(path, BUNDLE_CHECK_ALL | BUNDLE_MAPPED | BUNDLE_WATCHED, &m->files[i], err));
    if (strcmp(m->files[i]->id, m->spec->inputs[i].file.id) != 0)
        return error_set(err, ST_DATA, "%s: the file was replaced", path);
    for (size_t t = 0; t < shape->n_tables; t++)
        TRY(lookup_open(m->files[i], shape->name[t], shape->dim[t], &unused, 0, false,
                        &m->inputs[t * m->spec->n_inputs + i], err));
    const size_t n_counters = version_parts_is_slice(m->spec->inputs[i].buckets) ? 0 : shape->n_counters;
    for (size_t c = 0; c < n_counters; c++)
        TRY(counter_states_open(m->files[i], shape->counters[c], false, &m->states[c * m->spec->n_inputs + i], err));
    return check_cancel(m, err);
}

/* ---- deciding ---- */

static size_t state_bytes(const struct keyed_input *in, size_t at)
{
    return in->states ? counter_states_at(in->states, at).n : 0;
}

static bool is_removal(const struct keyed_input *in, size_t at)
{
    return in->states ? !state_bytes(in, at) : in->removed && in->removed[at];
}

/* Returns the hash by which the key at index `at` is sorted. Past the last key, the result means nothing. */
static uint64_t mixed_at(const struct lookup_keys *k, size_t at)
{
    return at < k->n ? hash_mix(k->keys[at]) : 0;
}

/* The read position in one of the files to merge. It holds the hashes of the current key and of the following one,
 * which is computed early so that the merge never waits for it. */
struct cursor {
    uint64_t mixed, following;
    size_t input, at;
};

/* Decides which rows stay. Among equal keys the newest input comes first, and the others are dropped. No branch
 * depends on a key, since the processor could not predict it. */
static struct state_size decide_rows(const struct merging *m, const struct keyed_input *in, uint8_t *first)
{
    struct cursor open[PARTS_MAX_OF_ROWS];
    const bool is_oldest = m->spec->is_oldest;
    size_t n = 0;
    for (size_t i = 0; i < m->spec->n_inputs; i++) {
        const struct lookup_keys *k = &in[i].keys;
        if (k->n) open[n++] = (struct cursor){mixed_at(k, 0), mixed_at(k, 1), i, 0};
    }
    struct state_size kept = {0};
    uint64_t last = 0;
    for (uint8_t *d = first; n; d++) {
        struct cursor *c = open;
        uint64_t least = c->mixed;
        for (struct cursor *other = open + 1; other < open + n; other++) {
            c = other->mixed < least ? other : c;
            least = other->mixed < least ? other->mixed : least;
        }
        const struct keyed_input *l = &in[c->input];
        size_t at = c->at++;
        c->mixed = c->following;
        c->following = mixed_at(&l->keys, at + 2);
        bool has_newer_row = (d != first) & (least == last);
        /* A row that marks its key as removed only serves to hide that key in older files. If the merge includes the
         * oldest file, the mark can be dropped. */
        bool is_spent_removal = is_oldest && is_removal(l, at);
        size_t stays = !(has_newer_row | is_spent_removal);
        *d = (uint8_t)(c->input + (1 - stays) * DROPPED);
        kept.groups += stays;
        kept.bytes += stays * state_bytes(l, at);
        last = least;
        if (at + 1 == l->keys.n) memmove(c, c + 1, (size_t)(open + --n - c) * sizeof *c);
    }
    return kept;
}

static enum status decide(struct merging *m, const struct keyed_input *in, struct decisions *out,
                          struct state_size *kept, struct error *err)
{
    for (size_t i = 0; i < m->spec->n_inputs; i++) out->n += in[i].keys.n;
    ARENA_WITH(mem_array, &m->arena, out->v, out->n);
    TRY(arena_status(&m->arena, "rows to compact", err));
    *kept = decide_rows(m, in, out->v);
    return check_cancel(m, err);
}

static enum status decide_table(struct merging *m, size_t table, struct error *err)
{
    const struct lookup *l = &m->inputs[table * m->spec->n_inputs];
    struct keyed_input in[PARTS_MAX_OF_ROWS] = {0};
    struct state_size kept;
    for (size_t i = 0; i < m->spec->n_inputs; i++)
        in[i] = (struct keyed_input){.keys = l[i].keys, .removed = l[i].removed};
    TRY(decide(m, in, &m->of_tables[table], &kept, err));
    m->counts[table] = kept.groups;
    return ST_OK;
}

static enum status decide_counter(struct merging *m, size_t counter, struct error *err)
{
    const struct counter_states *l = &m->states[counter * m->spec->n_inputs];
    struct keyed_input in[PARTS_MAX_OF_ROWS] = {0};
    for (size_t i = 0; i < m->spec->n_inputs; i++) in[i] = (struct keyed_input){.keys = l[i].keys, .states = &l[i]};
    return decide(m, in, &m->of_counters[counter], &m->sizes[counter], err);
}

/* ---- copying ---- */

/* The input file and row from which a merged row is copied. */
struct row_origin {
    uint32_t input, at;
};

/* An iterator over the merge's plan (struct decisions), which gives the input file and the row number of each row to
 * copy. */
struct decision_reader {
    const uint8_t *at, *end;
    uint32_t next[PARTS_MAX_OF_ROWS]; /* the next row of each input */
};

static struct decision_reader read_decisions(const struct decisions *d)
{
    return (struct decision_reader){.at = d->v, .end = d->v + d->n};
}

/* Fills `out` with the input file and the row number of each of the next rows to copy, skipping those that the merge
 * drops. Returns how many it has given, at most `most`. */
static size_t next_origins(struct decision_reader *r, size_t most, struct row_origin *out)
{
    size_t n = 0;
    for (; r->at < r->end && n < most; r->at++) {
        uint32_t input = *r->at % DROPPED;
        out[n] = (struct row_origin){input, r->next[input]++};
        n += *r->at < DROPPED;
    }
    return n;
}

/* A buffer of embedding rows that are gathered from the merge's inputs before they are written to its output. */
struct gathered {
    struct row_origin *origins;
    uint64_t *keys;
    uint8_t *removed;
    unsigned char *rows;
    float *scales;
    size_t capacity, width; /* the most rows, and the bytes of one */
};

static enum status copy_rows(const struct merging *m, size_t table, struct gathered g, struct table_output *out,
                             struct error *err)
{
    const struct lookup *in = &m->inputs[table * m->spec->n_inputs];
    struct decision_reader decisions = read_decisions(&m->of_tables[table]);
    for (size_t n; (n = next_origins(&decisions, g.capacity, g.origins));) {
        for (size_t i = 0; i < n; i++) {
            const struct lookup *l = &in[g.origins[i].input];
            size_t at = g.origins[i].at;
            g.keys[i] = l->keys.keys[at];
            g.removed[i] = l->removed && l->removed[at];
            if (l->scales) g.scales[i] = l->scales[at];
            memcpy(g.rows + i * g.width, (const char *)l->rows + at * g.width, g.width);
        }
        const struct row_piece piece = {n, g.keys, g.removed, g.rows, g.scales};
        TRY(table_write_rows(out, &piece, err));
        TRY(check_cancel(m, err));
    }
    return ST_OK;
}

static enum status copy_table(void *merging, size_t table, struct table_output *out, struct error *err)
{
    const struct merging *m = merging;
    const struct row_shape *shape = m->spec->shape;
    struct arena arena = {0};
    struct gathered g = {.width = shape->dim[table] * section_type_bytes(shape->type)};
    g.capacity = PIECE_BYTES / (g.width + sizeof *g.keys) + 1;
    ARENA_WITH(mem_array, &arena, g.origins, g.capacity);
    ARENA_WITH(mem_array, &arena, g.keys, g.capacity);
    ARENA_WITH(mem_array, &arena, g.removed, g.capacity);
    ARENA_WITH(mem_array, &arena, g.rows, g.capacity * g.width);
    ARENA_WITH(mem_array, &arena, g.scales, g.capacity);
    enum status st = arena_status(&arena, "rows to compact", err);
    if (st == ST_OK) st = copy_rows(m, table, g, out, err);
    arena_close(&arena);
    return st;
}

static enum status copy_counter(void *merging, size_t counter, struct table_output *out, struct error *err)
{
    const struct merging *m = merging;
    const struct counter_states *in = &m->states[counter * m->spec->n_inputs];
    struct decision_reader decisions = read_decisions(&m->of_counters[counter]);
    struct row_origin origins[PIECE_STATES];
    uint64_t keys[PIECE_STATES];
    struct text states[PIECE_STATES];
    for (size_t n; (n = next_origins(&decisions, PIECE_STATES, origins));) {
        for (size_t i = 0; i < n; i++) {
            const struct counter_states *l = &in[origins[i].input];
            keys[i] = l->keys.keys[origins[i].at];
            states[i] = counter_states_at(l, origins[i].at);
        }
        TRY(table_write_states(out, &(struct state_piece){n, keys, states}, err));
        TRY(check_cancel(m, err));
    }
    return ST_OK;
}

static enum status merge(struct merging *m, const char *path, struct stored_part *out, struct error *err)
{
    const struct row_shape *shape = m->spec->shape;
    ARENA_ARRAY(&m->arena, m->inputs, shape->n_tables * m->spec->n_inputs);
    ARENA_ARRAY(&m->arena, m->of_tables, shape->n_tables);
    ARENA_ARRAY(&m->arena, m->counts, shape->n_tables);
    ARENA_ARRAY(&m->arena, m->states, shape->n_counters * m->spec->n_inputs);
    ARENA_ARRAY(&m->arena, m->of_counters, shape->n_counters);
    ARENA_ARRAY(&m->arena, m->sizes, shape->n_counters);
    TRY(arena_status(&m->arena, "tables to compact", err));
    for (size_t i = 0; i < m->spec->n_inputs; i++) TRY(open_input(m, i, err));
    for (size_t t = 0; t < shape->n_tables; t++) TRY(decide_table(m, t, err));
    for (size_t c = 0; c < shape->n_counters; c++) TRY(decide_counter(m, c, err));
    const struct table_source rows = {.shape = shape,
                                      .counts = m->counts,
                                      .has_removed = !m->spec->is_oldest,
                                      .feed = copy_table,
                                      .arg = m,
                                      .states = {m->sizes, copy_counter, m}};
    const struct contents part = {.head = ROW_PART_HEAD, .shares = true, .rows = &rows};
    return contents_write(&part, path, out, err);
}

enum status row_merge_write(const struct row_merge *spec, const char *path, struct stored_part *out, struct error *err)
{
    struct merging m = {.spec = spec};
    enum status st = merge(&m, path, out, err);
    for (size_t i = 0; i < spec->n_inputs; i++) {
        /* The merge fails if an input file was damaged while it was being read. The output would otherwise hold the
         * damaged rows under fresh, valid checksums. */
        if (m.files[i] && damage_confirm_file(m.files[i], err) != ST_OK) st = ST_DATA;
        bundle_close(m.files[i]);
    }
    if (st != ST_OK) version_folder_discard(path);
    arena_close(&m.arena);
    return st;
}
