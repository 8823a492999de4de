/* Checkpoints are uploaded from the oldest to the newest, and the mirror's index lists only those before the first
 * that is still missing. So whenever an index lists an incremental checkpoint, it also lists the one that it builds
 * on. And for each rollback in the mirrored journal, it lists the checkpoint to return to, or an earlier one. */
#include "common/store/mirror/copier.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/remote/remote.h"
#include "common/store/journal.h"
#include "common/store/mirror/scan.h"
#include "common/store/run_dir.h"

enum {
    SCAN_ATTEMPTS = 10,
    INDEXES_PER_SWEEP = 32 /* a clean-up is due after so many index updates, each of which leaves unused objects */
};

static struct transfer transfer_of(const struct copier *c)
{
    return (struct transfer){c->tenure->run_dir, c->tenure->address, .stop = c->stop};
}

/* ---- what is stored ---- */

static bool is_of_checkpoint(const struct mirror_file *f)
{
    return *mirror_file_checkpoint(f).text;
}

/* How far the upload of checkpoints has come: `lacked` is the oldest one that the mirror lacks, and `stored` the
 * newest one before that. Either may be empty. */
struct frontier {
    struct checkpoint_name stored, lacked;
};

static struct frontier find_frontier(const struct mirror_files *files)
{
    struct checkpoint_name previous = {""}, current = {""};
    for (size_t i = 0; i < files->n; i++) {
        const struct checkpoint_name name = mirror_file_checkpoint(&files->v[i]);
        if (!*name.text) continue;
        if (strcmp(name.text, current.text) != 0) {
            previous = current;
            current = name;
        }
        if (!files->v[i].object) return (struct frontier){previous, current};
    }
    return (struct frontier){.stored = current};
}

static const char *last_journal_file(const struct mirror_files *files)
{
    for (size_t i = files->n; i-- > 0;)
        if (mirror_file_is_piece(&files->v[i])) return files->v[i].path;
    return "";
}

static void note_contents(struct copier *c, const struct mirror_files *listed)
{
    c->index.newest = (struct checkpoint_name){""};
    c->index.checkpoints = 1;
    for (const struct mirror_file *f = listed->v; f < listed->v + listed->n; f++) {
        if (!is_of_checkpoint(f)) continue;
        c->index.newest = mirror_file_checkpoint(f);
        c->index.checkpoints = hash_bytes(f->sha256, strlen(f->sha256), c->index.checkpoints);
    }
    snprintf(c->index.last_journal, sizeof c->index.last_journal, "%s", last_journal_file(listed));
}

void copier_prepare(struct copier *c)
{
    if (c->known.n) note_contents(c, &c->known);
}

/* ---- uploading ---- */

/* Lists the files of this checkpoint that the mirror lacks, and gives each a new object name. With an empty
 * checkpoint name, it lists the files outside all checkpoints. No object name is ever used twice, even after a
 * failed upload, so an object never changes, and a deleted one never reappears. */
static enum status list_uploads(struct copier *c, struct checkpoint_name checkpoint, struct mirror_files *out,
                                struct error *err)
{
    for (size_t i = 0; i < c->known.n; i++) {
        struct mirror_file f = c->known.v[i];
        char object[64];
        if (f.object || strcmp(mirror_file_checkpoint(&f).text, checkpoint.text) != 0) continue;
        snprintf(object, sizeof object, OBJECT_FOLDER "/%s/%012" PRIu64, c->tenure->generation.name, c->next_object++);
        f.object = object;
        TRY(mirror_files_add(out, f, err));
    }
    return ST_OK;
}

static void note_uploads(struct copier *c, const struct mirror_files *uploads)
{
    for (size_t i = 0; i < uploads->n; i++) {
        const struct mirror_file *up = &uploads->v[i];
        struct mirror_file *f = mirror_files_find(&c->known, up->path, up->offset);
        if (f && up->object && !strcmp(f->sha256, up->sha256)) f->object = arena_strdup(&c->known.arena, up->object);
    }
}

/* Lists the run directory again, and uploads the new files outside checkpoints, such as the journal. ST_NOINPUT if
 * the job has changed one meanwhile. */
static enum status store_small_files(struct copier *c, struct error *err)
{
    const struct transfer transfer = transfer_of(c);
    struct mirror_files now = {0}, uploads = {0};
    enum status st = mirror_scan(c->tenure->run_dir, &c->known, &now, err);
    if (st != ST_OK) {
        mirror_files_close(&now);
        return ST_NOINPUT;
    }
    mirror_files_close(&c->known);
    c->known = now;
    const struct frontier at = find_frontier(&c->known);
    c->pin(c->arg, (struct mirror_pins){{c->index.newest, at.stored, at.lacked}});
    st = list_uploads(c, (struct checkpoint_name){""}, &uploads, err);
    if (st == ST_OK) {
        st = transfer_upload(&transfer, &uploads, err);
        note_uploads(c, &uploads);
    }
    mirror_files_close(&uploads);
    return st == ST_OK ? arena_status(&c->known.arena, "the mirror", err) : st;
}

/* ---- the index ---- */

/* Fails if the run directory has lost its lock, its checkpoints or its journal, so that a disk that fails or is
 * being erased does not empty the mirror too. Having no checkpoints is accepted while the journal still has its
 * first file, because a rollback to the very beginning rightly deletes them all. */
static enum status check_directory(const struct copier *c, struct frontier at, struct error *err)
{
    bool has_whole_journal = mirror_files_find(&c->known, RUN_JOURNAL "/000000000001.jsonl", 0) != NULL;
    bool lost_checkpoints = *c->index.newest.text && !*at.stored.text && !has_whole_journal;
    bool lost_journal = strcmp(last_journal_file(&c->known), c->index.last_journal) < 0;
    if (lock_is_ours(c->lock) && !lost_checkpoints && !lost_journal) return ST_OK;
    return error_set(err, ST_IO,
                     "%s: the run directory has lost its lock, "
                     "its checkpoints or its journal, so the mirror is left as it is",
                     c->tenure->run_dir);
}

/* Uploads the mirror's index, and checks that no later job has taken the mirror over. The index's name is first
 * noted in the run directory's mirror.json, so that a restart does not take the mirror for newer than the directory.
 * A failure to note it, as on a full disk, is ignored: the next start then merely fetches the mirror again. */
static enum status put_index(struct copier *c, struct index_name name, const struct buffer *text, struct error *err)
{
    char object[PATH_MAX];
    snprintf(object, sizeof object, "%s/" INDEX_FOLDER "/%s", c->tenure->address, name.text);
    enum status marked = mirror_tenure_mark(c->tenure, name, false, NULL);
    (void)marked;
    TRY(remote_put(object, text->text, text->n, err));
    enum status st = generation_check(c->tenure->address, c->tenure->generation, err);
    /* ST_CANTCREATE means that somebody has deleted the mirror. The index that was just uploaded is then removed
     * again, or a new run at this address would find it. */
    if (st == ST_CANTCREATE && remote_remove(object, NULL) != ST_OK)
        error_hint(err, st, "delete %.300s before the address is used again", object);
    return st;
}

static enum status commit_listed(struct copier *c, const struct mirror_files *listed, struct buffer *text,
                                 struct error *err)
{
    const struct mirror_tenure *t = c->tenure;
    const struct mirror_index index = {
        .run = t->run, .config = t->config, .files = *listed, .unfinished = c->is_unfinished};
    TRY(index_print(index, text, err));
    uint64_t hash = hash_bytes(text->text, text->n, 0) | 1;
    if (hash == c->index.hash) return generation_check(t->address, t->generation, err);
    const struct index_name name = index_name(t->generation, ++c->next_index);
    c->index.hash = 0;
    TRY(put_index(c, name, text, err));
    c->index.hash = hash;
    c->index.name = name;
    note_contents(c, listed);
    return ST_OK;
}

static enum status commit(struct copier *c, struct frontier at, struct error *err)
{
    struct mirror_files listed = {0};
    struct buffer text = {0};
    enum status st = check_directory(c, at, err);
    for (size_t i = 0; st == ST_OK && i < c->known.n; i++) {
        const struct mirror_file *f = &c->known.v[i];
        if (strcmp(mirror_file_checkpoint(f).text, at.stored.text) <= 0) st = mirror_files_add(&listed, *f, err);
    }
    if (st == ST_OK) st = commit_listed(c, &listed, &text, err);
    buffer_close(&text);
    mirror_files_close(&listed);
    return st;
}

/* ---- hauls ---- */

/* Forgets the uploaded objects that have turned out to be missing from the store, or damaged, so that their files
 * are uploaded again. */
static void forget_lost_objects(struct copier *c)
{
    size_t n_lost = 0;
    for (struct mirror_file *f = c->known.v; f < c->known.v + c->known.n; f++) {
        if (!haul_has_missed(&c->haul, f)) continue;
        if (!n_lost++)
            log_line(LOG_WARN, "mirror", "%s: missing or damaged copies are uploaded again, beginning with %s",
                     c->tenure->address, f->path);
        f->object = NULL;
    }
}

/* Collects the results of the background upload, if it has ended. It is no failure if the job has deleted or
 * replaced the checkpoint meanwhile. */
static void end_haul(struct copier *c)
{
    struct haul *h = &c->haul;
    if (!atomic_load(&h->is_over)) return;
    forget_lost_objects(c);
    note_uploads(c, &h->upload);
    if (h->has_swept) c->swept = c->sweeping;
    c->haul_status = h->status == ST_NOINPUT ? ST_OK : h->status;
    c->haul_err = h->err;
    haul_close(h);
}

static bool is_swept(const struct copier *c)
{
    return !strcmp(c->swept.index.text, c->index.name.text);
}

static bool is_sweep_due(const struct copier *c, bool tidies)
{
    if (is_swept(c)) return false;
    return tidies || c->swept.checkpoints != c->index.checkpoints ||
           c->next_index - c->swept.number >= INDEXES_PER_SWEEP;
}

static enum status plan_sweep(struct copier *c, struct sweep *out, struct error *err)
{
    c->sweeping.index = out->index = c->index.name;
    c->sweeping.number = c->next_index;
    c->sweeping.checkpoints = c->index.checkpoints;
    out->next_object = c->next_object;
    for (size_t i = 0; i < c->known.n; i++) {
        const char *object = c->known.v[i].object;
        if (object && text_set_add(&out->needed, (struct text){object, strlen(object)}) == SET_NONE)
            return mem_error(err, "the mirror", c->known.n);
    }
    return ST_OK;
}

static enum status begin_haul(struct copier *c, struct checkpoint_name upload, bool sweeps, struct error *err)
{
    struct haul *h = &c->haul;
    if (h->thread.running) return ST_OK;
    if (!sweeps && !*upload.text) {
        c->haul_status = ST_OK;
        return ST_OK;
    }
    *h = (struct haul){.transfer = transfer_of(c), .ended = c->wake, .arg = c->arg};
    enum status st = sweeps ? plan_sweep(c, &h->sweep, err) : ST_OK;
    if (st == ST_OK && *upload.text) st = list_uploads(c, upload, &h->upload, err);
    if (st == ST_OK) st = haul_start(h, err);
    if (st != ST_OK) haul_close(h);
    return st;
}

/* ---- a round ---- */

enum status copier_round(struct copier *c, bool tidies, enum copier_reach *out, struct error *err)
{
    const struct mirror_tenure *t = c->tenure;
    enum status st = ST_NOINPUT;
    /* Whether training has ended is read before the files are listed. In the other order, the index could call the
     * run finished and yet lack its last checkpoint. */
    const enum mirror_training training = atomic_load(c->training);
    end_haul(c);
    for (int i = 0; st == ST_NOINPUT && i < SCAN_ATTEMPTS; i++) st = store_small_files(c, err);
    if (st != ST_OK) return st == ST_NOINPUT ? ST_IO : st;
    const struct frontier at = find_frontier(&c->known);
    c->is_unfinished =
        training == MIRROR_UNTRAINED ? t->was_unfinished : training == MIRROR_TRAINING || *at.lacked.text;
    bool waits = *at.lacked.text && !*at.stored.text;
    TRY(waits ? generation_check(t->address, t->generation, err) : commit(c, at, err));
    TRY(begin_haul(c, at.lacked, !waits && is_sweep_due(c, tidies), err));
    *out = waits ? COPIER_WAITS : COPIER_HAS_JOURNAL;
    if (!*at.lacked.text && is_swept(c)) *out = COPIER_HAS_ALL;
    return ST_OK;
}

void copier_close(struct copier *c)
{
    haul_close(&c->haul);
    mirror_files_close(&c->known);
}
