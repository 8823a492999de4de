/* The array has the path, the size and the sampled hash of each file. */
#include "data/prepared/fit/counted_files.h"

#include <stdio.h>

#include "common/base/log.h"
#include "common/store/ckpt/manifest.h"
#include "data/prepared/identity/log_file.h"
#include "data/prepared/rows/packed.h"
#include "data/raw/io/source_guard.h"
#include "data/raw/raw_range.h"

#define WHAT "the files of the counters"

static enum status list_file(const char *path, struct buffer *out, struct error *err)
{
    struct source_guard state;
    if (!source_guard_of_file(path, &state)) return ST_OK;
    struct log_file f = {.path = path, .bytes = state.bytes};
    TRY(log_file_describe(&f, err));
    pack_string(out, path);
    pack_u64(out, f.bytes);
    pack_u64(out, f.hash);
    return packed_status(out, WHAT, err);
}

enum status counted_files_list(const struct source_cfg *source, struct buffer *out,
                               struct error *err)
{
    struct raw_ranges all;
    if (source_is_command(source)) return ST_OK;
    TRY(raw_ranges_list(source, UINT64_MAX, &all, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < all.n_files; i++)
        st = list_file(all.files[i], out, err);
    raw_ranges_close(&all);
    return st;
}

/* Releases up to 0.5.0 have no such array, so only the time can tell. */
static enum status warn_of_newer_files(struct ckpt *ckpt, const struct source_cfg *source,
                                       struct error *err)
{
    char manifest[PATH_MAX];
    struct source_guard saved, file;
    struct raw_ranges all;
    snprintf(manifest, sizeof manifest, "%s/" MANIFEST_NAME, ckpt_path(ckpt));
    if (!source_guard_of_file(manifest, &saved)) return ST_OK;
    TRY(raw_ranges_list(source, UINT64_MAX, &all, err));
    for (size_t i = 0; i < all.n_files; i++) {
        if (!source_guard_of_file(all.files[i], &file)) continue;
        if (file.modified_ns <= saved.modified_ns) continue;
        log_line(
            LOG_WARN, "hot",
            "hot start: the states of counters are counted from the earlier run's files, "
            "but %s is newer than the checkpoint; they lack any rows that it has lost",
            all.files[i]);
        break;
    }
    raw_ranges_close(&all);
    return ST_OK;
}

struct selection {
    struct list_cfg intact; /* as patterns */
    size_t n_lost;
    const char *lost; /* one of them */
};

static enum status check_files(struct unpacker u, struct arena *arena,
                               struct selection *out, struct error *err)
{
    size_t most_files = u.left / (3 * sizeof(uint64_t));
    ARENA_ARRAY(arena, out->intact.v, most_files + 1);
    while (out->intact.v && u.left) {
        char pattern[2 * PATH_MAX];
        struct log_file f = {.path = unpack_string(&u)};
        f.bytes = unpack_u64(&u);
        f.hash = unpack_u64(&u);
        if (u.bad)
            return error_set(err, ST_NOINPUT,
                             "the array '" COUNTED_FILES_ARRAY "' is damaged");
        if (log_file_check(&f, NULL) != ST_OK) {
            out->lost = f.path;
            out->n_lost++;
            continue;
        }
        log_file_pattern(f.path, pattern);
        out->intact.v[out->intact.n++] = arena_strdup(arena, pattern);
    }
    return arena_status(arena, WHAT, err);
}

enum status counted_files_select(struct ckpt *ckpt, struct source_cfg *source,
                                 struct arena *arena, struct error *err)
{
    const struct named_array *a = ckpt_find_state(ckpt, COUNTED_FILES_ARRAY);
    struct selection s = {.intact.at = source->files.at};
    if (!a || a->type != DTYPE_U8 || !a->rows)
        return warn_of_newer_files(ckpt, source, err);
    TRY(check_files((struct unpacker){a->data, a->rows, false}, arena, &s, err));
    if (!s.intact.n)
        return error_set(err, ST_NOINPUT, "%s has changed or is gone", s.lost);
    if (s.n_lost)
        log_line(
            LOG_WARN, "hot",
            "hot start: the counters lack the rows of %zu of the earlier run's %zu files, "
            "such as %s, which has changed or is gone; "
            "raise data.join_memory, so that checkpoints keep the states",
            s.n_lost, s.n_lost + s.intact.n, s.lost);
    source->files = s.intact;
    return ST_OK;
}
