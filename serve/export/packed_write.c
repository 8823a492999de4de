#include "serve/export/packed_write.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/parallel.h"
#include "common/base/phase.h"
#include "common/base/text/raw_text.h"
#include "data/counters/finished/counting.h"
#include "serve/infer/loaded.h"
#include "serve/infer/packed_states.h"

#define WHAT "the states of counters"

enum { WRITTEN_BYTES = 512 << 10, MOST_LAYERS = 64 };
/* Blocks of counter states are read in parallel, in rounds (*waves*), and each wave is then written. These limit the
 * threads, the blocks in a wave, and a wave's bytes per thread. More threads would not help, since writing is the
 * bottleneck. */
enum { MOST_THREADS = 8, WAVE_BLOCKS = 64, WAVE_BYTES_OF_THREAD = 1 << 20 };
enum { LARGE_BYTES = 1 << 20 }; /* counter states of this size are verified as they are used, if the file is mapped */

struct packed_source {
    struct arena arena;
    const struct counter_cfg **counters; /* [n] */
    uint64_t *definitions;               /* [n] a hash of each counter's settings */
    size_t n;
    struct snapshot_block *blocks;
    size_t n_blocks;
    struct state_files files;
    const struct packed_family *base; /* the same counters in the delta's base version, or NULL */
    size_t threads;                   /* the number of threads, as parallel_for() takes it */
    /* The numbers of groups, counter states and bytes that will be written. n_groups may be too low, which is
     * harmless: it only chooses the size of the hash directory by which groups are looked up. */
    uint64_t n_groups, n_states, bytes;
    struct packed_source *next;
};

/* ---- the list ---- */

static enum status add_family(struct packed_source **list, const struct counter_keeper *k,
                              const struct counter_snapshot *first, struct error *err)
{
    struct packed_source *f = mem_zeroed(1, sizeof *f);
    if (!f) return mem_error(err, WHAT, sizeof *f);
    f->next = *list;
    *list = f;
    f->counters = arena_take(&f->arena, k->n, sizeof(const struct counter_cfg *));
    ARENA_ARRAY(&f->arena, f->definitions, k->n);
    ARENA_ARRAY(&f->arena, f->blocks, first->n_blocks + 1);
    TRY(arena_status(&f->arena, WHAT, err));
    for (; f->n_blocks < first->n_blocks; f->n_blocks++) {
        f->blocks[f->n_blocks] = first->blocks[f->n_blocks];
        f->bytes += first->blocks[f->n_blocks].bytes;
    }
    for (size_t i = 0; i < k->files.n; i++) TRY(state_files_add(&f->files, &k->files.v[i], err));
    return ST_OK;
}

/* Adds a node for each family of counters (those with the same `of` and `time`). It relies on `keeper` listing a
 * family's counters one after another. */
enum status packed_source_add(struct packed_source **list, const struct data_cfg *data,
                              const struct counter_keeper *keeper, struct error *err)
{
    struct text rest = {keeper->snapshots.text, keeper->snapshots.n};
    for (struct counter_snapshot s; counter_past_next(&rest, &s);) {
        if (!s.slot) TRY(add_family(list, keeper, &s, err));
        struct packed_source *f = *list;
        const struct counter_cfg *cfg = data->counters;
        assert(f && s.slot == f->n && !s.is_by_key);
        while (counter_definition(cfg) != s.definition) cfg++;
        f->threads = data->train.settings ? data->train.settings->cluster.threads : 0;
        f->counters[f->n] = cfg;
        f->definitions[f->n++] = s.definition;
        f->n_states += s.totals.n_groups;
        if (s.totals.n_groups > f->n_groups) f->n_groups = s.totals.n_groups;
    }
    return ST_OK;
}

void packed_source_destroy(struct packed_source *list)
{
    for (struct packed_source *next; list; list = next) {
        next = list->next;
        state_files_close(&list->files);
        arena_close(&list->arena);
        mem_free(list);
    }
}

uint64_t packed_source_states(const struct packed_source *list)
{
    uint64_t n = 0;
    for (; list; list = list->next) n += list->n_states;
    return n;
}

/* ---- the groups of an open bundle, in the order of their hashes ---- */

struct layer_walk {
    size_t n, n_name;
    struct text rest[MOST_LAYERS];
    struct coded_group heads[MOST_LAYERS]; /* the next counter group in each file of a chain; empty at the file's end */
    struct coded_group group;              /* the current counter group; empty at the end */
};

static void advance_layer(struct layer_walk *w, size_t i)
{
    if (!group_code_next(&w->rest[i], w->n_name, &w->heads[i])) w->heads[i] = (struct coded_group){0};
}

/* Moves on to the next counter group in the merged files of a chain. The group comes from the newest file that has
 * it. */
static void walk_on(struct layer_walk *w)
{
    w->group = (struct coded_group){0};
    for (const struct coded_group *g = w->heads; g < w->heads + w->n; g++)
        if (g->bytes.n && (!w->group.bytes.n || g->hash < w->group.hash)) w->group = *g;
    for (size_t i = 0; i < w->n; i++)
        if (w->heads[i].hash == w->group.hash) advance_layer(w, i);
}

static void walk_begin(struct layer_walk *w, const struct packed_family *f)
{
    for (w->n = 0; f; f = f->base) {
        assert(w->n < MOST_LAYERS);
        w->n_name = f->family.counters[0]->of.n;
        w->rest[w->n] = f->groups;
        advance_layer(w, w->n++);
    }
    walk_on(w);
}

/* ---- the groups that are written ---- */

typedef enum status group_visitor(void *arg, const struct coded_group *g, struct error *err);

struct visit {
    const struct packed_source *family;
    group_visitor *take;
    void *arg;
    struct layer_walk base;
    struct buffer block, removal;
};

/* Emits removals for a delta. Groups are walked in the order of their hashes, so each counter group of the base
 * version that comes before `next`, the next present group, no longer exists. A removal is written as an empty
 * group. `next` is NULL at the end. */
static enum status visit_removed(struct visit *v, const struct coded_group *next, struct error *err)
{
    const struct coded_group *old = &v->base.group;
    for (; old->bytes.n && (!next || old->hash < next->hash); walk_on(&v->base)) {
        if (!old->states.n) continue;
        buffer_clear(&v->removal);
        group_code_add_empty(old, v->base.n_name, &v->removal);
        if (v->removal.failed) return mem_error(err, WHAT, v->removal.n);
        const struct coded_group removal = {.hash = old->hash, .bytes = {v->removal.text, v->removal.n}};
        TRY(v->take(v->arg, &removal, err));
    }
    return ST_OK;
}

static enum status visit_blocks(struct visit *v, struct error *err)
{
    const struct packed_source *f = v->family;
    for (const struct snapshot_block *b = f->blocks; b < f->blocks + f->n_blocks; b++) {
        TRY(state_files_read(&f->files, b, &v->block, err));
        struct text rest = {v->block.text, v->block.n};
        for (struct coded_group g; group_code_next(&rest, f->counters[0]->of.n, &g);) {
            assert(g.bytes.n);
            TRY(visit_removed(v, &g, err));
            const struct coded_group old = v->base.group;
            if (old.hash == g.hash) walk_on(&v->base);
            if (!raw_text_equal(old.bytes, g.bytes)) TRY(v->take(v->arg, &g, err));
        }
    }
    return visit_removed(v, NULL, err);
}

static enum status visit_groups(const struct packed_source *f, group_visitor *take, void *arg, struct error *err)
{
    struct visit v = {.family = f, .take = take, .arg = arg};
    walk_begin(&v.base, f->base);
    enum status st = visit_blocks(&v, err);
    buffer_close(&v.block);
    buffer_close(&v.removal);
    return st;
}

/* ---- against a model ---- */

static enum status count_group(void *family, const struct coded_group *g, UNUSED struct error *err)
{
    struct packed_source *f = family;
    f->n_groups++;
    f->n_states += f->n;
    f->bytes += g->bytes.n;
    return ST_OK;
}

enum status packed_source_subtract(struct packed_source *list, const struct mtps_model *base, struct error *err)
{
    for (struct packed_source *f = list; f; f = f->next) {
        f->base = packed_states_like(base, (struct counter_family){f->counters, f->n});
        if (!f->base) continue;
        TRY(packed_family_check(f->base, err));
        f->n_groups = f->n_states = f->bytes = 0;
        TRY(visit_groups(f, count_group, f, err));
    }
    return ST_OK;
}

struct comparison {
    const struct packed_source *family;
    const struct counter_states **theirs; /* [family->n] the model's states of each counter; each may be NULL */
    struct state_finder finder;
    struct group_decoder decoder;
    uint64_t *words;
    size_t max_words;
    uint64_t n_unequal, n_shared, n_theirs;
};

static enum status compare_group(void *comparison, const struct coded_group *g, struct error *err)
{
    struct comparison *c = comparison;
    struct marked_state own;
    TRY(ARRAY_NEED(c->words, c->max_words, g->states.n, WHAT, err));
    group_decoder_enter(&c->decoder, g, c->family->counters[0]->of.n);
    for (size_t k = 0; group_decoder_state(&c->decoder, c->words, &own); k++) {
        struct text theirs = {0};
        if (!own.state.n) continue;
        if (c->theirs[k]) TRY(state_finder_find(&c->finder, c->theirs[k], &g->hash, 1, &theirs, err));
        c->n_unequal += !raw_text_equal(own.state, theirs);
        c->n_shared += theirs.n > 0;
    }
    return ST_OK;
}

/* Compares the states of one family of counters (those with the same `of` and `time`) with a model's. They are
 * looked up as a server does, so the model may have divided the counters into other families. */
static enum status compare_family(struct comparison *c, const struct mtps_model *m, struct error *err)
{
    struct layer_walk w;
    c->theirs = mem_array(c->family->n, sizeof(const struct counter_states *));
    enum status st = c->theirs ? ST_OK : mem_error(err, WHAT, c->family->n);
    for (size_t k = 0; c->theirs && k < c->family->n; k++) {
        const struct counter_states *s = c->theirs[k] = counter_states_named(m, c->family->counters[k]->name);
        if (!s) continue;
        if (st == ST_OK) st = packed_family_check(s->packed, err);
        for (walk_begin(&w, s->packed); st == ST_OK && w.group.bytes.n; walk_on(&w)) {
            struct text state = {0};
            st = state_finder_find(&c->finder, s, &w.group.hash, 1, &state, err);
            c->n_theirs += state.n > 0;
        }
    }
    if (st == ST_OK) st = visit_groups(c->family, compare_group, c, err);
    mem_free((void *)c->theirs);
    return st;
}

enum status packed_source_compare(const struct packed_source *list, const struct mtps_model *m, uint64_t *n_different,
                                  struct error *err)
{
    struct comparison c = {.family = list};
    enum status st = ST_OK;
    group_decoder_begin(&c.decoder);
    for (; st == ST_OK && c.family; c.family = c.family->next) st = compare_family(&c, m, err);
    *n_different = c.n_unequal + (c.n_theirs > c.n_shared ? c.n_theirs - c.n_shared : 0);
    state_finder_close(&c.finder);
    mem_free(c.words);
    return st;
}

/* ---- writing ---- */

static const char *section_name(const struct packed_source *f, const char *part, char name[BUNDLE_MAX_NAME])
{
    snprintf(name, BUNDLE_MAX_NAME, PACKED_PREFIX "%s/%s", f->counters[0]->name, part);
    return name;
}

/* Chooses the size of the hash directory, so that each entry covers two to four counter groups. */
static unsigned directory_bits(const struct packed_source *f)
{
    return lookup_bits(f->n_groups / 2);
}

enum status packed_write_plan(const struct packed_source *list, struct bundle_plan *plan, struct error *err)
{
    char name[BUNDLE_MAX_NAME];
    for (const struct packed_source *f = list; f; f = f->next) {
        TRY(bundle_plan_put(plan, section_name(f, "counters", name), SECTION_U64, f->n, 0, f->definitions, err));
        TRY(bundle_plan_add(plan, section_name(f, "directory", name), SECTION_U64, ((size_t)1 << directory_bits(f)) + 1,
                            0, err));
        if (f->bytes >= LARGE_BYTES) TRY(bundle_plan_checks(plan, err));
        TRY(bundle_plan_add(plan, section_name(f, "groups", name), SECTION_U8, f->bytes, 0, err));
        if (f->bytes >= LARGE_BYTES) TRY(bundle_plan_checks(plan, err));
    }
    return ST_OK;
}

struct family_output {
    const struct packed_source *family;
    struct bundle_writer *file;
    unsigned bits;
    uint64_t n_entries, bytes; /* directory entries and bytes written so far for the current counters */
    struct buffer directory, groups;
    struct phase phase;
    uint64_t n_written; /* bytes written for all counters */
};

static enum status flush_section(const struct family_output *o, const char *part, struct buffer *b, struct error *err)
{
    char name[BUNDLE_MAX_NAME];
    if (b->failed) return mem_error(err, WHAT, b->n);
    TRY(bundle_writer_add(o->file, section_name(o->family, part, name), b->text, b->n, err));
    buffer_clear(b);
    return ST_OK;
}

static enum status flush(struct family_output *o, struct error *err)
{
    o->n_written += o->groups.n;
    phase_tell(&o->phase, o->n_written);
    TRY(flush_section(o, "directory", &o->directory, err));
    return flush_section(o, "groups", &o->groups, err);
}

static void reach_entry(struct family_output *o, uint64_t entry)
{
    for (; o->n_entries <= entry; o->n_entries++) buffer_add(&o->directory, &o->bytes, sizeof o->bytes);
}

static enum status write_group(void *output, const struct coded_group *g, struct error *err)
{
    struct family_output *o = output;
    reach_entry(o, lookup_entry(g->hash, o->bits));
    buffer_add(&o->groups, g->bytes.s, g->bytes.n);
    o->bytes += g->bytes.n;
    return o->groups.n < WRITTEN_BYTES ? ST_OK : flush(o, err);
}

/* A block of encoded counter states that a thread has read, ready to be written. Unless a delta is written, its
 * bytes are copied unchanged, and the thread walks through its groups only to find the offsets for the hash
 * directory. */
struct read_block {
    struct buffer groups;
    uint64_t first_entry;
    /* For each entry of the hash directory after first_entry that this block reaches, the offset in `groups` of that
     * entry's first group. */
    struct buffer starts;
};

struct wave {
    const struct family_output *output;
    const struct snapshot_block *first;
    struct read_block blocks[WAVE_BLOCKS];
};

static enum status read_block(void *wave, UNUSED size_t thread, size_t i, struct error *err)
{
    struct wave *w = wave;
    const struct packed_source *f = w->output->family;
    struct read_block *b = &w->blocks[i];
    TRY(state_files_read(&f->files, w->first + i, &b->groups, err));
    struct text rest = {b->groups.text, b->groups.n};
    uint64_t start = 0, reached = 0;
    for (struct coded_group g; group_code_next(&rest, f->counters[0]->of.n, &g);) {
        const uint64_t entry = lookup_entry(g.hash, w->output->bits);
        if (!start) reached = b->first_entry = entry;
        for (; reached < entry; reached++) buffer_add(&b->starts, &start, sizeof start);
        start += g.bytes.n;
    }
    if (rest.n) return state_files_damaged(&f->files, w->first + i, err);
    return b->starts.failed ? mem_error(err, WHAT, b->starts.n) : ST_OK;
}

static enum status write_block(struct family_output *o, struct read_block *b, struct error *err)
{
    uint64_t *starts = (void *)b->starts.text;
    const size_t n = b->starts.n / sizeof *starts;
    reach_entry(o, b->first_entry);
    for (size_t i = 0; i < n; i++) starts[i] += o->bytes;
    if (n) buffer_add(&o->directory, starts, b->starts.n);
    o->n_entries += n;
    o->bytes += b->groups.n;
    o->n_written += b->groups.n;
    return flush_section(o, "groups", &b->groups, err);
}

static enum status write_blocks(struct family_output *o, struct error *err)
{
    const struct packed_source *f = o->family;
    const size_t threads = parallel_threads(f->threads, MOST_THREADS);
    const struct snapshot_block *end = f->blocks + f->n_blocks;
    struct wave w = {.output = o, .first = f->blocks};
    enum status st = ST_OK;
    for (size_t n = 0; st == ST_OK && w.first < end; w.first += n) {
        uint64_t bytes = 0;
        for (n = 0; n < WAVE_BLOCKS && w.first + n < end && bytes < threads * WAVE_BYTES_OF_THREAD; n++)
            bytes += w.first[n].bytes;
        st = parallel_for(threads, n, read_block, &w, err);
        for (size_t i = 0; i < n; i++) {
            if (st == ST_OK) st = write_block(o, &w.blocks[i], err);
            buffer_close(&w.blocks[i].groups);
            buffer_close(&w.blocks[i].starts);
        }
        if (st == ST_OK) st = flush(o, err);
    }
    return st;
}

static enum status write_family(struct family_output *o, struct error *err)
{
    o->bits = directory_bits(o->family);
    o->n_entries = o->bytes = 0;
    TRY(o->family->base ? visit_groups(o->family, write_group, o, err) : write_blocks(o, err));
    reach_entry(o, UINT64_C(1) << o->bits);
    return flush(o, err);
}

enum status packed_write_all(const struct packed_source *list, struct bundle_writer *file, struct error *err)
{
    uint64_t bytes = 0;
    for (const struct packed_source *f = list; f; f = f->next) bytes += f->bytes;
    struct family_output o = {.family = list, .file = file, .phase = phase_begin("export", "writing " WHAT, bytes)};
    enum status st = ST_OK;
    for (; st == ST_OK && o.family; o.family = o.family->next) st = write_family(&o, err);
    buffer_close(&o.directory);
    buffer_close(&o.groups);
    return st;
}
