/* A starting job reads the mirror's index twice. It reads it before claiming the mirror, so that a job with a wrong
 * configuration fails without stopping the job that is running. It reads it again after the claim, and uses that
 * one, because the earlier job may have written and acted on a newer index in between. */
#include "common/store/mirror/start.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "common/base/os/unique.h"
#include "common/store/earlier_run.h"
#include "common/store/journal.h"
#include "common/store/run_dir.h"

struct start {
    const struct mirror_spec *spec;
    struct mirror_tenure *tenure;
    bool has_state;               /* the run directory has a checkpoint or a journal */
    struct mirror_marker *marker; /* the run directory's mirror.json, or NULL */
    struct index_name marked;     /* the mirror's index that the run directory matches, by its mirror.json */
    struct mirror_index *index;   /* the mirror's newest index, or NULL */
    struct index_name newest;
};

static bool has_checkpoint(const char *run_dir)
{
    char folder[PATH_MAX];
    const char **names;
    size_t n;
    bool found = false;
    run_dir_path(folder, run_dir, RUN_CHECKPOINTS);
    /* A folder that cannot be read must not be taken for an empty one, and be overwritten. */
    if (presence_list(folder, &names, &n, NULL) != ST_OK) return true;
    while (n--) found |= !strncmp(names[n], "step-", strlen("step-"));
    mem_free(names);
    return found;
}

static enum status read_directory(struct start *s, struct error *err)
{
    const char *run_dir = s->spec->run_dir;
    s->has_state = has_checkpoint(run_dir) || journal_exists(run_dir);
    TRY(marker_read(run_dir, &s->marker, err));
    if (s->marker && s->has_state) snprintf(s->marked.text, sizeof s->marked.text, "%s", s->marker->index);
    return ST_OK;
}

static bool is_restoring(const struct start *s)
{
    return s->has_state && s->marker && s->marker->restoring;
}

static enum status check_copy(const struct start *s, struct error *err)
{
    const char *address = s->tenure->address, *run_dir = s->spec->run_dir;
    if (!s->index && is_restoring(s)) {
        error_set(err, ST_NOINPUT,
                  "%s: there is no mirror here, and %s "
                  "is an unfinished download of another mirror",
                  address, run_dir);
        return error_hint(err, ST_NOINPUT, "set checkpoint.mirror to %.300s", s->marker->address);
    }
    if (!s->index) return ST_OK;
    bool is_own = s->marker && !strcmp(s->marker->run, s->index->run);
    if (s->has_state && !is_own) {
        error_set(err, ST_MISMATCH, "%s: this mirror belongs to another run, not to %s", address, run_dir);
        return earlier_run_hint(err, ST_MISMATCH,
                                "give this run its own checkpoint.mirror, "
                                "or continue the other run in an empty run directory",
                                run_dir);
    }
    bool is_accepted = (s->has_state && !is_restoring(s)) || !s->spec->accepts;
    if (is_accepted || index_is_vacant(s->index)) return ST_OK;
    enum status st = s->spec->accepts(s->spec->arg, s->index->config, err);
    return st == ST_OK ? st : error_wrap(err, st, "%s", address);
}

static enum status read_copy(struct start *s, struct error *err)
{
    struct mirror_tenure *t = s->tenure;
    mem_free(s->index);
    TRY(index_read(t->address, &s->newest, &s->index, err));
    TRY(check_copy(s, err));
    if (s->index)
        t->run = arena_strdup(&t->arena, s->index->run);
    else if (s->marker && s->has_state)
        t->run = arena_strdup(&t->arena, s->marker->run);
    else if (!t->run)
        t->run = arena_printf(&t->arena, "%08" PRIx32 "%08" PRIx32, unique_number(), unique_number());
    const char *config = s->index ? s->index->config : "";
    t->config = arena_strdup(&t->arena, s->spec->config ? s->spec->config : config);
    return arena_status(&t->arena, "the mirror", err);
}

/* Claims the mirror for this job, by writing a new generation name to it (generation.h). The name sorts after every
 * generation that the mirror or the run directory records, so that newer indexes still sort last if the run moves to
 * another address. The name goes into the run directory's mirror.json first. Otherwise, after a crash between the
 * two writes, the restarted job would take its own claim for another job's. */
static enum status claim(struct start *s, struct error *err)
{
    struct mirror_tenure *t = s->tenure;
    const struct generation own = generation_of(s->marker ? s->marker->generation : "");
    const struct generation indexed = generation_of(s->newest.text);
    struct generation last;
    TRY(generation_newest(t->address, &last, err));
    if (s->spec->yields && s->marker && generation_is_older(own, last)) {
        error_set(err, ST_MISMATCH,
                  "%s: a later start (generation %s) has taken the job over, so it is "
                  "not restarted here",
                  t->address, last.name);
        return error_hint(err, ST_MISMATCH, "leave the later job running");
    }
    if (generation_is_older(last, own)) last = own;
    if (generation_is_older(last, indexed)) last = indexed;
    t->generation = generation_after(last);
    TRY(mirror_tenure_mark(t, s->marked, is_restoring(s), err));
    return generation_claim(t->address, t->generation, s->spec->job, err);
}

static enum status restore(struct start *s, struct error *err)
{
    struct mirror_tenure *t = s->tenure;
    struct mirror_files *files = &t->inherited;
    const struct transfer transfer = {t->run_dir, t->address, .pulse = s->spec->pulse};
    double begun = clock_seconds();
    uint64_t bytes = 0;
    if (s->has_state && !is_restoring(s))
        log_line(LOG_WARN, "mirror",
                 "the job has continued on another host, "
                 "so the checkpoints and the journal in %s are replaced by those of %s",
                 t->run_dir, t->address);
    TRY(mirror_tenure_mark(t, (struct index_name){""}, true, err));
    TRY(transfer_prune(t->run_dir, files, err));
    enum status st = transfer_download(&transfer, files, true, err);
    /* The download may have failed because a later job has taken the mirror over and deleted an object. If so,
     * report the takeover instead. */
    struct error why;
    if (generation_check(t->address, t->generation, &why) == ST_BUSY) {
        *err = why;
        return ST_BUSY;
    }
    if (st == ST_NOINPUT)
        return error_hint(err, st,
                          "restore that object, or start a new run with another "
                          "checkpoint.mirror and with hot_start.from set to this one");
    TRY(st);
    TRY(file_fsync(t->run_dir, err));
    for (size_t i = 0; i < files->n; i++) bytes += files->v[i].bytes;
    log_line(LOG_INFO, "mirror", "restored files=%zu bytes=%" PRIu64 " secs=%.2f from %s", files->n, bytes,
             clock_seconds() - begun, t->address);
    return ST_OK;
}

static enum status take_over(struct start *s, struct error *err)
{
    struct mirror_tenure *t = s->tenure;
    TRY(read_directory(s, err));
    TRY(read_copy(s, err));
    TRY(claim(s, err));
    TRY(read_copy(s, err));
    log_line(LOG_INFO, "mirror", "this start is generation %s of %s", t->generation.name, t->address);
    t->was_unfinished = s->index && s->index->unfinished;
    for (size_t i = 0; s->index && i < s->index->files.n; i++)
        TRY(mirror_files_add(&t->inherited, s->index->files.v[i], err));
    if (strcmp(s->marked.text, s->newest.text) >= 0) return ST_OK;
    if (s->has_state || t->inherited.n) TRY(restore(s, err));
    return mirror_tenure_mark(t, s->newest, false, err);
}

enum status mirror_start(const struct mirror_spec *spec, struct mirror_tenure *out, struct error *err)
{
    struct start s = {.spec = spec, .tenure = out};
    size_t n = strlen(spec->address);
    while (n && spec->address[n - 1] == '/') n--;
    out->address = arena_strndup(&out->arena, spec->address, n);
    out->run_dir = arena_strdup(&out->arena, spec->run_dir);
    TRY(arena_status(&out->arena, "the mirror", err));
    enum status st = take_over(&s, err);
    mem_free(s.marker);
    mem_free(s.index);
    return st;
}

enum status mirror_tenure_mark(const struct mirror_tenure *t, struct index_name index, bool restoring,
                               struct error *err)
{
    const struct mirror_marker marker = {t->address, t->run, t->generation.name, index.text, restoring};
    return marker_write(t->run_dir, &marker, err);
}

void mirror_tenure_close(struct mirror_tenure *t)
{
    mirror_files_close(&t->inherited);
    arena_close(&t->arena);
}

enum status mirror_address_of(const char *run_dir, char **out, struct error *err)
{
    struct mirror_marker *marker;
    *out = NULL;
    TRY(marker_read(run_dir, &marker, err));
    if (!marker) return ST_OK;
    *out = mem_strdup(marker->address);
    mem_free(marker);
    return *out ? ST_OK : mem_error(err, "the mirror", PATH_MAX);
}
