/* Each upload begins with a listing. It shows which parts the store lacks, even if somebody has
 * removed them, what there is to remove, and whether a later job has started. Nothing depends on
 * that last check being in time, since a job never writes outside its generation, and never removes
 * anything from a later one. */
#include "serve/publish/bucket_publisher.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/background.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "serve/bucket/bucket_cache.h"
#include "serve/bucket/bucket_upload.h"

#define CLAIM_FILE "STARTED"

/* Training waits for an upload, so a job that can try again later does not insist. */
static const double PATIENCE_S = 5;

/* After the store has failed, a thread waits for it to answer again. Until then uploads fail at once,
 * since each could otherwise stop training for as long as a silent store takes to time out. */
struct outage {
    struct background thread; /* runs during an outage, and until its end is noticed */
    atomic_bool is_over, stop;
    struct error why;
};

struct bucket_publisher {
    char address[PATH_MAX];
    struct bucket_cache cache; /* of the local folder */
    uint64_t generation;
    char name[BUCKET_GENERATION_NAME], folder[PATH_MAX]; /* of the generation */
    struct bucket_index index; /* from just before the last upload, ... */
    uint64_t uploaded;         /* ... which was of this version */
    struct outage outage;
};

/* ---- outages ---- */

static void *await_store(void *publisher)
{
    struct bucket_publisher *p = publisher;
    struct bucket_index index;
    struct error why;
    remote_set_patience((struct remote_patience){INFINITY, &p->outage.stop});
    enum status ignored = bucket_index_read(p->address, &index, &why);
    (void)ignored; /* a refusal is an answer too, and the next upload reports it */
    bucket_index_close(&index);
    atomic_store(&p->outage.is_over, true);
    return NULL;
}

static void begin_outage(struct bucket_publisher *p, const struct error *why)
{
    p->outage.why = *why;
    *p->outage.why.hint = '\0'; /* it is about the patience of commands */
    atomic_store(&p->outage.is_over, false);
    atomic_store(&p->outage.stop, false);
    /* Without the thread, the next upload asks the store itself. */
    enum status ignored =
        background_start(&p->outage.thread, "outage", "a thread", await_store, p, NULL);
    (void)ignored;
}

static void end_outage(struct bucket_publisher *p)
{
    atomic_store(&p->outage.stop, true);
    background_join(&p->outage.thread);
}

static bool is_in_outage(const struct bucket_publisher *p)
{
    return p->outage.thread.running && !atomic_load(&p->outage.is_over);
}

/* ---- the start ---- */

static enum status list(struct bucket_publisher *p, struct error *err)
{
    bucket_index_close(&p->index);
    return bucket_index_read(p->address, &p->index, err);
}

static enum status claim_generation(struct bucket_publisher *p, struct error *err)
{
    static const char text[] = "A job that publishes with mtps has started.\n";
    char claim[PATH_MAX];
    TRY(list(p, err));
    TRY(bucket_check_writable(&p->index, p->address, err));
    p->generation = bucket_generation_after(p->index.generation);
    bucket_generation_name(p->generation, p->name);
    TRY(bucket_join(p->folder, p->address, p->name, err));
    TRY(bucket_join(claim, p->folder, CLAIM_FILE, err));
    TRY(remote_put(claim, text, strlen(text), err));
    log_line(LOG_INFO, "publish", "versions go to %s", p->folder);
    return ST_OK;
}

static void warn_of_damage(void *unused, uint64_t version, const struct error *why)
{
    (void)unused;
    log_line(LOG_WARN, "publish", "version %" PRIu64 " cannot be read: %s", version,
             why->text);
}

/* An empty folder stands for a version that cannot be read, so that its number is not used again. */
static enum status reserve_number(const struct bucket_publisher *p, uint64_t version,
                                  struct error *err)
{
    char name[24], path[PATH_MAX];
    snprintf(name, sizeof name, "%" PRIu64, version);
    TRY(bucket_join(path, p->cache.files.dir, name, err));
    return version ? file_mkdirs(path, err) : ST_OK;
}

static enum status start(struct bucket_publisher *p, const char *address, const char *dir,
                         struct error *err)
{
    const struct bucket_reader newest = {.n_versions = 1, .refuse = warn_of_damage};
    snprintf(p->address, sizeof p->address, "%s", address);
    TRY(bucket_cache_open(&p->cache, p->address, dir, err));
    TRY(claim_generation(p, err));
    TRY(bucket_cache_update(&p->cache, &newest, err));
    return reserve_number(p, p->cache.newest, err);
}

enum status bucket_publisher_open(const char *address, const char *dir,
                                  struct bucket_publisher **out, struct error *err)
{
    struct bucket_publisher *p = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, address, sizeof *p);
    enum status st = start(p, address, dir, err);
    if (st == ST_OK)
        *out = p;
    else
        bucket_publisher_close(p);
    return st;
}

void bucket_publisher_close(struct bucket_publisher *p)
{
    if (!p) return;
    end_outage(p);
    bucket_index_close(&p->index);
    bucket_cache_close(&p->cache);
    mem_free(p);
}

/* ---- uploading ---- */

static enum status check_generation(const struct bucket_publisher *p, struct error *err)
{
    char later[BUCKET_GENERATION_NAME];
    if (p->index.generation <= p->generation) return ST_OK;
    bucket_generation_name(p->index.generation, later);
    error_set(err, ST_BUSY, "%s: a job that started later publishes there now, as %s",
              p->address, later);
    return error_hint(err, ST_BUSY,
                      "stop this job, or restart it to take the address back");
}

/* An export with a number as high as the candidate's is what servers take. It is fetched, so that
 * the job must match it like any version that another job has put into its folder. */
static enum status check_exports(struct bucket_publisher *p, uint64_t number,
                                 struct error *err)
{
    const struct bucket_version *v = p->index.versions, *end = v + p->index.n_versions;
    while (v < end && v->generation) v++;
    if (v == end || v->number < number) return ST_OK;
    enum status st = bucket_files_fetch(&p->cache.files, v, false, err);
    if (st != ST_OK && st != ST_DATA && st != ST_NOINPUT) return st;
    TRY(reserve_number(p, v->number, err));
    return error_set(err, ST_CANTCREATE,
                     "%s: version %" PRIu64 " has been exported there meanwhile",
                     p->address, v->number);
}

static enum status upload_part(const struct bucket_publisher *p, const char *id,
                               struct error *err)
{
    char name[64], path[PATH_MAX], object[PATH_MAX];
    uint64_t bytes;
    snprintf(name, sizeof name, PARTS_FOLDER "/%s" PARTS_SUFFIX, id);
    TRY(bucket_join(path, p->cache.files.dir, name, err));
    TRY(bucket_join(object, p->name, name, err));
    TRY(file_size(path, &bytes, err));
    const struct remote_entry *there = bucket_index_object(&p->index, object);
    if (there && there->info.bytes == bytes) return ST_OK;
    return bucket_upload_file(p->cache.files.dir, p->folder, name, err);
}

static enum status upload(struct bucket_publisher *p, const struct bucket_publication *v,
                          struct error *err)
{
    TRY(list(p, err));
    TRY(check_generation(p, err));
    TRY(check_exports(p, v->number, err));
    for (size_t i = 0; i < v->parts->n; i++) TRY(upload_part(p, v->parts->v[i], err));
    return bucket_upload_version(v->temp, p->folder, v->number, err);
}

enum status bucket_publisher_upload(struct bucket_publisher *p,
                                    const struct bucket_publication *v, struct error *err)
{
    if (!v->is_tried_again || !is_in_outage(p)) {
        const struct remote_patience patience = {v->is_tried_again ? PATIENCE_S : 0,
                                                 NULL};
        end_outage(p);
        const struct remote_patience before = remote_set_patience(patience);
        enum status st = upload(p, v, err);
        remote_set_patience(before);
        p->uploaded = v->number;
        if (st != ST_IO || !v->is_tried_again) return st;
        begin_outage(p, err);
    }
    *err = p->outage.why;
    return ST_IO;
}

/* ---- removing ---- */

/* The published versions from before the upload that stay. */
struct kept_versions {
    struct key_set numbers, generations;
};

static bool is_in_local_folder(const struct bucket_publisher *p, const char *object)
{
    char path[PATH_MAX];
    const char *name = strchr(object, '/') + 1;
    return bucket_join(path, p->cache.files.dir, name, NULL) != ST_OK ||
           file_exists(path);
}

/* The local folder vouches for the parts of this generation, so a version that it lacks must go.
 * That is one whose upload has succeeded after it was given up. */
static bool list_kept(const struct bucket_publisher *p, size_t keep,
                      struct kept_versions *out)
{
    for (size_t i = 0; i < p->index.n_versions && out->numbers.n + 1 < keep; i++) {
        const struct bucket_version *v = &p->index.versions[i];
        if (!v->generation || v->number >= p->uploaded) continue;
        const char *object = v->file + strlen(v->folder) - strlen(p->name);
        if (v->generation == p->generation && !is_in_local_folder(p, object)) continue;
        if (key_set_add(&out->numbers, v->number) == SET_NONE ||
            key_set_add(&out->generations, v->generation) == SET_NONE)
            return false;
    }
    return true;
}

/* Versions never share parts across generations, so those of an earlier one go with its last
 * version. */
static bool is_needed(const struct bucket_publisher *p, const struct kept_versions *kept,
                      const char *object, struct bucket_name name)
{
    bool is_own = name.generation == p->generation;
    if (!name.generation) return true;
    if (is_own && name.version == p->uploaded) return true;
    if (name.version)
        return key_set_find(&kept->numbers, name.version) != SET_NONE &&
               bucket_index_version(&p->index, name.version)->generation ==
                   name.generation;
    if (is_own) return !name.part || is_in_local_folder(p, object);
    return key_set_find(&kept->generations, name.generation) != SET_NONE;
}

static enum status remove_objects(const struct bucket_publisher *p,
                                  const struct kept_versions *kept, bool model_files,
                                  struct error *err)
{
    char address[PATH_MAX];
    for (size_t i = 0; i < p->index.objects.n; i++) {
        const char *object = p->index.objects.v[i].name;
        const struct bucket_name name = bucket_name_parse(object);
        if (name.is_model != model_files || is_needed(p, kept, object, name)) continue;
        TRY(bucket_join(address, p->address, object, err));
        TRY(remote_remove(address, err));
    }
    return ST_OK;
}

/* The model files go first, so that every version that is listed has all its parts. */
enum status bucket_publisher_trim(struct bucket_publisher *p, size_t keep,
                                  struct error *err)
{
    struct kept_versions kept = {0};
    struct remote_patience before =
        remote_set_patience((struct remote_patience){.seconds = PATIENCE_S});
    enum status st = list_kept(p, keep, &kept) ? ST_OK : mem_error(err, p->address, keep);
    if (st == ST_OK) st = remove_objects(p, &kept, true, err);
    if (st == ST_OK) st = remove_objects(p, &kept, false, err);
    remote_set_patience(before);
    key_set_close(&kept.numbers);
    key_set_close(&kept.generations);
    return st;
}
