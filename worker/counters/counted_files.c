/* The stored list is a word that says whether it has all files of the chain, and a struct entry for each file. */
#include "worker/counters/counted_files.h"

#include <math.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/os/address.h"
#include "common/config/config.h"
#include "data/counters/finished/glance.h"
#include "data/prepared/identity/log_file.h"
#include "data/prepared/learnt/stand_in.h"
#include "data/raw/io/source_guard.h"
#include "data/raw/listing/left_out.h"
#include "worker/counters/fates.h"
#include "worker/counters/learnt_whole.h"

#define WHAT "the list of counted files"

/* Days may overlap by so many seconds. If more than a few rows are older, training needs the rest of their days. */
enum { OVERLAP_S = 3 * 3600, LATE_ONE_IN = 100 };
/* Repairing a time zone moves a file by at most this, and a daily export moves further. */
enum { ZONE_S = 15 * 3600 };

struct entry {
    uint64_t name, bytes, stamp; /* the first is a hash of the path */
    uint64_t hash;               /* as in struct learnt_file */
    uint64_t head, n_head;       /* as in struct glance */
    double head_last;
    uint64_t is_left_out;
};
_Static_assert(sizeof(struct entry) == 64, "checkpoints store it");

struct file {
    const char *path;
    struct entry now;
    const struct entry *then; /* of the same name, or NULL */
    bool is_unchanged;
    bool is_rewritten; /* it has changed, and still stands for the same rows */
    double head_middle;
};

struct comparison {
    const struct settings *s;
    struct arena arena;
    struct entry *then;
    size_t n_then;
    bool was_complete;
    struct file *files;
    size_t n, n_unchanged, n_new;
    /* Of the stored states; NaN if a counter has none. */
    double latest, folded;
};

void counted_files_close(struct counted_files *c)
{
    buffer_close(&c->stored);
    buffer_close(&c->left_out);
    *c = (struct counted_files){0};
}

/* A command may give other rows each time, and the events of old rows may be gone although their files are not. */
static bool keeps_list(const struct data_cfg *data)
{
    return counters_read_earlier_rows(data) && !data->train.command.n &&
           !stand_in_may_lack_events(data);
}

/* ---- the files, then and now ---- */

static enum status read_list(struct comparison *c, struct ckpt *ckpt, struct error *err)
{
    uint64_t is_complete;
    TRY(ckpt_read_state(ckpt, err));
    const struct text list = carried_stored_counted(ckpt);
    if (list.n % sizeof *c->then != sizeof is_complete) return ST_OK;
    memcpy(&is_complete, list.s, sizeof is_complete);
    c->was_complete = is_complete;
    c->n_then = list.n / sizeof *c->then;
    ARENA_ARRAY(&c->arena, c->then, c->n_then + 1);
    if (c->then)
        memcpy(c->then, list.s + sizeof is_complete, list.n - sizeof is_complete);
    return arena_status(&c->arena, WHAT, err);
}

/* The hash of a large file is only of samples, so any write to that file counts as a change. */
static enum status describe(struct file *f, struct error *err)
{
    struct source_guard state;
    const struct entry *then = f->then;
    TRY(source_guard_take(f->path, &state, err));
    f->now.bytes = state.bytes;
    f->now.stamp = learnt_stamp(f->path, &state);
    const bool is_untouched =
        then && then->bytes == state.bytes && then->stamp == f->now.stamp;
    if (is_untouched)
        f->now.hash = then->hash;
    else if (state.bytes && !address_is(f->path))
        TRY(log_file_hash_stored(f->path, state.bytes, &f->now.hash, err));
    f->is_unchanged = is_untouched ||
                      (then && then->bytes == state.bytes && f->now.hash &&
                       then->hash == f->now.hash && state.bytes <= LOG_FILE_HASHED_BYTES);
    if (!f->is_unchanged) return ST_OK;
    f->now.head = then->head;
    f->now.n_head = then->n_head;
    f->now.head_last = then->head_last;
    return ST_OK;
}

static enum status describe_all(struct comparison *c, const char **paths,
                                struct key_set *names, struct error *err)
{
    size_t *places;
    ARENA_ARRAY(&c->arena, places, c->n_then + 1);
    ARENA_ARRAY(&c->arena, c->files, c->n + 1);
    TRY(arena_status(&c->arena, WHAT, err));
    for (size_t i = 0; i < c->n_then; i++) {
        const uint32_t k = key_set_add(names, c->then[i].name);
        if (k == SET_NONE) return mem_error(err, WHAT, i);
        places[k] = i;
    }
    for (size_t i = 0; i < c->n; i++) {
        struct file *f = &c->files[i];
        f->path = paths[i];
        f->now.name = hash_bytes(f->path, strlen(f->path), 0);
        const uint32_t k = key_set_find(names, f->now.name);
        if (k != SET_NONE) f->then = &c->then[places[k]];
        TRY(describe(f, err));
        c->n_unchanged += f->is_unchanged;
        c->n_new += !f->then;
    }
    return ST_OK;
}

static enum status list_files(struct comparison *c, struct error *err)
{
    const char **paths;
    struct key_set names = {0};
    TRY(raw_expand(&c->s->data.train, &paths, &c->n, err));
    if (!arena_own(&c->arena, (void *)paths, c->n, sizeof *paths))
        return arena_status(&c->arena, WHAT, err);
    enum status st = describe_all(c, paths, &names, err);
    key_set_close(&names);
    return st;
}

static enum status read_times(struct comparison *c, struct ckpt *hot, struct error *err)
{
    struct counter_fates fates;
    struct carried *old;
    enum status st = counter_fates_open(c->s, hot, &fates, err);
    if (st == ST_OK) st = carried_create(&fates.then->data, fates.then->arena, &old, err);
    if (st == ST_OK) st = carried_read(old, hot, err);
    struct text snapshots = st == ST_OK ? old->after.snapshots : (struct text){0};
    for (struct counter_snapshot s; counter_past_next(&snapshots, &s);) {
        c->latest = fmax(c->latest, s.times.latest);
        c->folded = fmax(c->folded, s.times.folded);
    }
    counter_fates_close(&fates);
    return st;
}

/* A rolling export, or today's file under yesterday's name, has lost rows that still count. It begins later, and has
 * the new day's rows. A repaired day may begin with other rows too, but it keeps its period among other files. */
static enum status judge_change(const struct comparison *c, struct file *f,
                                const char *pattern, struct glance *g, struct error *err)
{
    const struct entry *then = f->then;
    const double latest_start = then->head_last + ZONE_S;
    f->is_rewritten = then->n_head <= g->n_head && g->heads[then->n_head] == then->head;
    if (f->is_rewritten || c->n_then < 2) return ST_OK;
    f->is_rewritten = c->n_unchanged && g->head_last <= c->latest &&
                      g->head_middle <= (c->n_new ? latest_start : then->head_last);
    if (f->is_rewritten || !c->was_complete || !(g->first <= c->latest)) return ST_OK;
    /* The head says little if the rows have another order. */
    TRY(glance_at(&c->s->data, pattern, c->latest + OVERLAP_S, g, err));
    f->is_rewritten =
        g->first <= latest_start && g->n_rows - g->n_early <= g->n_rows / LATE_ONE_IN;
    return ST_OK;
}

/* Reads the heads of the new and changed files, or all their rows. *all gets the totals. */
static enum status glance_at_others(struct comparison *c, bool reads_all,
                                    struct glance *all, struct error *err)
{
    *all = (struct glance){.first = NAN};
    for (struct file *f = c->files; f < c->files + c->n; f++) {
        char pattern[2 * PATH_MAX];
        struct glance g;
        if (f->is_unchanged || !f->now.bytes) continue;
        log_file_pattern(f->path, pattern);
        TRY(glance_at(&c->s->data, pattern,
                      reads_all ? c->latest - OVERLAP_S : (double)NAN, &g, err));
        f->now.head = g.heads[g.n_head];
        f->now.n_head = g.n_head;
        f->now.head_last = g.head_last;
        f->head_middle = g.head_middle;
        all->first = fmin(all->first, g.first);
        all->n_rows += g.n_rows;
        all->n_early += g.n_early;
        if (f->then) TRY(judge_change(c, f, pattern, &g, err));
    }
    return ST_OK;
}

/* ---- whether all are there ---- */

static bool has_bytes(const struct comparison *c, uint64_t bytes, uint64_t hash)
{
    for (size_t i = 0; hash && i < c->n; i++)
        if (c->files[i].now.bytes == bytes && c->files[i].now.hash == hash) return true;
    return false;
}

static enum status has_listed_files(struct comparison *c, bool *out, struct error *err)
{
    bool *is_there;
    ARENA_ARRAY(&c->arena, is_there, c->n_then + 1);
    TRY(arena_status(&c->arena, WHAT, err));
    for (const struct file *f = c->files; f < c->files + c->n; f++)
        if (f->then && (f->is_unchanged || f->is_rewritten))
            is_there[f->then - c->then] = true;
    *out = c->was_complete;
    for (size_t i = 0; *out && i < c->n_then; i++)
        *out = is_there[i] || !c->then[i].bytes ||
               has_bytes(c, c->then[i].bytes, c->then[i].hash);
    return ST_OK;
}

/* `mtps train` and releases up to 0.8.0 keep no list, but their record of learnt files can stand in. */
static enum status has_learnt_files(const struct comparison *c, struct ckpt *hot,
                                    bool *out, struct error *err)
{
    struct learnt *l;
    TRY(learnt_create(&l, err));
    enum status st = learnt_read(l, hot, LEARNT_ARRAY, err);
    *out = st == ST_OK && l->n_files && !l->is_incomplete;
    for (size_t i = 0; *out && i < l->n_files; i++)
        *out = has_bytes(c, l->files[i].bytes, l->files[i].hash);
    learnt_destroy(l);
    return st;
}

static void warn_of_folded_rows(const struct comparison *c)
{
    for (const struct file *f = c->files; f < c->files + c->n; f++) {
        if (f->is_unchanged || !f->is_rewritten || !(f->head_middle <= c->folded))
            continue;
        log_line(
            LOG_WARN, "hot",
            "hot start: %s has changed, but the counters keep its old values, because they have summed up its rows "
            "with those of files that data.train no longer has; for exact counters, train once without --hot",
            f->path);
        return;
    }
}

/* ---- the plan ---- */

static enum status write_lists(const struct comparison *c, bool is_complete,
                               struct counted_files *out, struct error *err)
{
    pack_u64(&out->stored, is_complete);
    for (const struct file *f = c->files; f < c->files + c->n; f++) {
        pack(&out->stored, &f->now, sizeof f->now);
        if (f->now.is_left_out)
            left_out_append(&out->left_out, &c->s->data.train, f->path);
    }
    return out->stored.failed || out->left_out.failed ? mem_error(err, WHAT, c->n)
                                                      : ST_OK;
}

static void leave_out_unchanged(struct comparison *c)
{
    for (struct file *f = c->files; f < c->files + c->n; f++)
        f->now.is_left_out = f->is_unchanged;
    log_line(
        LOG_INFO, "hot",
        "hot start: %zu of the %zu training files are learnt and counted, and are not read again",
        c->n_unchanged, c->n);
}

static enum status plan(struct comparison *c, struct ckpt *hot, bool keeps_settings,
                        struct counted_files *out, struct error *err)
{
    struct glance others;
    bool is_complete = true, may_leave_out = false;
    if (hot) TRY(read_list(c, hot, err));
    if (hot) TRY(read_times(c, hot, err));
    TRY(list_files(c, err));
    if (keeps_settings && c->was_complete && c->n_unchanged == c->n_then &&
        !isnan(c->latest))
        TRY(learnt_whole_stays(c->s, hot, &may_leave_out, err));
    TRY(glance_at_others(c, may_leave_out, &others, err));
    if (hot)
        TRY(c->then ? has_listed_files(c, &is_complete, err)
                    : has_learnt_files(c, hot, &is_complete, err));
    /* A row must not come after later ones that are summed up, since lists and gaps depend on the order. */
    if (may_leave_out && others.first > c->folded &&
        others.n_early <= others.n_rows / LATE_ONE_IN)
        leave_out_unchanged(c);
    else if (hot && is_complete)
        TRY(learnt_whole_counts_stay(&c->s->data, &out->starts_at_zero, err));
    if (!is_complete) warn_of_folded_rows(c);
    return write_lists(c, is_complete, out, err);
}

static enum status finish(struct comparison *c, enum status st, const struct error *why,
                          struct counted_files *out, struct error *err)
{
    arena_close(&c->arena);
    if (st == ST_OK) return ST_OK;
    counted_files_close(out);
    return st == ST_NOMEM || st == ST_STOPPED ? error_set(err, st, "%s", why->text)
                                              : ST_OK;
}

enum status counted_files_plan(const struct settings *s, struct ckpt *hot,
                               bool keeps_settings, struct counted_files *out,
                               struct error *err)
{
    struct comparison c = {.s = s, .latest = NAN, .folded = NAN};
    struct error why = {0};
    if (!keeps_list(&s->data)) return ST_OK;
    return finish(&c, plan(&c, hot, keeps_settings, out, &why), &why, out, err);
}

static enum status recall(struct comparison *c, struct ckpt *resumed,
                          struct counted_files *out, struct error *err)
{
    TRY(read_list(c, resumed, err));
    if (!c->n_then) return ST_OK;
    TRY(list_files(c, err));
    for (struct file *f = c->files; f < c->files + c->n; f++)
        f->now.is_left_out = f->is_unchanged && f->then->is_left_out;
    return write_lists(c, c->was_complete, out, err);
}

enum status counted_files_recall(const struct settings *s, struct ckpt *resumed,
                                 struct counted_files *out, struct error *err)
{
    struct comparison c = {.s = s};
    struct error why = {0};
    return finish(&c, recall(&c, resumed, out, &why), &why, out, err);
}
