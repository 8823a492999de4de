#include "data/prepared/identity/eval_copies.h"

#include <string.h>

#include "common/base/mem.h"
#include "data/prepared/identity/copied_files.h"
#include "data/raw/io/source_guard.h"
#include "data/raw/listing/former_paths.h"
#include "data/raw/raw.h"

static const char *part_of(const char *path, bool only_name)
{
    const char *slash = only_name ? strrchr(path, '/') : NULL;
    return slash ? slash + 1 : path;
}

/* Marks the paths that are among those in `read`, and returns whether there is one. */
static bool mark_read(struct text read, const char *const *paths, size_t n, bool only_names, bool *is_read)
{
    bool has_any = false;
    for (size_t at = 0; at < read.n; at += strlen(read.s + at) + 1) {
        const char *part = part_of(read.s + at, only_names);
        for (size_t i = 0; i < n; i++)
            if (!strcmp(part_of(paths[i], only_names), part)) has_any = is_read[i] = true;
    }
    return has_any;
}

/* Drops the paths that are no regular files or objects, because a pipe can be read only once. */
static size_t keep_regular(const char **paths, size_t n)
{
    struct source_guard unused;
    size_t kept = 0;
    for (size_t i = 0; i < n; i++)
        if (source_guard_of_file(paths[i], &unused)) paths[kept++] = paths[i];
    return kept;
}

static enum status find_copies(const struct eval_copies_spec *spec, const char *const *paths, size_t n,
                               struct copied_files *out, struct error *err)
{
    const size_t threads = spec->settings->cluster.threads;
    bool *is_read = mem_zeroed(n + 1, sizeof *is_read);
    if (!is_read) return mem_error(err, "the comparison of the files", n);
    enum status st = copied_files_among(paths, is_read, n, threads, out, err);
    /* The run's paths are searched only once a copy is found, since they may be very many. */
    if (st == ST_OK && out->n &&
        (mark_read(spec->read, paths, n, false, is_read) || mark_read(spec->read, paths, n, true, is_read))) {
        mem_free(out->v);
        st = copied_files_among(paths, is_read, n, threads, out, err);
    }
    mem_free(is_read);
    return st;
}

enum status eval_copies_leave_out(const struct eval_copies_spec *spec, bool *has_any, struct error *err)
{
    const struct source_cfg *source = spec->source;
    struct copied_files copies = {0};
    const char **paths;
    size_t n;
    if (source->named.given && !spec->is_test) return ST_OK;
    if (!source->files.n || raw_expand(source, &paths, &n, NULL) != ST_OK) return ST_OK;
    enum status st = n > 1 ? find_copies(spec, paths, keep_regular(paths, n), &copies, err) : ST_OK;
    if (st == ST_OK) st = copied_files_leave_out_of(source, &copies, err);
    if (st == ST_OK && spec->warns) copied_files_warn(source->named.given ? "the test files" : source->key, &copies);
    if (has_any && copies.n) *has_any = true;
    mem_free(copies.v);
    mem_free(paths);
    return st;
}

bool eval_copies_has_own_files(const struct settings *s, const struct source_cfg *source)
{
    return source->files.n && !former_patterns_are_same(&source->files, &s->data.train.files);
}
