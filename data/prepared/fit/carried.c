/* A checkpoint's array of counter states begins with a mark of its format, so that it exists even if there are no
 * states. */
#include "data/prepared/fit/carried.h"

#include <assert.h>
#include <inttypes.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/arena_cleanup.h"
#include "common/base/hash.h"
#include "common/config/column_name.h"
#include "common/config/config.h"
#include "common/store/sha256_stream.h"
#include "data/counters/stored/rewrite.h"
#include "data/upgrade/fit_states.h"

#define COUNTED_ARRAY "counters_files"

static const uint64_t STATES_MARK = 0x3374736170; /* "past3", in ASCII */

/* ---- the past ---- */

double carried_latest(const struct data_cfg *data, struct text snapshots)
{
    double latest = NAN;
    for (size_t i = 0; i < data->n_counters; i++) {
        const struct counter_snapshots found = counter_past_find(snapshots, &data->counters[i]);
        if (found.n) latest = fmax(latest, found.v[found.n - 1].times.latest);
    }
    return latest;
}

static bool skips_rows_until(const struct carried *c, double until)
{
    return !isnan(until) && !(c->is_followed && isinf(until));
}

/* Returns the fingerprint of an erased id, whose hash is `part`, in the column `quoted`. It first removes any
 * backquotes from the column's name, because a counter's expression may have them, but an erasure does not. */
static uint64_t unquoted_fingerprint(const char *quoted, uint64_t part)
{
    char name[4096];
    size_t n = 0;
    for (const char *c = quoted + 1; c[0] && c[1] && n + 1 < sizeof name; c++) {
        if (*c == '`') c++;
        name[n++] = *c;
    }
    name[n] = '\0';
    return erased_id_fingerprint(spells_column(quoted, name) ? name : quoted, part);
}

static bool is_skipped(const void *carried, const char *column, uint64_t part, double time)
{
    const struct carried *c = carried;
    double until = erased_until(&c->erased, erased_id_fingerprint(column, part));
    if (isnan(until) && *column == '`') until = erased_until(&c->erased, unquoted_fingerprint(column, part));
    return skips_rows_until(c, until) && !(time > until);
}

static void renew_past(struct carried *c)
{
    const struct text snapshots = c->before.snapshots;
    const struct erased_ids *e = &c->erased;
    struct counter_past *p = &c->past;
    *p = (struct counter_past){.snapshots = snapshots,
                               .skips = e->n ? is_skipped : NULL,
                               .arg = c,
                               .until = -(double)INFINITY,
                               .columns = counter_past_columns(snapshots),
                               .files = &c->files};
    if (!counters_read_earlier_rows(c->data)) return;
    p->until = fmax(p->until, carried_latest(c->data, snapshots));
    if (snapshots.n) p->hash = hash_bytes(snapshots.s, snapshots.n, 0) | 1;
    for (size_t i = 0; i < e->n; i++) {
        if (!skips_rows_until(c, e->until[i])) continue;
        p->until = fmax(p->until, e->until[i]);
        p->hash = hash_bytes(&e->until[i], sizeof *e->until, p->hash ^ e->fingerprints[i]) | 1;
    }
}

static void close_files(void *carried)
{
    struct carried *c = carried;
    state_files_close(&c->files);
    sha256_stream_destroy(c->written);
    counter_keeper_clear(&c->keeper);
}

enum status carried_create(struct data_cfg *data, struct arena *arena, struct carried **out, struct error *err)
{
    struct carried *c = arena_take_with_cleanup(arena, sizeof *c, close_files);
    if (!c) return mem_error(err, "the states of counters", sizeof *c);
    *c = (struct carried){.data = data, .arena = arena};
    renew_past(c);
    data->counter_past = &c->past;
    *out = c;
    return ST_OK;
}

enum status carried_set_states(struct carried *c, struct carried_states *states, struct text snapshots,
                               struct error *err)
{
    char *bytes;
    size_t n = sizeof STATES_MARK + snapshots.n;
    ARENA_WITH(mem_array, c->arena, bytes, n);
    if (!bytes) return mem_error(err, "the states of counters", n);
    memcpy(bytes, &STATES_MARK, sizeof STATES_MARK);
    if (snapshots.n) memcpy(bytes + sizeof STATES_MARK, snapshots.s, snapshots.n);
    *states = (struct carried_states){{bytes, n}, {bytes + sizeof STATES_MARK, snapshots.n}};
    if (states == &c->before) renew_past(c);
    return ST_OK;
}

enum status carried_set_erased(struct carried *c, struct erased_ids erased, struct error *err)
{
    uint64_t *fingerprints, *rows;
    double *until;
    if (!erased.n) return ST_OK;
    ARENA_WITH(mem_array, c->arena, fingerprints, erased.n);
    ARENA_WITH(mem_array, c->arena, until, erased.n);
    ARENA_WITH(mem_array, c->arena, rows, erased.n_rows + 1);
    if (!fingerprints || !until || !rows) return mem_error(err, "erased ids", erased.n);
    if (erased.n_rows) memcpy(rows, erased.rows, erased.n_rows * sizeof *rows);
    for (size_t i = 0; i < erased.n; i++) {
        fingerprints[i] = erased.fingerprints[i];
        until[i] = erased.until ? erased.until[i] : (double)INFINITY;
    }
    c->erased = (struct erased_ids){fingerprints, erased.n, until, rows, erased.n_rows};
    renew_past(c);
    return ST_OK;
}

const struct erased_ids *carried_erased(const struct data_cfg *data)
{
    const struct counter_past *past = data->counter_past;
    if (!past || past->skips != is_skipped) return NULL;
    return &((const struct carried *)past->arg)->erased;
}

enum status carried_set_counted(struct carried *c, struct text list, bool starts_at_zero, struct error *err)
{
    if (!list.n) return ST_OK;
    char *bytes = arena_take(c->arena, list.n, 1);
    if (!bytes) return mem_error(err, "the list of counted files", list.n);
    c->counted = (struct text){memcpy(bytes, list.s, list.n), list.n};
    if (!starts_at_zero) return ST_OK;
    c->is_recounted = true;
    c->before = (struct carried_states){0};
    carried_trim_files(c);
    renew_past(c);
    return ST_OK;
}

void carried_follow(struct carried *c)
{
    c->is_followed = true;
    renew_past(c);
}

enum status carried_stand_in(struct carried *c, struct list_cfg newer_files, bool are_files_gone, struct error *err)
{
    const struct source_cfg *train = &c->data->train;
    struct source_cfg *newer = arena_take(c->arena, 1, sizeof *newer);
    if (!newer) return mem_error(err, "the states of counters", sizeof *newer);
    *newer = *train;
    newer->files = newer_files;
    /* The saved counter states may be used in place of reading the training data again, but not if that data comes
     * from data.command, which may give other rows each time. */
    if (c->after.snapshots.n && !source_is_command(train))
        c->past.stand_in = (struct counter_stand_in){c->after.snapshots, true, newer_files.n ? newer : NULL,
                                                     .are_files_gone = are_files_gone};
    return ST_OK;
}

bool carried_is_computed(const struct raw_columns *columns, const struct counter_cfg *cfg)
{
    for (size_t i = 0; i < columns->n; i++)
        if (!strcmp(columns->names[i], cfg->name)) return columns->owner[i] == COLUMN_OF_COUNTER;
    return false;
}

/* ---- files ---- */

enum status carried_open_writer(const struct carried *c, struct state_writer *out, struct error *err)
{
    return state_writer_open(state_files_temporary_folder(c->data), false, out, err);
}

static bool needs_file(const struct carried *c, const struct state_file *f)
{
    return counter_past_uses_file(c->before.snapshots, f->id) || counter_past_uses_file(c->after.snapshots, f->id);
}

void carried_trim_files(struct carried *c)
{
    for (size_t i = c->files.n; i--;)
        if (!needs_file(c, &c->files.v[i])) state_files_remove(&c->files, i);
}

uint64_t carried_bytes(const struct carried *c)
{
    uint64_t bytes = c->before.stored.n + c->after.stored.n;
    for (size_t i = 0; i < c->files.n; i++)
        if (needs_file(c, &c->files.v[i])) bytes += c->files.v[i].bytes;
    return bytes;
}

/* ---- checkpoints ---- */

static enum status open_files(struct carried *c, struct ckpt *ckpt, struct error *err)
{
    for (size_t i = 0; i < ckpt_n_files(ckpt); i++) {
        const struct ckpt_file_info *info = ckpt_file(ckpt, i);
        struct state_file file = {.bytes = info->bytes, .fd = -1};
        if (ckpt_attachment_of(info->name, &file.id) != ATTACHED_COUNTERS) continue;
        memcpy(file.sha256, info->sha256, sizeof file.sha256);
        snprintf(file.path, sizeof file.path, "%s/%s", ckpt_path(ckpt), info->name);
        TRY(state_files_add(&c->files, &file, err));
    }
    return ST_OK;
}

struct text carried_marked_array(struct ckpt *ckpt, const char *name, uint64_t mark)
{
    const struct named_array *a = ckpt_find_state(ckpt, name);
    if (!a || a->type != DTYPE_U8 || a->rows < sizeof mark || memcmp(a->data, &mark, sizeof mark) != 0)
        return (struct text){0};
    return (struct text){(const char *)a->data + sizeof mark, a->rows - sizeof mark};
}

static enum status read_states(struct carried *c, struct ckpt *ckpt, const char *name, struct carried_states *out,
                               struct error *err)
{
    if (!ckpt_find_state(ckpt, name)) return ST_OK;
    const struct text snapshots = carried_marked_array(ckpt, name, STATES_MARK);
    if (snapshots.s && counter_past_is_valid(snapshots)) return carried_set_states(c, out, snapshots, err);
    enum status st = upgrade_carried_states(c, ckpt, out, err);
    if (st != ST_DATA) return st;
    return error_set(err, ST_NOINPUT, "%s: the array '%s' is damaged", ckpt_path(ckpt), name);
}

struct text carried_stored_counted(struct ckpt *ckpt)
{
    const struct named_array *a = ckpt_find_state(ckpt, COUNTED_ARRAY);
    return a && a->type == DTYPE_U8 ? (struct text){a->data, a->rows} : (struct text){0};
}

enum status carried_read(struct carried *c, struct ckpt *ckpt, struct error *err)
{
    TRY(ckpt_read_state(ckpt, err));
    TRY(open_files(c, ckpt, err));
    TRY(read_states(c, ckpt, CARRIED_BEFORE_ARRAY, &c->before, err));
    TRY(read_states(c, ckpt, CARRIED_AFTER_ARRAY, &c->after, err));
    TRY(carried_set_counted(c, carried_stored_counted(ckpt), false, err));
    return carried_set_erased(c, ckpt_erased_ids(ckpt), err);
}

static struct named_array array_of(const char *name, struct text bytes)
{
    return (struct named_array){name, DTYPE_U8, bytes.n, 0, 0, (char *)bytes.s};
}

size_t carried_arrays(const struct carried *c, struct named_array out[CARRIED_ARRAYS])
{
    size_t n = 0;
    if (c->before.stored.n) out[n++] = array_of(CARRIED_BEFORE_ARRAY, c->before.stored);
    if (c->after.stored.n) out[n++] = array_of(CARRIED_AFTER_ARRAY, c->after.stored);
    if (c->counted.n) out[n++] = array_of(COUNTED_ARRAY, c->counted);
    return n + ckpt_erased_arrays(c->erased, out + n);
}

enum status carried_attachments(struct carried *c, struct arena *arena, const struct ckpt_attachment **out, size_t *n,
                                struct error *err)
{
    struct ckpt_attachment *v = arena_take(arena, c->files.n + 1, sizeof *v);
    if (!v) return mem_error(err, "the states of counters", c->files.n * sizeof *v);
    *out = v;
    *n = 0;
    for (size_t i = 0; i < c->files.n; i++) {
        struct state_file *f = &c->files.v[i];
        if (!needs_file(c, f)) continue;
        if (!*f->sha256) TRY(open_file_sha256(f->fd, "the states of counters", f->sha256, err));
        v[*n] = (struct ckpt_attachment){.id = f->id, .bytes = f->bytes, .fd = f->fd};
        memcpy(v[(*n)++].sha256, f->sha256, SHA256_HEX);
    }
    return ST_OK;
}
