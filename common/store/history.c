/* Builds a followed job's history by reading its whole journal. Every pass is held in memory; follow.journal_size
 * bounds how many there are. */
#include "common/store/history.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/os/presence.h"
#include "common/store/ckpt/ckpt_erasure.h"
#include "common/store/run_dir.h"

#define POSITION_PREFIX "journal "

static enum status no_memory(struct error *err)
{
    return mem_error(err, "the journal's records", sizeof(struct pass_event));
}

struct pass_event *history_find(const struct history *h, uint64_t pass)
{
    for (size_t i = h->n_events; i > 0; i--)
        if (h->events[i - 1].pass == pass) return &h->events[i - 1];
    return NULL;
}

const struct pass_event *history_newest_learnt(const struct history *h)
{
    const struct pass_event *newest = NULL;
    for (const struct pass_event *e = h->events; e < h->events + h->n_events; e++)
        if (pass_event_trains(e) && (!newest || e->pass > newest->pass)) newest = e;
    return newest;
}

const struct journal_record *history_next_erasure(const struct history *h, uint64_t n)
{
    for (size_t i = 0; i < h->n_erasures; i++)
        if (h->erasures[i]->n > n) return h->erasures[i];
    return NULL;
}

const char *history_config(const struct history *h)
{
    for (size_t i = h->n_events; i > 0; i--)
        if (h->events[i - 1].configures) return h->events[i - 1].record->pass.config;
    return NULL;
}

const char *history_undone_config(const struct history *h)
{
    for (size_t i = h->n_events; i > 0; i--) {
        const struct pass_event *e = &h->events[i - 1];
        if (e->record->pass.config) return e->configures ? NULL : e->record->pass.config;
    }
    return NULL;
}

static enum status add_copy(struct history *h, const struct journal_record *record, struct error *err)
{
    const struct journal_record *kept = codec_keep(&RECORD_CODEC, record, &h->records);
    if (!kept || !ARRAY_RESERVE(h->copies, h->max_copies, h->n_copies + 1)) return no_memory(err);
    h->copies[h->n_copies++] = kept;
    return ST_OK;
}

static enum status add_erasure(struct history *h, const struct journal_record *record, struct error *err)
{
    const struct journal_record *kept = codec_keep(&RECORD_CODEC, record, &h->records);
    if (!kept || !ARRAY_RESERVE(h->erasures, h->max_erasures, h->n_erasures + 1)) return no_memory(err);
    h->erasures[h->n_erasures++] = kept;
    return ST_OK;
}

static enum status add_event(struct history *h, const struct journal_record *record, struct error *err)
{
    const struct pass_record *p = &record->pass;
    if (!p->number || !p->lanes || p->lanes & (p->lanes - 1))
        return error_set(err, ST_NOINPUT, "journal record %" PRIu64 " has no valid pass or lanes", record->n);
    const struct journal_record *kept = codec_keep(&RECORD_CODEC, record, &h->records);
    struct pass_event *e = kept ? ARRAY_PUSH(h->events, h->n_events, h->max_events) : NULL;
    if (!e) return no_memory(err);
    *e = (struct pass_event){.record = kept,
                             .n = record->n,
                             .pass = p->number,
                             .lanes = p->lanes,
                             .accepted = record->kind == RECORD_ACCEPT,
                             .aside = p->aside != NULL,
                             .configures = p->config != NULL,
                             .first_version = h->n_versions};
    return ST_OK;
}

enum status history_roll_back(struct history *h, uint64_t n, const struct rollback_record *drops, struct error *err)
{
    struct rollback *r = ARRAY_PUSH(h->rollbacks, h->n_rollbacks, h->max_rollbacks);
    if (!r) return no_memory(err);
    *r = (struct rollback){n, UINT64_MAX};
    for (struct pass_event *e = h->events; e < h->events + h->n_events; e++) {
        if (e->pass < drops->first || e->pass > drops->last) continue;
        bool undone = pass_event_trains(e) || (drops->undoes_config && e->configures);
        if (undone && e->n < r->before) r->before = e->n;
        e->dropped = true;
        e->configures &= !drops->undoes_config;
    }
    return ST_OK;
}

/* Attaches a `contest` record, the comparison of the model with the served version, to the newest entry of its pass
 * in the history. Does nothing if the journal no longer has that pass. `review` and `version` records are attached
 * in the same way. */
static enum status add_contest(struct history *h, const struct journal_record *record, struct error *err)
{
    struct pass_event *e = history_find(h, record->contest.pass);
    if (!e) return ST_OK;
    e->contest = codec_keep(&RECORD_CODEC, record, &h->records);
    return e->contest ? ST_OK : no_memory(err);
}

static enum status add_review(struct history *h, const struct journal_record *record, struct error *err)
{
    struct pass_event *e = history_find(h, record->review.pass);
    if (!e) return ST_OK;
    e->review = codec_keep(&RECORD_CODEC, record, &h->records);
    return e->review ? ST_OK : no_memory(err);
}

static enum status add_version(struct history *h, const struct journal_record *record, struct error *err)
{
    const struct journal_record *kept = codec_keep(&RECORD_CODEC, record, &h->records);
    if (!kept || !ARRAY_RESERVE(h->versions, h->max_versions, h->n_versions + 1)) return no_memory(err);
    h->versions[h->n_versions++] = kept;
    struct pass_event *e = history_find(h, record->version.pass);
    if (e) e->version = kept;
    return ST_OK;
}

static enum status add_record(void *history, const struct journal_record *record, struct error *err)
{
    struct history *h = history;
    if (!h->first_record) h->first_record = record->n;
    switch (record->kind) {
    case RECORD_PASS:
    case RECORD_ACCEPT:
        return add_event(h, record, err);
    case RECORD_SKIP:
        return record->skip.copy_of ? add_copy(h, record, err) : ST_OK;
    case RECORD_CONTEST:
        return add_contest(h, record, err);
    case RECORD_REVIEW:
        return add_review(h, record, err);
    case RECORD_VERSION:
        return add_version(h, record, err);
    case RECORD_ROLLBACK:
        return history_roll_back(h, record->n, &record->rollback, err);
    case RECORD_ERASURE:
        return add_erasure(h, record, err);
    default:
        return ST_OK;
    }
}

enum status history_read(const char *run_dir, struct history *out, struct error *err)
{
    *out = (struct history){0};
    return journal_read(run_dir, add_record, out, err);
}

void history_close(struct history *h)
{
    arena_close(&h->records);
    mem_free(h->events);
    mem_free(h->rollbacks);
    mem_free(h->copies);
    mem_free(h->versions);
    mem_free(h->erasures);
    *h = (struct history){0};
}

/* ---- files ---- */

static enum status add_files(struct history_files *f, struct file_entries more, struct error *err)
{
    struct file_entries *all = &f->entries;
    TRY(ARRAY_NEED(all->v, f->capacity, all->n + more.n, "the files read", err));
    for (size_t i = 0; i < more.n; i++) {
        all->v[all->n] = more.v[i];
        all->v[all->n++].path = arena_strdup(&f->paths, more.v[i].path);
    }
    return arena_status(&f->paths, "the files read", err);
}

static enum status add_files_of(void *files, const struct journal_record *record, struct error *err)
{
    struct history_files *f = files;
    if (record->kind == RECORD_PASS) return add_files(f, record->pass.files, err);
    if (record->kind == RECORD_SKIP) return add_files(f, record->skip.files, err);
    if (record->kind != RECORD_SNAPSHOT) return ST_OK;
    if (!f->is_within_snapshot) history_files_close(f);
    f->is_within_snapshot = record->snapshot.more;
    return add_files(f, record->snapshot.files, err);
}

enum status history_files_read(const char *run_dir, struct history_files *out, struct error *err)
{
    *out = (struct history_files){0};
    return journal_read(run_dir, add_files_of, out, err);
}

void history_files_close(struct history_files *f)
{
    arena_close(&f->paths);
    mem_free(f->entries.v);
    *f = (struct history_files){0};
}

/* ---- checkpoints ---- */

void journal_position_text(struct journal_position at, char *out, size_t size)
{
    snprintf(out, size, POSITION_PREFIX "%" PRIu64 " %" PRIu64, at.record, at.rollback);
}

bool journal_position_of(const struct ckpt *c, struct journal_position *out)
{
    const char *text = ckpt_meta(c)->data_digest;
    char *end;
    if (strncmp(text, POSITION_PREFIX, strlen(POSITION_PREFIX)) != 0) return false;
    out->record = strtoull(text + strlen(POSITION_PREFIX), &end, 10);
    out->rollback = strtoull(end, NULL, 10);
    return true;
}

enum status history_checkpoints(const char *run_dir, struct kept_checkpoint **out, size_t *n, struct error *err)
{
    char folder[PATH_MAX - NAME_MAX - 1];
    const char **names = NULL;
    size_t n_names = 0;
    snprintf(folder, sizeof folder, "%s/" RUN_CHECKPOINTS, run_dir);
    TRY(presence_list(folder, &names, &n_names, err));
    *out = mem_array(n_names + 1, sizeof **out);
    *n = 0;
    for (size_t i = 0; *out && i < n_names; i++) {
        struct kept_checkpoint *k = &(*out)[*n];
        struct ckpt *c;
        snprintf(k->path, sizeof k->path, "%s/%s", folder, names[i]);
        if (strncmp(names[i], "step-", strlen("step-")) != 0 || ckpt_open(k->path, false, &c, NULL) != ST_OK) continue;
        *n += journal_position_of(c, &k->at);
        ckpt_close(c);
    }
    mem_free(names);
    return *out ? ST_OK : mem_error(err, folder, n_names * sizeof **out);
}

bool history_undoes(const struct history *h, struct journal_position at)
{
    for (const struct rollback *r = h->rollbacks; r < h->rollbacks + h->n_rollbacks; r++)
        if (r->n > at.rollback && r->before <= at.record) return true;
    return false;
}

/* Finds the first `mtps forget` in the journal that has not been applied to the checkpoint. All that precede the
 * checkpoint's last pass have been applied. Some later ones may have been too, and the checkpoint's training state
 * then names the newest of them. So the search begins after that pass, or after that newest erasure if it is later. */
enum status history_lacked_erasure(const struct history *h, struct ckpt *c, const struct journal_record **out,
                                   struct error *err)
{
    struct journal_position at;
    *out = journal_position_of(c, &at) ? history_next_erasure(h, at.record) : NULL;
    if (!*out) return ST_OK;
    TRY(ckpt_read_state(c, err));
    uint64_t newest = ckpt_last_erasure(c).mark;
    if (newest > at.record) *out = history_next_erasure(h, newest);
    return ST_OK;
}

enum ckpt_currency history_currency(const struct history *h, struct ckpt *c, struct error *why)
{
    struct journal_position at;
    const struct pass_event *learnt = NULL;
    size_t n_later = 0;
    if (!journal_position_of(c, &at)) return CKPT_CURRENT;
    if (history_undoes(h, at)) {
        error_set(why, ST_OK, "%s has learnt from passes that were rolled back", ckpt_path(c));
        return CKPT_UNDONE;
    }
    const struct journal_record *erasure;
    if (history_lacked_erasure(h, c, &erasure, NULL) == ST_OK && erasure) {
        error_set(why, ST_OK, "%s still has ids that were erased after it was written", ckpt_path(c));
        return CKPT_BEHIND;
    }
    for (const struct pass_event *e = h->events; e < h->events + h->n_events; e++) {
        if (!pass_event_trains(e)) continue;
        if (e->n <= at.record) learnt = e;
        n_later += e->n > at.record;
    }
    if (n_later) {
        error_set(why, ST_OK,
                  "%s is %zu %s behind its job; for the current model, use the published "
                  "version, or send SIGUSR1 to the job (start it if it was killed)",
                  ckpt_path(c), n_later, n_later == 1 ? "pass" : "passes");
        return CKPT_BEHIND;
    }
    if (!learnt || !learnt->review || !learnt->review->review.held) return CKPT_CURRENT;
    error_set(why, ST_OK, "%s has a model that its job did not publish: %s", ckpt_path(c), learnt->review->review.why);
    return CKPT_HELD;
}
