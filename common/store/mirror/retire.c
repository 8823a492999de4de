/* Moves a mirror's run to another address. Object stores cannot rename, so the objects are copied, and then the
 * index that lists them. Only then does an empty index replace the old one. The new run's first clean-up deletes the
 * originals. */
#include "common/store/mirror/retire.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/os/unique.h"
#include "common/remote/remote.h"
#include "common/store/ckpt/manifest.h"
#include "common/store/mirror/index.h"

struct retiring {
    const struct mirror_spec *spec;
    bool is_requeued;
    struct mirror_marker *marker; /* the run directory's mirror.json, or NULL */
    struct mirror_index *index;
    struct index_name name;
    char place[PATH_MAX]; /* the address to which the old run is moved */
};

static bool is_own(const struct retiring *r)
{
    return r->marker && !strcmp(r->marker->run, r->index->run);
}

static enum status put_index(const char *address, struct index_name name, struct mirror_index index, struct error *err)
{
    char object[PATH_MAX + 128];
    struct buffer text = {0};
    snprintf(object, sizeof object, "%s/" INDEX_FOLDER "/%s", address, name.text);
    enum status st = index_print(index, &text, err);
    if (st == ST_OK) st = remote_put(object, text.text, text.n, err);
    buffer_close(&text);
    return st;
}

/* Copies an object to the new address. An object that is missing is skipped, since damage to the old run must not
 * keep the new one from starting. */
static enum status copy_object(const struct retiring *r, const char *object, struct error *err)
{
    char from[PATH_MAX], file[PATH_MAX], to[PATH_MAX];
    const struct mirror_pulse *pulse = &r->spec->pulse;
    TRY(manifest_path(r->spec->address, object, from, sizeof from, err));
    TRY(manifest_path(r->spec->run_dir, ".copied", file, sizeof file, err));
    TRY(manifest_path(r->place, object, to, sizeof to, err));
    if (pulse->beat) TRY(pulse->beat(pulse->arg, err));
    enum status st = remote_download(from, file, err);
    if (st == ST_NOINPUT) return ST_OK;
    if (st == ST_OK) st = remote_upload(file, to, err);
    unlink(file);
    return st;
}

static enum status copy_run(struct retiring *r, struct error *err)
{
    const char *run = r->index->run;
    if (!r->index->files.n) return ST_OK;
    snprintf(r->place, sizeof r->place, "%s/earlier/%.*s", r->spec->address, (int)strspn(run, "0123456789abcdef"), run);
    for (size_t i = 0; i < r->index->files.n; i++) TRY(copy_object(r, r->index->files.v[i].object, err));
    TRY(put_index(r->place, r->name, *r->index, err));
    log_line(LOG_INFO, "mirror", "the earlier run's mirror is now at %s", r->place);
    if (!is_own(r)) return ST_OK;
    r->marker->address = r->place;
    return marker_write(r->spec->run_dir, r->marker, err);
}

/* Sets *stays if this same Slurm job wrote the mirrored run on another host, before Slurm requeued it. The run is
 * then resumed despite --fresh. The writer's job id is read from its claim on the mirror, an object that clean-ups
 * never delete (generation.h). */
static enum status check_requeue(const struct retiring *r, bool *stays, struct error *err)
{
    const struct mirror_spec *spec = r->spec;
    *stays = false;
    if (!r->is_requeued || !spec->job || is_own(r)) return ST_OK;
    TRY(generation_is_of_job(spec->address, generation_of(r->name.text), spec->job, stays, err));
    if (*stays)
        log_line(LOG_WARN, "mirror",
                 "%s: this run is resumed despite --fresh, "
                 "because job %s wrote it before Slurm requeued the job",
                 spec->address, spec->job);
    return ST_OK;
}

static enum status retire(struct retiring *r, struct error *err)
{
    const struct mirror_spec *spec = r->spec;
    struct generation last;
    char run[17];
    bool stays;
    TRY(marker_read(spec->run_dir, &r->marker, err));
    TRY(index_read(spec->address, &r->name, &r->index, err));
    if (!r->index || index_is_vacant(r->index)) return ST_OK;
    TRY(check_requeue(r, &stays, err));
    if (stays) return ST_OK;
    enum status st = is_own(r) ? ST_OK : spec->accepts(spec->arg, r->index->config, err);
    if (st != ST_OK) return error_wrap(err, st, "%s", spec->address);
    TRY(generation_newest(spec->address, &last, err));
    const struct generation indexed = generation_of(r->name.text);
    const struct generation own = generation_after(generation_is_older(last, indexed) ? indexed : last);
    TRY(generation_claim(spec->address, own, spec->job, err));
    mem_free(r->index); /* the index is read again: the old job may have written a newer one before the takeover */
    TRY(index_read(spec->address, &r->name, &r->index, err));
    if (r->index) TRY(copy_run(r, err));
    snprintf(run, sizeof run, "%08" PRIx32 "%08" PRIx32, unique_number(), unique_number());
    TRY(put_index(spec->address, index_name(own, 1), (struct mirror_index){.run = run, .config = ""}, err));
    return generation_check(spec->address, own, err);
}

enum status mirror_retire(const struct mirror_spec *spec, bool is_requeued, struct error *err)
{
    struct retiring r = {.spec = spec, .is_requeued = is_requeued};
    enum status st = retire(&r, err);
    mem_free(r.marker);
    mem_free(r.index);
    return st;
}
