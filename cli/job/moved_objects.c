#include "cli/job/moved_objects.h"

#include "common/base/log.h"
#include "common/base/os/address.h"
#include "data/prepared/identity/log_file.h"
#include "data/raw/io/source_input.h"
#include "data/raw/objects/object_tree.h"
#include "data/raw/parquet/parquet_file.h"

/* Limits the wait for the object store that the data have moved from, which the run no longer needs. */
enum { FORMER_STORE_PATIENCE_S = 3 };

static bool has_moved_without_checksum(const struct run_files *f, const struct run_file *file)
{
    struct object_version version;
    uint64_t checksum;
    return !file->is_left_out && file->state.bytes && address_is(file->path) &&
           former_path(&f->former, file->source, file->path) != file->path &&
           object_tree_checksum(file->path, &version, &checksum, NULL) == ST_OK && !checksum;
}

static bool is_parquet(const char *path)
{
    char head[PARQUET_MAGIC_BYTES];
    struct source_input in;
    size_t n;
    if (source_input_open(path, &in, NULL) != ST_OK) return false;
    const enum status st = source_input_read(&in, 0, head, sizeof head, &n, NULL);
    source_input_close(&in);
    return st == ST_OK && parquet_file_has_magic(head, n);
}

static bool digest_has_contents(const struct data_cfg *data, const struct run_file *file)
{
    if (file->source->command.n) return true;
    return (file->source == &data->train || file->source == &data->valid.source) && !is_parquet(file->path);
}

/* Hashes samples of the object that the run has read. False if it is gone, or has been replaced. */
static bool sample_former(const char *former, const struct run_file *file, uint64_t *out)
{
    struct source_guard state;
    const struct remote_patience usual =
        remote_set_patience((struct remote_patience){.seconds = FORMER_STORE_PATIENCE_S});
    const bool is_sampled = source_guard_of_file(former, &state) && state.bytes == file->state.bytes &&
                            source_guard_seconds(&state) == source_guard_seconds(&file->state) &&
                            log_file_hash_stored(former, state.bytes, out, NULL) == ST_OK;
    remote_set_patience(usual);
    return is_sampled;
}

/* Whether a moved file of first's data source, from `first` on, has other sampled contents than the object at its
 * former address. It gives up at the first former object that cannot be read, since a store that no longer answers
 * would cost a timeout for each. */
static bool differ_from_former(const struct run_files *f, const struct run_file *first, struct buffer *why)
{
    for (const struct run_file *file = first; file < f->v + f->n && file->source == first->source; file++) {
        const char *former = former_path(&f->former, file->source, file->path);
        uint64_t then, now;
        if (!has_moved_without_checksum(f, file)) continue;
        if (!sample_former(former, file, &then) ||
            log_file_hash_stored(file->path, file->state.bytes, &now, NULL) != ST_OK)
            return false;
        if (now == then) continue;
        buffer_printf(why, "%s differs from %s, which the run read in its place", file->path, former);
        return true;
    }
    return false;
}

/* Finds the first moved object that differs from the one that the run has read. Returns its data source, and appends
 * a clause that names it. */
static const struct source_cfg *find_other(const struct run_files *f, struct buffer *why)
{
    const struct data_cfg *data = &f->now->data;
    const struct source_cfg *source = NULL;
    for (const struct run_file *file = f->v; file < f->v + f->n; file++) {
        if (file->source == source || !has_moved_without_checksum(f, file)) continue;
        source = file->source;
        if (digest_has_contents(data, file)) continue;
        if (source != &data->train) {
            if (differ_from_former(f, file, why)) return source;
        } else if (!data->one_pass && run_files_lack_recorded(f)) {
            /* A training file is gone, or its sampled bytes differ from those that the checkpoint records, so name
             * it in `why`. With data.one_pass this check is skipped, since fits_as_moved() in own_files.c has made
             * it already. */
            return run_files_explain(f, why);
        }
    }
    return NULL;
}

void moved_objects_warn(const struct run_files *f, const char *advice)
{
    const struct settings *s = f->now;
    struct buffer why = {0};
    const struct source_cfg *source = find_other(f, &why);
    if (source)
        log_line(LOG_WARN, "data", "%s: %s, so the model in %s is out of date; %s",
                 source == &s->data.train ? settings_train_key(s) : source->key,
                 why.failed ? "the files have changed" : why.text, s->run_dir,
                 advice ? advice : "the run goes on with these files; add --fresh to train from scratch");
    buffer_close(&why);
}
