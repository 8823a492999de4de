/* A sample is a set, and its other numbers are counts and extremes. So it does not depend on which
 * thread or worker has read a row. */
#include "data/prepared/learnt/sample.h"

#include <assert.h>
#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/containers/key_sort.h"
#include "common/config/seen.h"
#include "data/counters/finished/timeline.h"
#include "data/prepared/cache/cache_file.h"
#include "data/prepared/read/survey.h"

#define WHAT "the sample of learnt rows"

/* If more rows than this look alike, the times are too coarse to tell rows apart. */
static const double MOST_CHANCE = 0.2;

static uint64_t key_of(const uint64_t *fingerprint)
{
    return *fingerprint;
}
KEY_SORT_DEFINE(sort_fingerprints, uint64_t, key_of)

static void thin(struct learnt_sample *s)
{
    size_t n = 0;
    for (size_t i = 0; i < s->n; i++)
        if (fingerprint_is_sampled(s->v[i], s->head.level) &&
            (!n || s->v[n - 1] != s->v[i]))
            s->v[n++] = s->v[i];
    s->n = n;
}

static enum status add_fingerprints(struct learnt_sample *s, const uint64_t *v, size_t n,
                                    struct error *err)
{
    size_t capacity = s->n;
    TRY(ARRAY_NEED(s->v, capacity, s->n + n + 1, WHAT, err));
    uint64_t *scratch = mem_array(s->n + n + 1, sizeof *scratch);
    if (!scratch) return mem_error(err, WHAT, (s->n + n) * sizeof *scratch);
    if (n) memcpy(s->v + s->n, v, n * sizeof *v);
    s->n += n;
    sort_fingerprints(s->v, scratch, s->n);
    mem_free(scratch);
    for (thin(s); s->n > LEARNT_SAMPLE_MOST; thin(s)) s->head.level++;
    return ST_OK;
}

enum status learnt_sample_merge(struct learnt_sample *to,
                                const struct learnt_sample *from, struct error *err)
{
    struct learnt_sample_head *h = &to->head;
    assert(!memcmp(&h->kind, &from->head.kind, sizeof h->kind));
    if (from->head.level > h->level) h->level = from->head.level;
    h->first = fmin(h->first, from->head.first);
    h->last = fmax(h->last, from->head.last);
    h->usual_last = fmax(h->usual_last, from->head.usual_last);
    h->chance = fmax(h->chance, from->head.chance);
    return add_fingerprints(to, from->v, from->n, err);
}

void learnt_sample_pack(const struct learnt_sample *s, struct buffer *out)
{
    pack(out, &s->head, sizeof s->head);
    pack_u64(out, s->n);
    pack(out, s->v, s->n * sizeof *s->v);
}

enum status learnt_sample_unpack(struct unpacker *u, struct learnt_sample *out,
                                 struct error *err)
{
    const struct learnt_sample_head *head = unpack(u, 1, sizeof *head);
    uint64_t n = unpack_u64(u);
    const uint64_t *v = unpack(u, n, sizeof *v);
    *out = (struct learnt_sample){0};
    if (!head || !v) return ST_OK;
    out->head = *head;
    return add_fingerprints(out, v, n, err);
}

/* ---- taking one ---- */

struct sampled_row {
    uint64_t fingerprint, copies;
    double time; /* of the latest copy */
};

struct sampling {
    struct learnt_sample_head *head;
    struct key_set keys;
    struct sampled_row *rows; /* [keys.n] */
    size_t capacity;
};

static enum status add_row(struct sampling *s, struct sampled_row row, struct error *err)
{
    size_t n = s->keys.n;
    TRY(ARRAY_NEED(s->rows, s->capacity, n + 1, WHAT, err));
    uint32_t i = key_set_add(&s->keys, row.fingerprint);
    if (i == SET_NONE) return mem_error(err, WHAT, n * sizeof row);
    if (i < n) row.copies += s->rows[i].copies;
    if (i < n) row.time = fmax(row.time, s->rows[i].time);
    s->rows[i] = row;
    return ST_OK;
}

static void add_time(struct learnt_sample_head *h, double time)
{
    if (!isfinite(time)) return;
    if (!(h->first <= time)) h->first = time;
    if (!(h->last >= time)) h->last = time;
}

static enum status add_slice(void *sampling, const struct page_slice *slice,
                             const struct fingerprints *f, struct error *err)
{
    struct sampling *s = sampling;
    for (size_t i = 0; i < slice->n; i++) {
        add_time(s->head, f->times[i]);
        if (fingerprint_is_sampled(f->v[i], s->head->level))
            TRY(add_row(s, (struct sampled_row){f->v[i], 1, f->times[i]}, err));
    }
    return ST_OK;
}

static void fold_times(void *own_head, void *all)
{
    const struct learnt_sample_head *own = own_head;
    add_time(all, own->first);
    add_time(all, own->last);
}

static enum status exchange(struct sampling *s, const struct team *team,
                            struct error *err)
{
    struct learnt_sample_head own = *s->head;
    struct buffer rows = {0};
    if (team_size(team) == 1) return ST_OK;
    TRY(team_fold(team, s->head, sizeof own, fold_times, &own, err));
    pack(&rows, s->rows, s->keys.n * sizeof *s->rows);
    key_set_clear(&s->keys);
    enum status st = team_concatenate(team, &rows, err);
    struct unpacker u = unpacker_of(&rows);
    for (const struct sampled_row *r; st == ST_OK && (r = unpack(&u, 1, sizeof *r));)
        st = add_row(s, *r, err);
    buffer_close(&rows);
    return st == ST_PEER ? st : team_agree(team, st, err);
}

/* A new row looks like a learnt one about as often as a learnt row looks like another. */
static enum status sum_up(const struct sampling *s, struct learnt_sample *out,
                          struct error *err)
{
    struct counter_timeline timeline = {0};
    uint64_t n_rows = 0, n_alike = 0;
    for (size_t i = 0; i < s->keys.n; i++) {
        const struct sampled_row *r = &s->rows[i];
        n_rows += r->copies;
        if (r->copies > 1) n_alike += r->copies;
        if (isfinite(r->time)) counter_timeline_add(&timeline, r->time, r->copies);
    }
    out->head.chance = n_rows ? (double)n_alike / (double)n_rows : 0;
    out->head.usual_last = fmin(out->head.last, counter_timeline_usual_end(&timeline));
    bool has_failed = timeline.failed;
    counter_timeline_close(&timeline);
    if (has_failed) return mem_error(err, WHAT, s->keys.n);
    return add_fingerprints(out, s->keys.keys, s->keys.n, err);
}

static enum status take_kind(const struct dataset *d, struct fingerprint_kind kind,
                             struct learnt_sample *out, struct error *err)
{
    struct sampling s = {.head = &out->head};
    out->head = (struct learnt_sample_head){.kind = kind, .first = NAN, .last = NAN};
    out->n = 0;
    while (dataset_rows(d) >> out->head.level > LEARNT_SAMPLE_MOST) out->head.level++;
    enum status st = fingerprints_visit(d, kind, add_slice, &s, err);
    if (st == ST_OK) st = exchange(&s, d->spec.team, err);
    if (st == ST_OK) st = team_agree(d->spec.team, sum_up(&s, out, err), err);
    key_set_close(&s.keys);
    mem_free(s.rows);
    return st;
}

static enum status take_from_rows(const struct dataset *d, struct fingerprint_kind kind,
                                  struct learnt_sample *out, struct error *err)
{
    TRY(take_kind(d, kind, out, err));
    if (!kind.is_timed || (out->n && out->head.chance <= MOST_CHANCE)) return ST_OK;
    kind.is_timed = false;
    return take_kind(d, kind, out, err);
}

/* ---- the cache, which saves later runs a pass over all rows ---- */

/* The file lies beside the last segment, and is deleted with it. */
static enum status find_path(const struct dataset *d, struct fingerprint_kind kind,
                             char out[PATH_MAX], struct error *err)
{
    const struct text_cfg *time = seen_clock(&d->spec.schema->settings->data);
    struct source_hash key = {1, 0}; /* the version of the samples */
    struct cursor *c;
    source_hash_text(&key, d->digest);
    source_hash_text(&key, time ? time->text : "");
    source_hash_add(&key, &kind, sizeof kind);
    for (size_t i = 0; i < d->n_segments; i++)
        source_hash_add(&key, &d->segments[i].name, sizeof key);
    TRY(cursor_open(d, &c, err));
    survey_result_path(c, d->n_segments - 1, key, "sample", out);
    cursor_close(c);
    return ST_OK;
}

static enum status take_cached(const struct dataset *d, struct fingerprint_kind kind,
                               struct buffer *packed, struct learnt_sample *out,
                               struct error *err)
{
    const struct team *team = d->spec.team;
    /* The last worker reads and writes the file, because the leader has more else to read. */
    const bool keeps_file = team_self(team) + 1 == team_size(team) &&
                            !d->segments[d->n_segments - 1].memory.s;
    char path[PATH_MAX];
    TRY(team_agree(team, find_path(d, kind, path, err), err));
    if (keeps_file && !cache_file_read(path, packed)) buffer_clear(packed);
    TRY(team_concatenate(team, packed, err));
    if (packed->n) {
        struct unpacker u = unpacker_of(packed);
        return team_agree(team, learnt_sample_unpack(&u, out, err), err);
    }
    TRY(take_from_rows(d, kind, out, err));
    if (keeps_file) learnt_sample_pack(out, packed);
    if (keeps_file && !packed->failed) cache_file_write(path, packed);
    return ST_OK;
}

enum status learnt_sample_take(const struct dataset *d, struct learnt_sample *out,
                               struct error *err)
{
    struct fingerprint_kind kind = {0};
    struct buffer packed = {0};
    *out = (struct learnt_sample){0};
    TRY(team_agree(d->spec.team, fingerprint_choose(d, &kind, err), err));
    enum status st = take_cached(d, kind, &packed, out, err);
    buffer_close(&packed);
    return st;
}
