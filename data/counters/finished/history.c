/* The leader lists the byte ranges of a source's files and tells the other processes, which take the ranges in turn. */
#include "data/counters/finished/history.h"

#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/text/raw_text.h"
#include "data/raw/io/source_guard.h"
#include "data/raw/listing/former_paths.h"
#include "data/raw/listing/present_paths.h"
#include "data/raw/same_stream.h"

bool counter_lists_same_files(const struct source_cfg *a, const struct source_cfg *b)
{
    if (a->files.n != b->files.n) return false;
    for (size_t i = 0; i < a->files.n; i++)
        if (strcmp(a->files.v[i], b->files.v[i]) != 0) return false;
    /* Rows from a command or from standard input all have the file name "-". So two such sources are equal only if
     * they also have the same command, or both read standard input. */
    bool is_stream = a->files.n && !strcmp(a->files.v[0], SOURCE_STREAM);
    return !is_stream || raw_is_same_stream(a, b);
}

bool counter_lists_stored_files(const struct source_cfg *given, const struct source_cfg *stored)
{
    struct source_cfg respelt = *given;
    respelt.files = stored->files;
    if (present_paths_are_anchored(&given->files, &stored->files)) return counter_lists_same_files(&respelt, stored);
    return former_patterns_name_same(&given->files, &stored->files) && counter_lists_same_files(&respelt, stored);
}

size_t counter_earlier_sources(const struct data_cfg *data, const struct source_cfg *source,
                               const struct source_cfg *out[COUNTER_MOST_EARLIER])
{
    const struct source_cfg *const order[COUNTER_MOST_EARLIER] = {&data->train, &data->valid.source};
    size_t n = 0;
    if (!data->n_counters || data->eval_counters == EVAL_COUNTERS_SEPARATE) return 0;
    for (size_t i = 0; i < COUNTER_MOST_EARLIER && !counter_lists_same_files(source, order[i]); i++)
        if (order[i]->files.n) out[n++] = order[i];
    return n;
}

struct text counter_earlier_runs(const struct data_cfg *data, const struct source_cfg *source)
{
    const struct counter_past *past = data->counter_past;
    size_t n_shared = 0;
    if (!past || !past->snapshots.n) return (struct text){0};
    if (data->eval_counters != EVAL_COUNTERS_SEPARATE || counter_lists_same_files(source, &data->train))
        return past->snapshots;
    bool shares_files =
        data->train.files.n && raw_common_files(source, &data->train, &n_shared, NULL) == ST_OK && n_shared > 0;
    return shares_files ? past->snapshots : (struct text){0};
}

/* ---- the leader's list ---- */

/* Adds a file to `seen`, and tells whether it was not there yet. A stream is always new. */
static enum status note_file(struct text_set *seen, const char *path, bool *is_new, struct error *err)
{
    struct source_guard state;
    size_t before = seen->n;
    *is_new = true;
    if (!strcmp(path, SOURCE_STREAM) || !source_guard_of_file(path, &state)) return ST_OK;
    const uint64_t identity[] = {state.device, state.inode};
    if (text_set_add(seen, (struct text){(const char *)identity, sizeof identity}) == SET_NONE)
        return mem_error(err, "input files", sizeof identity);
    *is_new = seen->n > before;
    return ST_OK;
}

bool counter_files_are_distinct(const struct raw_ranges *all)
{
    struct text_set seen = {0};
    bool is_new = true;
    for (size_t i = 0; is_new && i < all->n_files; i++)
        if (note_file(&seen, all->files[i], &is_new, NULL) != ST_OK) is_new = false;
    text_set_close(&seen);
    return is_new;
}

/* Packs a list of byte ranges of files into a message for the other processes. It has the number of files and of
 * ranges, then the ranges, and then each file's path with its zero byte. The ranges of files that `seen` has already
 * are left out. */
static enum status pack_ranges(struct raw_ranges *r, struct text_set *seen, struct buffer *out, struct error *err)
{
    uint64_t counts[] = {r->n_files, 0}, file = UINT64_MAX;
    bool is_new = false;
    for (size_t i = 0; i < r->n; i++) {
        if (r->v[i].file != file) TRY(note_file(seen, r->files[r->v[i].file], &is_new, err));
        file = r->v[i].file;
        r->v[i].unhashed = true;
        if (is_new) r->v[counts[1]++] = r->v[i];
    }
    buffer_add(out, counts, sizeof counts);
    buffer_add(out, r->v, counts[1] * sizeof *r->v);
    for (size_t i = 0; i < r->n_files; i++) buffer_add(out, r->files[i], strlen(r->files[i]) + 1);
    return ST_OK;
}

static enum status make_list(const struct counter_history *h, const struct source_cfg *source, struct text_set *seen,
                             struct buffer *out, struct error *err)
{
    struct raw_ranges ranges;
    TRY(raw_ranges_list(source, h->whole_files ? UINT64_MAX : 0, &ranges, err));
    enum status st = pack_ranges(&ranges, seen, out, err);
    raw_ranges_close(&ranges);
    return st;
}

/* ---- scanning ---- */

struct source_scan {
    struct buffer list;
    struct arena arena;
    struct raw_ranges ranges; /* the file ranges, which point into the leader's message */
    struct raw_assignment assignment;
    bool *cut;
};

static enum status tell_progress(void *arg, UNUSED double bytes, UNUSED uint64_t rows, struct error *err)
{
    const struct raw_assignment *counted = arg;
    return counted->progress ? counted->progress(counted->arg, 0, 0, err) : ST_OK;
}

static enum status take_list(struct source_scan *s, const struct raw_assignment *counted, struct error *err)
{
    const struct team *team = counted->team;
    uint64_t *counts = (void *)s->list.text;
    struct raw_ranges *r = &s->ranges;
    size_t *own, n_own = 0;
    *r = (struct raw_ranges){.n_files = counts[0], .v = (void *)(counts + 2), .n = counts[1]};
    ARENA_ARRAY(&s->arena, r->files, r->n_files + 1);
    ARENA_ARRAY(&s->arena, s->cut, r->n_files + 1);
    ARENA_ARRAY(&s->arena, own, r->n + 1);
    TRY(arena_status(&s->arena, "input files", err));
    const char *path = (const char *)(r->v + r->n);
    for (size_t i = 0; i < r->n_files; i++, path += strlen(path) + 1) r->files[i] = path;
    for (size_t i = 0; i < r->n; i++)
        if ((r->v[i].one_process ? 0 : i % team_size(team)) == team_self(team)) own[n_own++] = i;
    s->assignment = (struct raw_assignment){team, r, own, n_own, tell_progress, (void *)counted, counted->threads};
    return ST_OK;
}

static enum status scan_source(const struct counter_history *h, const struct source_cfg *source, struct text_set *seen,
                               struct counter_records *records, bool *is_cut, struct error *err)
{
    const struct team *team = h->counted->team;
    struct source_scan s = {0};
    const struct counter_scan_spec spec = {.source = source,
                                           .assignment = &s.assignment,
                                           .before = h->before,
                                           .copies = h->copies,
                                           .where = source == h->sources[0] ? h->where : NULL};
    enum status st = team_self(team) ? ST_OK : make_list(h, source, seen, &s.list, err);
    st = team_agree(team, st, err);
    if (st == ST_OK) st = team_tell(team, &s.list, err);
    if (st == ST_OK) st = team_agree(team, take_list(&s, h->counted, err), err);
    if (st == ST_OK && s.ranges.n) st = counter_scan(&spec, records, s.cut, err);
    if (st == ST_OK && memchr(s.cut, true, s.ranges.n_files)) *is_cut = true;
    buffer_close(&s.list);
    arena_close(&s.arena);
    return st;
}

enum status counter_history_scan(const struct counter_history *h, struct counter_records *records, bool *is_cut,
                                 struct error *err)
{
    const struct raw_ranges *counted = h->counted->all;
    struct text_set seen = {0};
    enum status st = ST_OK;
    bool is_new;
    *is_cut = false;
    if (!h->n) return ST_OK;
    for (size_t i = 0; st == ST_OK && i < counted->n_files; i++) st = note_file(&seen, counted->files[i], &is_new, err);
    st = team_agree(h->counted->team, st, err);
    for (size_t i = 0; st == ST_OK && i < h->n; i++) st = scan_source(h, h->sources[i], &seen, records, is_cut, err);
    text_set_close(&seen);
    return st;
}
