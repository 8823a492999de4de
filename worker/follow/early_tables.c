/* Lets a followed job publish a changed side table without waiting for a pass that trains with it (early_tables.h).
 * The leader's main thread watches the side tables' files, and decides which stored copy of each table goes into a
 * published version. */
#include "worker/follow/early_tables.h"

#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/text/raw_text.h"
#include "common/store/run_dir.h"
#include "data/prepared/follow/joins/copies.h"
#include "data/prepared/follow/joins/side_watch.h"

/* How many copies are kept of side tables that were published before training had used them. A replay needs these
 * copies to write the same versions again. The limit is a count rather than an age, because a table may change any
 * number of times between two checkpoints. */
enum { KEPT_COPIES = 8 };

struct table_watch {
    char folder[PATH_MAX];
    struct side_watch sides[]; /* [n_joins] */
};

static void folder_in(const char *run_dir, char out[PATH_MAX])
{
    run_dir_path(out, run_dir, RUN_EARLY);
}

static enum status no_memory(struct error *err)
{
    return mem_error(err, "side tables to publish", sizeof(struct early_table));
}

/* ---- the tables of a version ---- */

static struct early_table *find(struct early_tables early, const struct join_cfg *join)
{
    const struct join_id id = ledger_id(join);
    for (size_t i = 0; i < early.n; i++)
        if (!strcmp(early.v[i].id, id.text)) return &early.v[i];
    return NULL;
}

/* Returns the version of a side table that the newest learnt pass had. NULL for an event log, and for a table that
 * comes from a command alone. */
static const struct side_version *learnt_version(const struct follow_run *f, const struct join_cfg *join)
{
    const struct ledger *ledger = join_state_ledger(f->stage->log.joins);
    return ledger_side(ledger, join, ledger_learnt(ledger));
}

static struct copy copy_of(const struct follow_run *f, const struct early_table *table)
{
    struct copy copy = COPY_OF(&table->version);
    copy.lender = f->settings->run_dir;
    return copy;
}

/* Copies the paths into the arena, because a comparison with the served version lists the side tables again, which
 * frees the old paths. */
static void keep_paths(struct list_cfg *files, struct arena *arena)
{
    const char **kept;
    if (!ARENA_ARRAY(arena, kept, files->n + 1)) return;
    for (size_t i = 0; i < files->n; i++) kept[i] = arena_strdup(arena, files->v[i]);
    files->v = kept;
}

static void describe_table(const struct follow_run *f, size_t j, struct arena *arena, struct version_tables *out)
{
    const struct join_cfg *join = &f->settings->data.joins[j];
    const struct early_table *table = find(out->early, join);
    const struct side_version *v = table ? &table->version : learnt_version(f, join);
    if (join->events.given) return;
    const char *name = v ? side_watch_name(v, arena) : join->source.files.v[0];
    out->hash = hash_bytes(name, strlen(name), out->hash);
    out->takes_uploads |= v && side_trial_takes_uploads(join, v->files);
}

enum status early_tables_apply(struct follow_run *f, struct early_tables early, struct arena *arena,
                               struct version_tables *out, struct error *err)
{
    const struct data_cfg *learnt;
    char folder[PATH_MAX];
    folder_in(f->settings->run_dir, folder);
    TRY(join_state_tables(f->stage->log.joins, NULL, &learnt, err));
    *out = (struct version_tables){.early = early, .data = *learnt};
    ARENA_ARRAY(arena, out->data.joins, learnt->n_joins + 1);
    for (size_t j = 0; out->data.joins && j < learnt->n_joins; j++) {
        const struct early_table *table = find(early, &f->settings->data.joins[j]);
        struct join_cfg *join = &out->data.joins[j];
        *join = learnt->joins[j];
        describe_table(f, j, arena, out);
        if (!table) {
            keep_paths(&join->source.files, arena);
            continue;
        }
        join->source.files.n = 0;
        join->source.as_listed = true;
        join->kept = NULL;
        copies_list(folder, copy_of(f, table), arena, &join->source.files);
    }
    return arena_status(arena, "side tables to publish", err);
}

/* Whether `table`, a changed side table that was published before training had used it, should go into the next
 * version too. It should if the newest learnt pass was still joined with the files from before that change:
 * publishing that pass's files would undo the change. If the pass has any other files, because they changed again or
 * after a rollback, those are published instead. */
static bool still_holds(const struct follow_run *f, const struct early_table *table, const struct join_cfg *join)
{
    const struct side_version *learnt = learnt_version(f, join);
    char folder[PATH_MAX];
    folder_in(f->settings->run_dir, folder);
    return learnt && learnt->state == table->replaces && copies_exist(folder, copy_of(f, table));
}

enum status early_tables_current(struct follow_run *f, struct arena *arena, struct version_tables *out,
                                 struct error *err)
{
    const struct data_cfg *data = &f->settings->data;
    const struct journal_record *last = journal_last(f->journal, RECORD_VERSION);
    struct early_tables early = {0};
    ARENA_ARRAY(arena, early.v, data->n_joins + 1);
    if (!early.v) return no_memory(err);
    for (size_t j = 0; last && j < data->n_joins; j++) {
        const struct join_cfg *join = &data->joins[j];
        const struct early_table *table = find(last->version.early, join);
        if (!table || find(early, join) || !still_holds(f, table, join)) continue;
        table = codec_keep(&EARLY_TABLE_CODEC, table, arena);
        if (!table) return no_memory(err);
        early.v[early.n++] = *table;
    }
    return early_tables_apply(f, early, arena, out, err);
}

/* ---- looking for changes ---- */

static enum status open_watch(struct follow_run *f, struct early_tables early, struct error *err)
{
    const struct data_cfg *data = &f->settings->data;
    struct table_watch *w = mem_zeroed(1, sizeof *w + data->n_joins * sizeof *w->sides);
    if (!w) return no_memory(err);
    folder_in(f->settings->run_dir, w->folder);
    for (size_t j = 0; j < data->n_joins; j++) {
        const struct early_table *table = find(early, &data->joins[j]);
        w->sides[j] = (struct side_watch){.settings = f->settings,
                                          .join = j,
                                          .folder = w->folder,
                                          .reported = join_state_refusal(f->stage->log.joins, j),
                                          .seen = table ? table->version.state : 0};
    }
    f->versions.watch = w;
    return ST_OK;
}

/* Returns the description of a side table against which its present files are checked for changes. It combines two
 * sources. `state`, which identifies the files, is from the newest pass, even if that was set aside or rolled back.
 * Those files may be the cause, so they must not be published as a change. The number of rows, by which a truncated
 * table is detected, is the larger of that pass's and the served version's. */
static struct side_version baseline_of(const struct follow_run *f, const struct join_cfg *join,
                                       const struct side_version *served)
{
    const struct side_version *newest = ledger_side(join_state_ledger(f->stage->log.joins), join, UINT64_MAX);
    struct side_version baseline = served->rows >= newest->rows ? *served : *newest;
    baseline.state = newest->state;
    return baseline;
}

static enum status put_table(struct early_tables *early, const struct join_cfg *join,
                             const struct side_version *version, uint64_t replaces, struct arena *arena,
                             struct error *err)
{
    const struct join_id id = ledger_id(join);
    const struct early_table table = {id.text, *version, replaces};
    const struct early_table *kept = codec_keep(&EARLY_TABLE_CODEC, &table, arena);
    if (!kept) return no_memory(err);
    struct early_table *place = find(*early, join);
    *(place ? place : &early->v[early->n++]) = *kept;
    return ST_OK;
}

static enum status look_at(struct follow_run *f, struct side_watch *w, struct arena *arena, struct early_tables *early,
                           bool *changed, struct error *err)
{
    const struct join_cfg *join = &f->settings->data.joins[w->join];
    const struct side_version *learnt = learnt_version(f, join);
    if (!learnt) return ST_OK;
    const struct early_table *table = find(*early, join);
    const struct side_version *served = table ? &table->version : learnt;
    const struct side_version baseline = baseline_of(f, join, served);
    struct side_version *version;
    w->held = served;
    TRY(side_watch_check(w, f->spec->session->schema, &baseline, &version, err));
    if (!version && w->is_idle) side_watch_prepare(w, f->spec->session->schema, served);
    if (!version) return ST_OK;
    w->seen = version->state;
    bool is_new = strcmp(version->hash, served->hash) != 0;
    enum status st = is_new ? put_table(early, join, version, learnt->state, arena, err) : ST_OK;
    *changed |= is_new;
    mem_free(version);
    return st;
}

enum status early_tables_look(struct follow_run *f, bool waits, struct arena *arena, struct version_tables *tables,
                              bool *changed, struct error *err)
{
    struct early_tables early = tables->early;
    bool has_copied = false;
    *changed = false;
    if (!f->versions.watch) TRY(open_watch(f, early, err));
    for (size_t j = 0; j < f->settings->data.n_joins; j++) {
        struct side_watch *w = &f->versions.watch->sides[j];
        uint64_t copies = w->n_copies;
        w->unsettled = w->is_idle = !waits;
        TRY(look_at(f, w, arena, &early, changed, err));
        has_copied |= w->n_copies != copies;
    }
    if (has_copied && !*changed) early_tables_prune(f);
    return early_tables_apply(f, early, arena, tables, err);
}

void early_tables_close(struct follow_run *f)
{
    for (size_t j = 0; f->versions.watch && j < f->settings->data.n_joins; j++)
        side_watch_close(&f->versions.watch->sides[j]);
    mem_free(f->versions.watch);
    f->versions.watch = NULL;
}

/* ---- copies ---- */

enum status early_tables_restore(const struct follow_run *f, struct early_tables early, struct error *err)
{
    const char *replayed_run = f->follow->request->replay;
    char own[PATH_MAX], replayed[PATH_MAX];
    folder_in(f->settings->run_dir, own);
    if (replayed_run) folder_in(replayed_run, replayed);
    for (size_t i = 0; i < early.n; i++)
        TRY(copies_restore(own, copy_of(f, &early.v[i]), replayed_run ? replayed : NULL, err));
    return ST_OK;
}

/* Lists the side tables that a version has published before training had used them. It adds each one's content hash
 * to `tables`, and the names of the folders with its copies to `folders`. Returns false if memory is short. */
static bool add_copies(struct text_set *tables, struct text_set *folders, const struct journal_record *version)
{
    const struct early_tables early = version->version.early;
    for (size_t i = 0; i < early.n; i++)
        if (text_set_add(tables, raw_text_of(early.v[i].version.hash)) == SET_NONE ||
            !copies_add_hashes(COPY_OF(&early.v[i].version), folders))
            return false;
    return true;
}

/* Deletes old copies of the side tables that were published before training had used them. The copies that the last
 * version needs always stay. That version's record is looked up separately, because after the journal has been
 * rotated, it is only in the journal's snapshot. If the journal cannot be read, nothing is deleted until the next
 * call. */
void early_tables_prune(const struct follow_run *f)
{
    const struct journal_record *last = journal_last(f->journal, RECORD_VERSION);
    struct text_set tables = {0}, wanted = {0};
    struct history h;
    char folder[PATH_MAX];
    bool is_known =
        history_read(f->settings->run_dir, &h, NULL) == ST_OK && (!last || add_copies(&tables, &wanted, last));
    for (size_t i = h.n_versions; is_known && i-- > 0 && tables.n < KEPT_COPIES;)
        is_known = add_copies(&tables, &wanted, h.versions[i]);
    folder_in(f->settings->run_dir, folder);
    if (is_known) copies_prune(folder, &wanted);
    text_set_close(&tables);
    text_set_close(&wanted);
    history_close(&h);
}
