#include "cli/job/own_files.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/job/moved_objects.h"
#include "cli/job/run_files.h"
#include "common/config/print/diff.h"
#include "common/store/earlier_run.h"
#include "data/prepared/cache/digest.h"
#include "data/prepared/learnt/unread_copies.h"
#include "data/raw/listing/left_out.h"
#include "data/upgrade/cache.h"

/* The most guesses at which files are new. Each lists the data files again, so a resume that will be refused must
 * not try all. */
enum { MOST_GUESSES = 16 };

/* The attempts to reopen exactly the data that a resumed run began with. Each skips another set of files, until the
 * hash of the remaining data equals the one in the checkpoint. */
enum attempt {
    WITHOUT_LIKELY, /* skips the probably new files: those unknown to the checkpoint, and unreadable ones */
    WITHOUT_NONE,   /* skips no file: a file that seems new may be an old one that had no rows */
    WITHOUT_FOUND,  /* skips the newest files, as many as a search found to make the hash match */
    NO_ATTEMPT
};

struct search {
    const struct own_files_spec *spec;
    struct run_files files;
    const char *earlier; /* files that were already being left out before this search (left_out.h) */
    enum attempt attempt;
    size_t n_unreadable;
    bool is_found; /* without the files marked is_left_out, the data's hash matches the checkpoint's */
};

/* ---- guessing ---- */

static enum status leave_out(const struct search *s, struct error *err)
{
    struct buffer list = {0};
    buffer_puts(&list, s->earlier);
    run_files_list_left_out(&s->files, &list);
    enum status st = list.failed ? mem_error(err, "new files", list.n) : left_out_set(list.text, err);
    buffer_close(&list);
    return st;
}

static bool is_suspect(const struct run_file *f)
{
    return f->may_be_new && f->origin != FILE_OF_RUN;
}

static void mark_unrecorded(struct search *s)
{
    for (struct run_file *f = s->files.v; f < s->files.v + s->files.n; f++)
        f->is_left_out = is_suspect(f) && f->origin == FILE_UNRECORDED;
}

/* Marks a possibly new file that the error message names, so that the next attempt leaves it out. A new file may
 * fail because it is incomplete, or repeats a side table's keys. If the message names two files, the newer one is
 * marked. Returns false if there is none, or too many were marked. */
static bool mark_unreadable(struct search *s, const struct error *why)
{
    struct run_file *newest = NULL;
    for (struct run_file *f = s->files.v; f < s->files.v + s->files.n; f++)
        if (is_suspect(f) && !f->is_left_out && strstr(why->text, f->path) &&
            (!newest || f->state.changed_ns >= newest->state.changed_ns))
            newest = f;
    if (!newest || s->n_unreadable++ == MOST_GUESSES) return false;
    newest->is_left_out = true;
    return true;
}

/* Unmarks all files that were to be left out as new, and returns whether any was marked. */
static bool unmark_all(struct search *s)
{
    bool had_any = false;
    for (struct run_file *f = s->files.v; f < s->files.v + s->files.n; f++) {
        had_any |= f->is_left_out;
        f->is_left_out = false;
    }
    return had_any;
}

static bool has_digest(const struct search *s, const struct dataset *d, const char *then)
{
    const struct former_paths *former = s->files.former.moved.n ? &s->files.former : NULL;
    char digest[DATASET_DIGEST];
    struct error ignored;
    const enum status st = upgrade_digest_like(then, d, former, digest, &ignored);
    return st == ST_OK && *digest && !strncmp(digest, then, strlen(digest));
}

/* Whether the training and validation data, without the files marked is_left_out, have the hashes that the
 * checkpoint stores for them. */
static bool fits(const struct search *s, const struct session *session)
{
    const char *then = ckpt_meta(s->spec->ckpt)->data_digest, *valid = strchr(then, '+');
    struct error ignored;
    if (leave_out(s, &ignored) != ST_OK) return false;
    if (!has_digest(s, session->train, then)) return false;
    if (!valid) return !session->spec.settings->data.valid.source.files.n;
    return session->valid && has_digest(s, session->valid, valid + 1);
}

/* The orders in which files are sorted to guess the new ones: by their time of arrival (ctime), of modification, or
 * by name. Several are tried, since copying a folder loses the times of arrival, and often those of modification. */
enum clock { BY_ARRIVAL, BY_MODIFICATION, BY_NAME, N_CLOCKS };

static int64_t time_of(const struct run_file *f, enum clock clock)
{
    if (clock == BY_NAME) return -(int64_t)f->n_behind;
    return clock == BY_ARRIVAL ? f->state.changed_ns : f->state.modified_ns;
}

struct suspect {
    struct run_file *file;
    int64_t time;
    double gap; /* time since the next older file, divided by the time from that file to the newest */
};

static int newest_first(const void *a, const void *b)
{
    const struct suspect *x = a, *y = b;
    return (x->time < y->time) - (x->time > y->time);
}

static void sort_suspects(struct suspect *v, size_t n, enum clock clock)
{
    for (size_t i = 0; i < n; i++) v[i].time = time_of(v[i].file, clock);
    qsort(v, n, sizeof *v, newest_first);
    for (size_t i = 0; i + 1 < n; i++) {
        const double older = (double)v[i + 1].time, gap = (double)v[i].time - older;
        v[i].gap = gap > 0 ? gap / ((double)v[0].time - older) : 0;
    }
    v[n - 1].gap = 1;
}

static bool fits_without(const struct search *s, const struct session *session, const struct suspect *v, size_t n)
{
    for (size_t i = 0; i < n; i++) v[i].file->is_left_out = true;
    if (fits(s, session)) return true;
    for (size_t i = 0; i < n; i++) v[i].file->is_left_out = false;
    return false;
}

/* Searches for a number of newest files without which the data gives the checkpoint's digest. Files arrive in
 * bursts, so it first tries to cut at the longest gaps in time. */
static bool find_newest(const struct search *s, const struct session *session, struct suspect *v, size_t n)
{
    for (size_t guess = 0; guess < MOST_GUESSES; guess++) {
        size_t last = 0;
        for (size_t i = 1; i < n; i++)
            if (v[i].gap > v[last].gap) last = i;
        if (v[last].gap == 0) return false;
        v[last].gap = 0;
        if (fits_without(s, session, v, last + 1)) return true;
    }
    return false;
}

static bool find_among(const struct search *s, const struct session *session, struct suspect *v, size_t n)
{
    for (enum clock clock = 0; clock < N_CLOCKS; clock++) {
        sort_suspects(v, n, clock);
        if (find_newest(s, session, v, n)) return true;
    }
    sort_suspects(v, n, BY_ARRIVAL);
    for (size_t i = 0; i < n && i < MOST_GUESSES; i++)
        if (fits_without(s, session, v + i, 1)) return true;
    return false;
}

/* Guesses which of the files that the session has opened arrived after the run began. Sets s->is_found if the data
 * gives the checkpoint's digest without them. */
static enum status find_more(struct search *s, const struct session *session, struct error *err)
{
    struct suspect *v = mem_array(s->files.n + 1, sizeof *v);
    size_t n = 0;
    if (!v) return mem_error(err, "new files", s->files.n * sizeof *v);
    for (struct run_file *f = s->files.v; f < s->files.v + s->files.n; f++)
        if (is_suspect(f) && !f->is_left_out) v[n++].file = f;
    s->is_found = n && find_among(s, session, v, n);
    mem_free(v);
    return ST_OK;
}

/* ---- messages ---- */

static void warn_of_new(const struct search *s)
{
    struct buffer names = {0};
    if (run_files_name_left_out(&s->files, &names) && !names.failed)
        log_line(LOG_WARN, "data",
                 "%s, so the run finishes on its own files; "
                 "a hot start from it, or --fresh, learns the new ones too",
                 names.text);
    buffer_close(&names);
}

/* Refuses the resume, and names a data file that differs from those that the run has read. On entry, *err says only
 * that the data's hash differs from the checkpoint's. That message stays if no such file can be named. */
static enum status refuse(const struct search *s, struct error *err)
{
    const struct ckpt_meta *meta = ckpt_meta(s->spec->ckpt);
    const struct settings *now = s->files.now;
    struct buffer why = {0};
    const struct source_cfg *source =
        s->is_found ? run_files_name_left_out(&s->files, &why) : run_files_explain(&s->files, &why);
    if (source && !why.failed) {
        error_set(err, ST_MISMATCH, "%s: the files have changed since the checkpoint at step %" PRIu64 ": %s",
                  source == &now->data.train ? settings_train_key(now) : source->key, meta->step, why.text);
        earlier_run_hint(err, ST_MISMATCH,
                         s->is_found ? "the run has finished: list only its own files" : "restore the old files",
                         now->run_dir);
    }
    buffer_close(&why);
    return ST_MISMATCH;
}

/* If the configuration's file patterns differ from the checkpoint's, replaces the failure `st` by an ST_MISMATCH
 * that names them as the likely cause. It is called only after a failure, since other patterns are fine as long as
 * they give the run's files. */
static enum status blame_lists(const struct search *s, enum status st, struct error *err)
{
    const struct settings *now = s->files.now;
    char *lists;
    size_t n = 0;
    TRY(settings_diff_part(s->files.then, now, DIFF_FILES, &lists, &n, err));
    if (n) {
        struct buffer why = {0};
        if (st != ST_OK && st != ST_MISMATCH)
            buffer_puts(&why, err->text);
        else if (!run_files_explain(&s->files, &why))
            buffer_puts(&why, "these are not the run's files");
        error_set(err, ST_MISMATCH, "%s does not match the configuration: %s; %s", ckpt_path(s->spec->ckpt), lists,
                  why.failed ? "" : why.text);
        buffer_close(&why);
        st = earlier_run_hint(err, ST_MISMATCH,
                              ckpt_find_state(s->spec->ckpt, DIGEST_PATHS_ARRAY)
                                  ? "undo the change (moved files must keep their contents and their order)"
                                  : "undo the change (moved files must keep their contents, their order "
                                    "and their names within a folder)",
                              now->run_dir);
    }
    mem_free(lists);
    return st;
}

/* ---- moved files ---- */

/* Whether the data files have only been renamed: when each is hashed under the path at the same position in the
 * checkpoint's list, they give the checkpoint's digest. If so, this mapping replaces s->files.former, which was
 * guessed from the file patterns and can reveal only a moved folder. */
static bool fits_as_renamed(struct search *s, const struct session *session)
{
    struct former_paths guessed = s->files.former, *former = &s->files.former;
    struct error ignored;
    *former = (struct former_paths){0};
    const bool does_fit = run_files_pair_with_stored(&s->files, s->spec->ckpt, former, &ignored) == ST_OK &&
                          former->moved.n && fits(s, session);
    former_paths_close(does_fit ? &guessed : former);
    if (!does_fit) *former = guessed;
    return does_fit;
}

static bool fits_as_moved(struct search *s, const struct session *session)
{
    /* With data.one_pass, the data's hash covers samples of only some files, so a matching hash could hide a change.
     * Hence each file that the checkpoint records is also checked to be still there, with the same sampled bytes. */
    if (s->files.now->data.one_pass && run_files_lack_recorded(&s->files)) return false;
    return (s->files.former.moved.n && fits(s, session)) || fits_as_renamed(s, session);
}

static enum status accept_moved(const struct search *s, struct error *err)
{
    const enum status st = run_files_check_partitions(&s->files, err);
    if (st == ST_MISMATCH)
        return earlier_run_hint(err, st, "keep the names of the partition folders", s->files.now->run_dir);
    TRY(st);
    log_line(LOG_INFO, "data", "the run's files have moved, and it goes on with their new paths");
    moved_objects_warn(&s->files, s->spec->stale.advice);
    warn_of_new(s);
    return ST_OK;
}

/* Whether the pretraining's data files still match those that its checkpoint records. Once the run has a checkpoint,
 * they are never read again, so no other check would notice that the configuration names different ones. */
static bool has_pretraining_files(const struct run_files *run)
{
    const struct settings *then = run->then->pretrain.settings, *now = run->now->pretrain.settings;
    if (!then || !now || former_patterns_name_same(&then->data.train.files, &now->data.train.files)) return true;
    struct run_files files = {0};
    struct ckpt *ckpt = NULL;
    struct error ignored;
    char *path = NULL;
    bool matches = false;
    enum status st = ckpt_resolve_to_load(now->run_dir, NULL, NULL, &path, &ignored);
    if (st == ST_OK) st = ckpt_open(path, false, &ckpt, &ignored);
    if (st == ST_OK) st = run_files_open(now, ckpt, &files, &ignored);
    if (st == ST_OK) st = run_files_check_partitions(&files, &ignored);
    if (st == ST_OK) st = run_files_match_record(&files, &matches, &ignored);
    run_files_close(&files);
    ckpt_close(ckpt);
    mem_free(path);
    return st == ST_OK && matches;
}

/* ---- the attempts ---- */

static enum status begin(struct search *s, const struct settings *now, struct error *err)
{
    TRY(run_files_open(now, s->spec->ckpt, &s->files, err));
    /* Refuses the resume at once if the files are plainly not the run's, so that no time is spent on parsing them. */
    if ((s->files.n_train && s->files.lacks_file && !s->files.has_same_training_patterns) ||
        !has_pretraining_files(&s->files))
        TRY(blame_lists(s, ST_OK, err));
    const bool guesses = !s->spec->refuses_new && !s->files.lacks_file;
    s->attempt = guesses ? WITHOUT_LIKELY : WITHOUT_NONE;
    if (guesses) mark_unrecorded(s);
    return ST_OK;
}

/* Chooses which files to leave out next, after an attempt to open the run's own data has failed with `st`. */
static enum attempt next_attempt(struct search *s, enum attempt last, enum status st, const struct error *why)
{
    if (s->is_found) return s->spec->refuses_new ? NO_ATTEMPT : WITHOUT_FOUND;
    if (last != WITHOUT_LIKELY) return NO_ATTEMPT;
    if (st != ST_MISMATCH && mark_unreadable(s, why)) return WITHOUT_LIKELY;
    return unmark_all(s) ? WITHOUT_NONE : NO_ATTEMPT;
}

/* Checks one attempt to open the run's original data, which has ended with `st`, against the checkpoint's digest.
 * After a failure, it sets s->attempt to the files to leave out next, or to NO_ATTEMPT if the returned error is
 * final. */
static enum status judge(struct search *s, const struct session *session, enum status st, struct error *err)
{
    const enum attempt attempt = s->attempt;
    s->attempt = NO_ATTEMPT;
    if (st == ST_OK) st = session_same_data(session, s->spec->ckpt, err);
    if (st == ST_OK) warn_of_new(s);
    if (st != ST_MISMATCH && st != ST_DATA && st != ST_NOINPUT && st != ST_USAGE) return st;
    const bool has_other_digest = st == ST_MISMATCH && session && session->train;
    if (has_other_digest && fits_as_moved(s, session)) return accept_moved(s, err);
    s->is_found = false;
    if (has_other_digest && attempt != WITHOUT_FOUND) TRY(find_more(s, session, err));
    s->attempt = next_attempt(s, attempt, st, err);
    if (s->attempt != NO_ATTEMPT) return st;
    return blame_lists(s, has_other_digest ? refuse(s, err) : st, err);
}

enum status own_files_share(struct job *j, struct error *err)
{
    char *list = j->leader ? (char *)left_out_list() : NULL;
    TRY(job_tell(j, &list, err));
    enum status st = j->leader ? ST_OK : left_out_set(list, err);
    if (!j->leader) mem_free(list);
    return job_agree(j, st, "listing the files", err);
}

static enum status try_all(struct job *j, struct search *s, struct error *err)
{
    const bool leads = j->leader;
    TRY(job_agree(j, leads ? begin(s, j->settings, err) : ST_OK, "listing the files", err));
    for (;;) {
        TRY(job_agree(j, leads ? leave_out(s, err) : ST_OK, "listing the files", err));
        TRY(own_files_share(j, err));
        enum status st = s->spec->open_data(j, s->spec->arg, err);
        if (st == ST_PEER || st == ST_STOPPED) return st;
        st = leads ? judge(s, j->session, st, err) : ST_OK;
        bool tries_again = leads && s->attempt != NO_ATTEMPT;
        TRY(job_tell_flag(j, &tries_again, err));
        if (!tries_again) return job_agree(j, st, "opening the checkpoint", err);
    }
}

/* Searches for the run's files. If *drops_copies is set, copies are left out, and it stays set if there are some. */
static enum status search_files(struct job *j, const struct own_files_spec *spec, bool *drops_copies, struct error *err)
{
    char *before = mem_strdup(left_out_list());
    enum status st = before ? ST_OK : mem_error(err, "new files", strlen(left_out_list()));
    if (st == ST_OK && j->leader && *drops_copies)
        st = unread_copies_leave_out(j->settings, spec->ckpt, drops_copies, err);
    char *earlier = mem_strdup(left_out_list());
    struct search s = {.spec = spec, .earlier = earlier};
    if (st == ST_OK && !earlier) st = mem_error(err, "new files", strlen(left_out_list()));
    st = job_agree(j, st, "listing the files", err);
    if (st == ST_OK) st = job_tell_flag(j, drops_copies, err);
    if (st == ST_OK) st = try_all(j, &s, err);
    if (st == ST_OK && j->leader) stale_inputs_warn(&s.files, spec->stale);
    /* After a failure, restores the list of left-out files from before the search. The job may go on to train
     * another run, which must not lack the files that were guessed to be new. */
    if (st != ST_OK && before && left_out_set(before, NULL) != ST_OK) st = ST_NOMEM;
    run_files_close(&s.files);
    mem_free(earlier);
    mem_free(before);
    return st;
}

enum status own_files_open(struct job *j, const struct own_files_spec *spec, struct error *err)
{
    bool drops_copies = true;
    const enum status st = search_files(j, spec, &drops_copies, err);
    if (st != ST_MISMATCH || !drops_copies) return st;
    /* The record may be too old or too short to tell that the run has read a copy. */
    drops_copies = false;
    return search_files(j, spec, &drops_copies, err);
}
