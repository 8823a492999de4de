#include "serve/versions/admission.h"

#include <stdio.h>

#include "common/base/os/file.h"
#include "common/store/unfinished_run.h"

static enum status run_has_finished(UNUSED struct destination *d, struct new_version *v, struct error *err)
{
    return unfinished_run_refuse(v->run, err);
}

/* Refuses a destination that is a single version and not a folder of versions. A server ignores the subfolders of a
 * folder that has a model file of its own. */
static enum status holds_versions(struct destination *d, UNUSED struct new_version *v, struct error *err)
{
    char file[PATH_MAX];
    snprintf(file, sizeof file, "%s/" BUNDLE_FILE, d->folder.dir);
    if (!d->index.is_one_version && !file_exists(file)) return ST_OK;
    return destination_refuse_single_version(*d->address ? d->address : d->folder.dir, err);
}

static enum status address_is_ours(struct destination *d, UNUSED struct new_version *v, struct error *err)
{
    return *d->address ? destination_begin_generation(d, err) : ST_OK;
}

static enum status folder_is_ours(struct destination *d, UNUSED struct new_version *v, struct error *err)
{
    return destination_lock(d, err);
}

/* Gives the new version the same model name as the version that is being served. That name is read from the local
 * folder of versions. An export to object storage has only an empty temporary folder, so it reads the name from the
 * store. */
static enum status keeps_served_name(struct destination *d, struct new_version *v, UNUSED struct error *err)
{
    if (!v->name) return ST_OK;
    d->served = d->is_temporary ? model_name_in_store(&d->index) : model_name_in_folder(d->folder.dir, &d->served);
    if (model_name_is_valid(d->served.name)) v->name = d->served.name;
    return ST_OK;
}

static enum status number_is_highest(struct destination *d, struct new_version *v, UNUSED struct error *err)
{
    const uint64_t newest = destination_newest(d);
    if (!v->has_given_number && v->number <= newest) v->number = newest + 1;
    return ST_OK;
}

static enum status number_is_free(struct destination *d, struct new_version *v, struct error *err)
{
    return destination_check_free(d, v->number, err);
}

enum { EXPORT = 1 << WRITER_EXPORT, REISSUE = 1 << WRITER_REISSUE, JOB = 1 << WRITER_JOB };

/* The checks that a new version must pass, each with the stage at which it runs and the kinds of writer that it
 * applies to. Only for exports does a check choose the version's number. A training job must record that number in
 * its journal before it writes the version, so it takes destination_newest() + 1 itself. */
static const struct check {
    enum admission_stage stage;
    unsigned writers;
    enum status (*ensure)(struct destination *d, struct new_version *v, struct error *err);
} checks[] = {
    {ADMIT_WRITER, EXPORT, run_has_finished},
    {ADMIT_WRITER, EXPORT | REISSUE | JOB, holds_versions},
    {ADMIT_WRITER, JOB, address_is_ours},
    {ADMIT_WRITER, JOB, folder_is_ours},
    {ADMIT_PLAN, JOB, folder_is_ours}, /* checked again: somebody may have removed the folder */
    {ADMIT_PLAN, EXPORT | REISSUE | JOB, keeps_served_name},
    {ADMIT_PLAN, EXPORT | REISSUE, number_is_highest},
    {ADMIT_PLAN, EXPORT | REISSUE, number_is_free},
    {ADMIT_FILES, EXPORT | REISSUE | JOB, destination_check_erasures},
    {ADMIT_FILES, EXPORT | REISSUE | JOB,
     destination_record_erasures}, /* records the erased ids before the version appears, in case of a crash */
};

enum status admission_check(struct destination *d, enum admission_stage stage, struct new_version *v, struct error *err)
{
    for (const struct check *c = checks; c < checks + sizeof checks / sizeof *checks; c++)
        if (c->stage == stage && c->writers & 1U << d->writer) TRY(c->ensure(d, v, err));
    return ST_OK;
}
