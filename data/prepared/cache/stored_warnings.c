/* Packs warnings behind a cached segment's parse report (stored_warnings.h). The bytes are: the report, the warnings
 * about the segment's own range of a file, the warnings that all segments share, and the report's length. Each of
 * the two sets of warnings ends with the files that they or the bad rows name. A file is stored as its path and its
 * `role`, a number that identifies it even after it has moved (inputs.h). */
#include "data/prepared/cache/stored_warnings.h"

#include <stdio.h>

#include "common/config/config.h"
#include "data/raw/bad_row_paths.h"

#define WHAT "the warnings of a segment"

/* ---- the files that a segment may name ---- */

struct named_file {
    uint64_t role;
    const char *path; /* "" if the segment has no such file */
};

/* Returns the index in in->files from which on every cached segment depends on the files. If counters read earlier
 * rows, that is 0, since a row's counters may depend on any file of the source. */
static size_t first_shared_file(const struct inputs *in)
{
    return counters_read_earlier_rows(&in->spec->schema->settings->data) ? 0 : in->n_files;
}

static const char *first_pattern(const struct source_cfg *source)
{
    return source->files.n ? source->files.v[0] : "";
}

/* Gives the i-th path that a cached segment's warnings may name, or returns false after the last. The order is: the
 * segment's own raw file, the files that all segments depend on, each join's file pattern, and the source's pattern.
 *
 * Each path comes with a `role`, a number by which a later run finds it even if it has moved. The files that all
 * segments depend on have theirs from inputs.h. The other paths are numbered from UINT64_MAX downwards, so that the
 * numbers cannot clash. */
static bool nth_file(const struct segment_files *files, size_t i, struct named_file *out)
{
    const struct inputs *in = files->in;
    if (!i) {
        *out = (struct named_file){UINT64_MAX, files->own ? files->own : ""};
        return true;
    }
    const size_t first = first_shared_file(in), file = first + i - 1;
    if (file < in->n_all) {
        *out = (struct named_file){in->files[file].role, in->files[file].path};
        return true;
    }
    const struct data_cfg *data = &in->spec->schema->settings->data;
    const size_t j = file - in->n_all;
    const struct source_cfg *source = j < data->n_joins ? &data->joins[j].source : in->spec->source;
    *out = (struct named_file){UINT64_MAX - 1 - j, first_pattern(source)};
    return j < data->n_joins + !first;
}

static bool is_other_file(const void *segment_files, const char *path)
{
    const struct segment_files *files = segment_files;
    struct named_file f;
    for (size_t i = 0; nth_file(files, i, &f); i++)
        if (!strcmp(f.path, path)) return false;
    for (size_t i = 0; i < files->in->n_files; i++)
        if (!strcmp(files->in->files[i].path, path)) return true;
    return false;
}

struct read_warnings stored_warnings_begin(const struct segment_files *files)
{
    return (struct read_warnings){.ignores = is_other_file, .arg = files};
}

/* ---- packing ---- */

void stored_warnings_pack(const struct read_warnings *all, struct buffer *out)
{
    pack_u64(out, all->n);
    for (size_t i = 0; i < all->n; i++) {
        pack_u64(out, all->v[i].key);
        pack_u64(out, all->v[i].count);
        pack_string(out, all->v[i].topic);
        pack_string(out, all->v[i].text);
        pack_string(out, all->v[i].path);
    }
    out->failed |= all->failed;
}

void stored_warnings_unpack(struct unpacker *u, struct read_warnings *to)
{
    for (uint64_t n = unpack_u64(u); n && !u->bad; n--) {
        struct collected_warning w = {.key = unpack_u64(u)};
        w.count = unpack_u64(u);
        snprintf(w.topic, sizeof w.topic, "%s", unpack_string(u));
        snprintf(w.text, sizeof w.text, "%s", unpack_string(u));
        snprintf(w.path, sizeof w.path, "%s", unpack_string(u));
        if (!u->bad) read_warnings_add(to, &w);
    }
}

enum status stored_warnings_unite(const struct team *team, struct read_warnings *own, struct error *err)
{
    struct buffer message = {0};
    stored_warnings_pack(own, &message);
    read_warnings_close(own);
    const enum status st = team_concatenate(team, &message, err);
    for (struct unpacker u = unpacker_of(&message); st == ST_OK && u.left && !u.bad;) stored_warnings_unpack(&u, own);
    buffer_close(&message);
    return st;
}

/* ---- storing ---- */

/* Tells whether a warning's path, or the text of a bad row, names this path. */
typedef bool names_path(const char *text, const char *path);

static bool is_same_path(const char *text, const char *path)
{
    return !strcmp(text, path);
}

/* Finds the input file of the segment that `text`, from a warning or a bad row, refers to. Packs that file's path,
 * and its `role`, the number by which a later run finds it if it has moved (inputs.h). If `text` refers to no such
 * file, the packed path is empty. */
static void pack_named_file(struct segment_files files, bool is_shared, const char *text, names_path *names,
                            struct buffer *out)
{
    struct named_file f, found = {0, ""};
    if (is_shared) files.own = NULL;
    for (size_t i = 0; *text && !*found.path && nth_file(&files, i, &f); i++)
        if (names(text, f.path)) found = f;
    pack_u64(out, found.role);
    pack_string(out, found.path);
}

enum status stored_warnings_append(const struct segment_files *files, const struct read_warnings *own,
                                   const struct read_warnings *shared, struct buffer *report, struct error *err)
{
    struct buffer tail = {0};
    for (int is_shared = 0; is_shared < 2; is_shared++) {
        const struct read_warnings *warnings = is_shared ? shared : own;
        const struct bad_rows *bad = parse_report_bad_rows(report, is_shared);
        stored_warnings_pack(warnings, &tail);
        for (size_t i = 0; i < warnings->n; i++)
            pack_named_file(*files, is_shared, warnings->v[i].path, is_same_path, &tail);
        for (size_t i = 0; bad && i < bad->n_shown; i++) {
            pack_named_file(*files, is_shared, bad->shown[i], bad_row_is_in, &tail);
            pack_named_file(*files, true, bad->shown[i], bad_row_is_joined_from, &tail);
        }
    }
    pack_u64(&tail, report->n);
    pack(report, tail.text, tail.n);
    report->failed |= tail.failed;
    buffer_close(&tail);
    return packed_status(report, WHAT, err);
}

/* ---- reading back ---- */

/* Unpacks a file that a stored warning names. Returns the path that this file has now, or NULL if there is none. */
static const char *unpack_present_path(const struct segment_files *files, struct unpacker *u, const char **former)
{
    const uint64_t role = unpack_u64(u);
    struct named_file f;
    *former = unpack_string(u);
    for (size_t i = 0; **former && nth_file(files, i, &f); i++)
        if (f.role == role) return f.path;
    return NULL;
}

/* Unpacks warnings into `to`, with the present paths of their files. Every segment repeats the shared warnings, so
 * their counts are not added up. */
static void take_warnings(const struct segment_files *files, bool is_shared, struct unpacker *u,
                          struct read_warnings *to)
{
    struct read_warnings stored = {0};
    stored_warnings_unpack(u, &stored);
    for (size_t i = 0; i < stored.n; i++) {
        struct collected_warning *w = &stored.v[i];
        const char *former, *now = unpack_present_path(files, u, &former);
        if (now) snprintf(w->path, sizeof w->path, "%s", now);
        if (!is_shared || !read_warnings_find(to, w->key)) read_warnings_add(to, w);
    }
    to->failed |= stored.failed;
    read_warnings_close(&stored);
}

enum status stored_warnings_take(struct stored_warnings *all, const struct segment_files *files, struct buffer *report,
                                 struct error *err)
{
    uint64_t n = UINT64_MAX;
    TRY(packed_status(report, WHAT, err));
    if (report->n >= sizeof n) memcpy(&n, report->text + report->n - sizeof n, sizeof n);
    struct unpacker u = unpacker_of(report);
    if (unpack(&u, n, 1)) report->n = n;
    for (int is_shared = 0; is_shared < 2; is_shared++) {
        struct read_warnings *to = is_shared ? &all->shared : &all->of_ranges;
        struct bad_rows *bad = parse_report_bad_rows(report, is_shared);
        take_warnings(files, is_shared, &u, to);
        if (to->failed) return mem_error(err, WHAT, sizeof *to->v);
        for (size_t i = 0; bad && i < bad->n_shown; i++) {
            const char *former, *now = unpack_present_path(files, &u, &former);
            if (now) bad_row_move(bad, i, former, now);
            now = unpack_present_path(files, &u, &former);
            if (now) bad_row_move_joined(bad, i, former, now);
        }
    }
    return u.bad ? error_set(err, ST_INTERNAL, WHAT " are truncated") : ST_OK;
}

/* Logs each stored warning once. The pass that computes the counters reads the same rows as the parser, so both may
 * have given the same warning. Only the parser's is logged then. */
void stored_warnings_log(const struct stored_warnings *all)
{
    for (size_t i = 0; i < all->shared.n; i++)
        if (!read_warnings_find(&all->of_ranges, all->shared.v[i].key))
            read_warnings_log(&(struct read_warnings){.v = &all->shared.v[i], .n = 1});
    read_warnings_log(&all->of_ranges);
}

void stored_warnings_close(struct stored_warnings *all)
{
    read_warnings_close(&all->of_ranges);
    read_warnings_close(&all->shared);
}
