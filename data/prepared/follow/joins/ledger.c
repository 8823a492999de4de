/* Tracks which versions of side tables and which event files a followed job uses, by applying the changes in its
 * journal. The run directory has copies of these files. A copy that goes out of use is *retired*: it is kept until
 * no resume from a checkpoint can need it.
 *
 * All memory of a ledger is in one arena. To free unused memory, the end of each pass moves the ledger to a new
 * arena. */
#include "data/prepared/follow/joins/ledger.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/prepared/follow/joins/copies.h"
#include "data/prepared/identity/log_file.h"
#include "data/raw/io/source_guard.h"
#include "data/raw/io/source_hash.h"
#include "data/raw/join/stretches.h"
#include "data/upgrade/follow_events.h"

#define LIST_OF(type)                                                                                                  \
    struct {                                                                                                           \
        struct type *v;                                                                                                \
        size_t n;                                                                                                      \
    }

struct table_entry {
    const char *id;
    struct side_version version;
    uint64_t since; /* the first pass that had this version of the side table */
};

struct log_entry {
    const char *id;
    struct stored_log {
        struct ledger_log log;
        struct format_1_files read;
    } stored;
};

/* A copy of a joined file that has gone out of use, and the last pass that may have used it. */
struct retired_copy {
    const char *hash;
    uint64_t pass;
};

struct ledger {
    uint64_t pass, learnt;
    LIST_OF(table_entry) tables; /* the versions of side tables, oldest first */
    LIST_OF(table_entry) sides;  /* `tables` as older checkpoints stored it; converted on loading */
    LIST_OF(log_entry) events;
    LIST_OF(retired_copy) retired;
    struct delivery_files delivery;
    struct arena arena;
};

// clang-format off
static const struct codec TABLE_CODEC = CODEC(struct table_entry,
    FIELD(struct table_entry, id, REQUIRED),
    FIELD_OBJECT(struct table_entry, version, SIDE_VERSION_CODEC, REQUIRED),
    FIELD(struct table_entry, since, REQUIRED));
static const struct codec SIDE_CODEC = CODEC(struct table_entry,
    FIELD(struct table_entry, id, REQUIRED),
    FIELD_OBJECT(struct table_entry, version, SIDE_VERSION_CODEC, REQUIRED));
static const struct codec STORED_LOG_CODEC = CODEC(struct stored_log,
    FIELD(struct ledger_log, from, REQUIRED),
    FIELD(struct ledger_log, until, REQUIRED),
    FIELD_LIST(struct ledger_log, unknown, TIME_SPAN_CODEC, OPTIONAL),
    FIELD_LIST(struct ledger_log, batches, EVENT_BATCH_CODEC, REQUIRED),
    FIELD_MAP(struct stored_log, read, FORMAT_1_FILE_CODEC, OPTIONAL));
static const struct codec LOG_CODEC = CODEC(struct log_entry,
    FIELD(struct log_entry, id, REQUIRED),
    FIELD_OBJECT(struct log_entry, stored, STORED_LOG_CODEC, REQUIRED));
static const struct codec RETIRED_CODEC = CODEC(struct retired_copy,
    FIELD(struct retired_copy, hash, REQUIRED),
    FIELD(struct retired_copy, pass, REQUIRED));
static const struct codec LEDGER_CODEC = CODEC(struct ledger,
    FIELD(struct ledger, pass, REQUIRED),
    FIELD(struct ledger, learnt, OPTIONAL),
    FIELD_LIST(struct ledger, tables, TABLE_CODEC, OPTIONAL),
    FIELD_MAP(struct ledger, sides, SIDE_CODEC, OPTIONAL),
    FIELD_MAP(struct ledger, events, LOG_CODEC, OPTIONAL),
    FIELD_MAP(struct ledger, retired, RETIRED_CODEC, OPTIONAL),
    FIELD_LIST(struct ledger, delivery, DELIVERY_FILE_CODEC, OPTIONAL));
// clang-format on
_Static_assert(offsetof(struct stored_log, log) == 0, "their fields share a table");

static enum status status_of(const struct ledger *l, struct error *err)
{
    return arena_status(&l->arena, "the state of the joins", err);
}

/* Makes room for `more` elements in one of the ledger's lists, by copying it to a larger array in the arena. False
 * when memory is short, which the arena remembers. */
#define MAKE_ROOM(l, list, more) make_room(l, &(list).v, (list).n, more, sizeof *(list).v)
static bool make_room(struct ledger *l, void *array, size_t n, size_t more, size_t size)
{
    void *old, *larger = arena_take(&l->arena, n + more + 1, size);
    if (!larger) return false;
    memcpy(&old, array, sizeof old);
    if (n) memcpy(larger, old, n * size);
    memcpy(array, &larger, sizeof larger);
    return true;
}

/* ---- looking up ---- */

uint64_t ledger_pass(const struct ledger *l)
{
    return l->pass;
}

uint64_t ledger_learnt(const struct ledger *l)
{
    return l->learnt;
}

struct delivery_files ledger_delivery(const struct ledger *l)
{
    return l->delivery;
}

struct join_id ledger_id(const struct join_cfg *join)
{
    const struct events_cfg *e = &join->events;
    const struct list_cfg *files = &join->source.files;
    struct source_hash h = {0};
    struct join_id id;
    for (size_t i = 0; i < files->n; i++) source_hash_text(&h, files->v[i]);
    source_hash_text(&h, join->key.text);
    source_hash_text(&h, join->source.where.text ? join->source.where.text : "");
    if (join->as_of.text) source_hash_text(&h, join->as_of.text);
    if (e->given) {
        source_hash_add(&h, (const double[]){e->wait, e->early}, 2 * sizeof(double));
        source_hash_text(&h, e->time.text);
        for (size_t i = 0; i < e->match.n; i++) source_hash_text(&h, e->match.v[i]);
    }
    snprintf(id.text, sizeof id.text, "%016" PRIx64, h.a);
    return id;
}

bool ledger_is_same_file(const struct file_entry *a, const struct file_entry *b)
{
    return a->id && b->id ? a->id == b->id : !strcmp(a->path, b->path);
}

/* Finds the version of the side table `id` that this pass was joined with, or NULL. For a pass from before the table
 * was configured, it is the oldest version. */
static struct table_entry *find_table(const struct ledger *l, const char *id, uint64_t pass)
{
    struct table_entry *found = NULL;
    for (size_t i = 0; i < l->tables.n; i++)
        if (!strcmp(l->tables.v[i].id, id) && (!found || l->tables.v[i].since <= pass)) found = &l->tables.v[i];
    return found;
}

static struct ledger_log *find_log(const struct ledger *l, const char *id)
{
    for (size_t i = 0; i < l->events.n; i++)
        if (!strcmp(l->events.v[i].id, id)) return &l->events.v[i].stored.log;
    return NULL;
}

const struct side_version *ledger_side(const struct ledger *l, const struct join_cfg *join, uint64_t pass)
{
    const struct table_entry *t = find_table(l, ledger_id(join).text, pass);
    return t ? &t->version : NULL;
}

const struct ledger_log *ledger_events(const struct ledger *l, const struct join_cfg *join)
{
    return find_log(l, ledger_id(join).text);
}

/* ---- opening and saving ---- */

/* Replaces `to` by a deep copy of `from` in a new arena. If both are the same ledger, this frees the memory that it
 * no longer uses. */
static enum status refill(struct ledger *to, const struct ledger *from, struct error *err)
{
    struct arena arena = {0};
    const struct ledger *kept = codec_keep(&LEDGER_CODEC, from, &arena);
    if (!kept) {
        arena_close(&arena);
        return mem_error(err, "the state of the joins", sizeof *to);
    }
    arena_close(&to->arena);
    *to = *kept;
    to->arena = arena;
    return ST_OK;
}

enum status ledger_copy(const struct ledger *l, struct ledger **out, struct error *err)
{
    *out = mem_zeroed(1, sizeof **out);
    return *out ? refill(*out, l, err) : mem_error(err, "the state of the joins", sizeof *l);
}

enum status ledger_open(struct text saved, struct ledger **out, struct error *err)
{
    struct ledger *parsed;
    *out = NULL;
    if (!saved.n) return ledger_copy(&(struct ledger){0}, out, err);
    TRY(codec_parse(&LEDGER_CODEC, saved, &parsed, err));
    enum status st = ledger_copy(parsed, out, err);
    mem_free(parsed);
    TRY(st);
    struct ledger *l = *out;
    if (l->sides.n) {
        l->tables.v = l->sides.v;
        l->tables.n = l->sides.n;
        l->sides.n = 0;
    }
    for (size_t i = 0; i < l->events.n; i++)
        upgrade_event_log(&l->arena, &l->events.v[i].stored.read, &l->events.v[i].stored.log);
    return status_of(l, err);
}

enum status ledger_save(const struct ledger *l, struct buffer *out, struct error *err)
{
    return codec_print(&LEDGER_CODEC, l, out, err);
}

void ledger_close(struct ledger *l)
{
    if (l) arena_close(&l->arena);
    mem_free(l);
}

/* ---- changes, whose memory is the ledger's ---- */

/* Records that no pass after the next one uses the run directory's copy of a side table or event file, which `hash`
 * names. The copy can be deleted once all checkpoints include that pass. */
static void retire(struct ledger *l, const char *hash)
{
    size_t i = 0;
    while (i < l->retired.n && strcmp(l->retired.v[i].hash, hash) != 0) i++;
    if (i == l->retired.n && !MAKE_ROOM(l, l->retired, 1)) return;
    l->retired.v[i] = (struct retired_copy){hash, l->pass + 1};
    l->retired.n += i == l->retired.n;
}

/* Adds a version of a side table, which is used from the pass that is being made on. One with the same contents as
 * the newest only updates that. */
static void change_side(struct ledger *l, const struct side_change *c)
{
    struct table_entry *newest = find_table(l, c->id, UINT64_MAX);
    if (newest && !strcmp(newest->version.hash, c->version.hash))
        newest->version = c->version;
    else if (MAKE_ROOM(l, l->tables, 1))
        l->tables.v[l->tables.n++] = (struct table_entry){c->id, c->version, l->pass + 1};
}

static uint64_t unused_events(const struct event_batch *b)
{
    return b->n > b->used ? b->n - b->used : 0;
}

/* Adds the event file `b` to `all`, in which the caller has made room. If the file has an entry already, because it
 * has grown or is read again, that entry is replaced. If the file is not loaded into memory, its events can never be
 * joined to a row, so the number of those not joined yet is added to *expired. */
static void add_batch(struct ledger *l, struct event_batches *all, struct event_batch b, uint64_t *expired)
{
    size_t i = 0;
    while (i < all->n && !ledger_is_same_file(&all->v[i].file, &b.file)) i++;
    if (i < all->n && all->v[i].hash) {
        b.used = all->v[i].used;
        retire(l, all->v[i].hash);
    }
    if (!b.hash) *expired += unused_events(&b);
    upgrade_event_batch(&l->arena, &b);
    all->v[i] = b;
    all->n += i == all->n;
}

/* Applies a change of an event log: adds its new files, and unloads the files whose events all lie outside the time
 * span c->keep. The number of unloaded events that were never joined to a row is added to *expired. */
static void change_events(struct ledger *l, const struct events_change *c, uint64_t *expired)
{
    if (!find_log(l, c->id) && MAKE_ROOM(l, l->events, 1)) l->events.v[l->events.n++] = (struct log_entry){.id = c->id};
    struct ledger_log *log = find_log(l, c->id);
    if (!log || !MAKE_ROOM(l, log->batches, c->batches.n)) return;
    for (size_t i = 0; i < c->batches.n; i++) add_batch(l, &log->batches, c->batches.v[i], expired);
    *log = (struct ledger_log){c->from, c->until, c->unknown, log->batches};
    bool says_what_to_keep = c->keep.first < c->keep.last;
    const struct time_span keep = says_what_to_keep ? c->keep : (struct time_span){c->from, INFINITY};
    for (struct event_batch *b = log->batches.v; b < log->batches.v + log->batches.n; b++) {
        if (!b->hash || stretches_overlap(b->stretches, keep)) continue;
        retire(l, b->hash);
        *expired += unused_events(b);
        b->hash = NULL;
        b->files.n = 0;
    }
}

/* Adds the numbers of events that a delivery's rows were joined with to the counts of the event files in memory. */
static void add_uses(struct ledger_log *log, const struct log_use *use)
{
    for (size_t i = 0; log && i < log->batches.n; i++) {
        struct event_batch *b = &log->batches.v[i];
        if (b->hash)
            for (size_t k = 0; k < use->batches.n; k++)
                if (!strcmp(b->hash, use->batches.v[k].hash)) b->used += use->batches.v[k].events;
    }
}

enum status ledger_change(struct ledger *l, const struct join_change *change, uint64_t *expired, struct error *err)
{
    const struct join_change *c = codec_keep(&JOIN_CHANGE_CODEC, change, &l->arena);
    if (!c) return status_of(l, err);
    switch (c->kind) {
    case JOIN_SIDE:
        change_side(l, &c->side);
        break;
    case JOIN_EVENTS:
        change_events(l, &c->events, expired);
        break;
    case JOIN_BEGIN:
        l->delivery = c->begin.files;
        break;
    case JOIN_END:
        l->delivery = (struct delivery_files){0};
        for (size_t i = 0; i < c->end.used.n; i++) add_uses(find_log(l, c->end.used.v[i].id), &c->end.used.v[i]);
    }
    return status_of(l, err);
}

enum status ledger_end_pass(struct ledger *l, uint64_t pass, struct error *err)
{
    l->pass = pass;
    return refill(l, l, err);
}

enum status ledger_apply(struct ledger *l, const struct pass_record *record, struct error *err)
{
    uint64_t expired = 0;
    if (record->number <= l->pass) return ST_OK;
    for (size_t i = 0; i < record->joins.n; i++) TRY(ledger_change(l, &record->joins.v[i], &expired, err));
    return ledger_end_pass(l, record->number, err);
}

enum status ledger_learn(struct ledger *l, uint64_t pass, struct error *err)
{
    if (pass > l->learnt) l->learnt = pass;
    for (size_t i = l->tables.n; i-- > 0;) {
        struct table_entry *t = &l->tables.v[i];
        /* A side table's versions are listed oldest first. Those before the one that the newest trained pass used
         * are no longer needed, and are removed. */
        const struct table_entry *learnt = find_table(l, t->id, l->learnt);
        assert(learnt);
        if (t >= learnt) continue;
        for (size_t k = 0; k < copies_n_folders(COPY_OF(&t->version)); k++)
            retire(l, copies_folder(COPY_OF(&t->version), k).hash);
        memmove(t, t + 1, (--l->tables.n - i) * sizeof *t);
    }
    return status_of(l, err);
}

/* ---- copies ---- */

static void set_source(struct join_cfg *join, struct list_cfg files)
{
    join->source.files = files;
    join->source.as_listed = true;
    join->kept = NULL;
}

/* Appends the copied files of a side table or event log to `files`, and makes these the source of the join. Does
 * nothing if the run directory lacks the copy. */
static void name_copy(struct join_cfg *join, const char *run_dir, struct copy copy, struct list_cfg *files,
                      struct arena *arena)
{
    if (!copies_exist(run_dir, copy)) return;
    copies_list(run_dir, copy, arena, files);
    set_source(join, *files);
}

/* Whether an event file has events for a pass's rows. A delivery that began in an earlier pass has no change in the
 * record, so the rows' own times count too. The margin of a timeout keeps the last rows clear of the files' end. */
static bool labels_pass(const struct event_batch *b, const struct join_cfg *join, const struct pass_record *pass)
{
    const struct events_cfg *e = &join->events;
    const struct join_id id = ledger_id(join);
    for (size_t i = 0; i < pass->joins.n; i++) {
        const struct join_change *c = &pass->joins.v[i];
        if (c->kind != JOIN_EVENTS || strcmp(c->events.id, id.text) != 0) continue;
        if (stretches_overlap(b->stretches, (struct time_span){c->events.from, c->events.until + e->timeout}))
            return true;
    }
    const struct time_span window = {pass->earliest - e->early - e->timeout, pass->latest + e->wait + e->timeout};
    return stretches_overlap(b->stretches, window);
}

/* Does as name_copy(), with the original of an event file. Does nothing if that has changed or is gone. */
static void name_original(struct join_cfg *join, const struct file_entry *file, struct list_cfg *files,
                          struct arena *arena)
{
    char pattern[2 * PATH_MAX];
    const struct log_file f = log_file_of_entry(file);
    if (log_file_check(&f, NULL) != ST_OK) return;
    const char **v = arena_take(arena, files->n + 1, sizeof *v);
    if (!v) return;
    if (files->n) memcpy(v, files->v, files->n * sizeof *v);
    log_file_pattern(f.path, pattern);
    v[files->n++] = arena_strdup(arena, pattern);
    files->v = v;
    set_source(join, *files);
}

enum status ledger_data(const struct ledger *l, const struct settings *settings, uint64_t pass,
                        const struct pass_record *labelled, struct arena *arena, struct data_cfg *out,
                        struct error *err)
{
    *out = settings->data;
    ARENA_ARRAY(arena, out->joins, out->n_joins + 1);
    for (size_t j = 0; out->joins && j < out->n_joins; j++) {
        struct join_cfg *join = &out->joins[j];
        struct list_cfg files = {.at = settings->data.joins[j].source.files.at};
        *join = settings->data.joins[j];
        const struct side_version *version = ledger_side(l, join, pass);
        const struct ledger_log *log = labelled ? ledger_events(l, join) : NULL;
        if (version) name_copy(join, settings->run_dir, COPY_OF(version), &files, arena);
        for (size_t i = 0; log && i < log->batches.n; i++) {
            const struct event_batch *b = &log->batches.v[i];
            if (b->hash)
                name_copy(join, settings->run_dir, COPY_OF_EVENTS(b), &files, arena);
            else if (labels_pass(b, join, labelled))
                name_original(join, &b->file, &files, arena);
        }
    }
    return arena_status(arena, "side tables", err);
}

enum status ledger_check_record(const char *run_dir, const struct pass_record *record, struct error *err)
{
    for (size_t i = 0; i < record->joins.n; i++) {
        const struct join_change *c = &record->joins.v[i];
        if (c->kind == JOIN_SIDE) TRY(copies_check(run_dir, COPY_OF(&c->side.version), err));
        if (c->kind == JOIN_EVENTS)
            for (size_t k = 0; k < c->events.batches.n; k++)
                TRY(copies_check(run_dir, COPY_OF_EVENTS(&c->events.batches.v[k]), err));
    }
    return ST_OK;
}

static bool is_configured(const struct data_cfg *data, const char *id)
{
    for (size_t j = 0; j < data->n_joins; j++)
        if (!strcmp(ledger_id(&data->joins[j]).text, id)) return true;
    return false;
}

/* Forgets the event files that have been deleted and are no longer loaded in memory. The last file that ends before
 * log->from is remembered even so, as proof that the event log had begun by then. Nothing is forgotten if all files
 * are gone, since their folder may just be unavailable for a while. */
static void forget_deleted(struct ledger_log *log)
{
    struct event_batches *all = &log->batches;
    double latest = LEDGER_NEVER;
    bool is_there = false;
    size_t n = 0;
    for (size_t i = all->n; i-- > 0;) {
        is_there = is_there || source_exists(all->v[i].file.path);
        if (all->v[i].last < log->from) latest = fmax(latest, all->v[i].last);
    }
    if (!is_there) return;
    for (size_t i = 0; i < all->n; i++)
        if (all->v[i].hash || all->v[i].last >= latest || source_exists(all->v[i].file.path)) all->v[n++] = all->v[i];
    all->n = n;
}

void ledger_forget(struct ledger *l, const struct data_cfg *data, uint64_t covered)
{
    size_t n_retired = 0, n_tables = 0, n_logs = 0;
    for (size_t i = 0; i < l->retired.n; i++)
        if (l->retired.v[i].pass > covered) l->retired.v[n_retired++] = l->retired.v[i];
    for (size_t i = 0; i < l->tables.n; i++)
        if (is_configured(data, l->tables.v[i].id)) l->tables.v[n_tables++] = l->tables.v[i];
    for (size_t i = 0; i < l->events.n; i++) {
        if (!is_configured(data, l->events.v[i].id)) continue;
        forget_deleted(&l->events.v[i].stored.log);
        l->events.v[n_logs++] = l->events.v[i];
    }
    l->retired.n = n_retired;
    l->tables.n = n_tables;
    l->events.n = n_logs;
}

static bool add_hash(struct text_set *set, const char *hash)
{
    return !hash || text_set_add(set, raw_text_of(hash)) != SET_NONE;
}

bool ledger_copies(const struct ledger *l, struct text_set *out)
{
    bool ok = true;
    for (size_t i = 0; i < l->retired.n; i++) ok &= add_hash(out, l->retired.v[i].hash);
    for (size_t i = 0; i < l->tables.n; i++) ok &= copies_add_hashes(COPY_OF(&l->tables.v[i].version), out);
    for (size_t i = 0; i < l->events.n; i++) {
        const struct event_batches *all = &l->events.v[i].stored.log.batches;
        for (size_t k = 0; k < all->n; k++) ok &= add_hash(out, all->v[k].hash);
    }
    return ok;
}
