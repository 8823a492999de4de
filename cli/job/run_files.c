#include "cli/job/run_files.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/sets.h"
#include "common/config/print/flat.h"
#include "common/store/ckpt/manifest.h"
#include "data/prepared/cache/digest.h"
#include "data/raw/listing/left_out.h"
#include "data/raw/raw.h"
#include "data/raw/raw_path.h"

#define WHAT "the run's files"

/* ---- the sources ---- */

/* Returns data source i: first those that the checkpoint's digest covers, then data.eval, and then NULL. */
static const struct source_cfg *source_at(const struct data_cfg *data, size_t i)
{
    if (i == 0) return &data->train;
    if (i == 1) return &data->valid.source;
    if (i - 2 < data->n_joins) return &data->joins[i - 2].source;
    return i - 2 == data->n_joins ? &data->eval : NULL;
}

static bool names(const struct source_cfg *source, const char *path)
{
    for (size_t i = 0; i < source->files.n; i++)
        if (!strcmp(source->files.v[i], path)) return true;
    return false;
}

/* Whether data source i has the same file patterns now as in the checkpoint's configuration, apart from their
 * directory. With data.holdout, the test rows come from the training files, so the training patterns are compared
 * for data.eval. */
static bool has_like_patterns(const struct run_files *f, size_t i)
{
    if (source_at(&f->now->data, i) == &f->now->data.eval && f->now->holdout) i = 0;
    const struct source_cfg *then = source_at(&f->then->data, i), *now = source_at(&f->now->data, i);
    /* Test files under another directory count as moved only if training files have moved too. Otherwise the user
     * has named different test files. */
    if (then && now == &f->now->data.eval && !f->former.moved.n)
        return former_patterns_name_same(&then->files, &now->files);
    return then && former_patterns_are_alike(&then->files, &now->files);
}

static enum status guess_former_paths(struct run_files *f, size_t i, const char *const *paths, size_t n,
                                      struct error *err)
{
    const struct source_cfg *then = source_at(&f->then->data, i), *now = source_at(&f->now->data, i);
    if (!then || former_patterns_are_same(&then->files, &now->files)) return ST_OK;
    for (size_t k = 0; k < n; k++) {
        char guess[PATH_MAX];
        former_path_guess(&then->files, &now->files, paths[k], guess);
        if (!strcmp(guess, paths[k])) continue;
        const char *former = arena_strdup(&f->arena, guess);
        TRY(arena_status(&f->arena, WHAT, err));
        TRY(former_paths_add(&f->former, now, paths[k], former, err));
    }
    return ST_OK;
}

static enum status add_source(struct run_files *f, size_t i, struct error *err)
{
    const struct source_cfg *source = source_at(&f->now->data, i);
    const bool is_alike = has_like_patterns(f, i);
    const char **paths;
    size_t n;
    if (!source->files.n || raw_expand(source, &paths, &n, NULL) != ST_OK) return ST_OK;
    if (!arena_own(&f->arena, (void *)paths, n, sizeof *paths)) return arena_status(&f->arena, WHAT, err);
    TRY(ARRAY_NEED(f->v, f->capacity, f->n + n, WHAT, err));
    for (size_t k = 0; k < n; k++) {
        struct run_file file = {.path = paths[k],
                                .source = source,
                                .n_behind = n - 1 - k,
                                .may_be_new = is_alike && !names(source, paths[k])};
        if (source_guard_of_file(file.path, &file.state)) f->v[f->n++] = file;
    }
    return guess_former_paths(f, i, paths, n, err);
}

enum status run_files_pair_with_stored(const struct run_files *f, struct ckpt *ckpt, struct former_paths *out,
                                       struct error *err)
{
    const struct named_array *stored = ckpt_find_state(ckpt, DIGEST_PATHS_ARRAY);
    if (!stored || stored->type != DTYPE_U8 || !stored->rows) return ST_OK;
    const char *former = stored->data, *end = former + stored->rows;
    if (end[-1]) return ST_OK;
    for (const struct run_file *file = f->v; file < f->v + f->n && former < end; file++) {
        if (file->is_left_out) continue;
        if (strcmp(file->path, former) != 0) TRY(former_paths_add(out, file->source, file->path, former, err));
        former += strlen(former) + 1;
    }
    return ST_OK;
}

/* ---- the record ---- */

static const struct learnt_file *first_entry(const struct run_files *f)
{
    return f->record->files + f->record->n_earlier;
}

/* Returns how many files the checkpoint records for the run itself, without those of earlier runs. It is 0 if that
 * list is incomplete, and so of no use. */
static size_t count_entries(const struct run_files *f)
{
    const size_t n = f->record->n_files - f->record->n_earlier;
    return learnt_lacks_own_files(f->record) ? 0 : n;
}

/* Classifies the training files by comparing them with those that the checkpoint records. One that cannot be read is
 * left for the training to report. */
static enum status classify(const struct run_files *f, struct arena *arena, struct file_classes *out, struct error *err)
{
    const char **paths;
    ARENA_ARRAY(arena, paths, f->n_train + 1);
    TRY(arena_status(arena, WHAT, err));
    for (size_t i = 0; i < f->n_train; i++) paths[i] = f->v[i].path;
    const struct file_index index = {first_entry(f), .n = count_entries(f)};
    const enum status st = file_classes_make(index, paths, f->n_train, arena, out, NULL);
    return st == ST_NOMEM ? mem_error(err, WHAT, f->n_train) : ST_OK;
}

/* Finds out for each training file whether the run has read it. An ordinary resume finds the checkpoint's recorded
 * sizes in their order, and reads no file. Empty files are not recorded. */
static enum status find_origins(struct run_files *f, struct error *err)
{
    struct file_classes c;
    size_t n = 0, n_alike = 0;
    for (struct run_file *file = f->v; file < f->v + f->n_train; file++) {
        if (!file->state.bytes || !count_entries(f)) continue;
        n_alike += n < count_entries(f) && file->state.bytes == first_entry(f)[n].bytes;
        n++;
        file->origin = FILE_OF_RUN;
    }
    if (n_alike == n && n == count_entries(f)) return ST_OK;
    TRY(classify(f, &f->arena, &c, err));
    for (size_t i = 0; i < f->n_train; i++) {
        const struct file_match m = c.files[i].match;
        if (m.relation != FILE_SAME && f->v[i].state.bytes) f->v[i].origin = FILE_UNRECORDED;
        if (m.relation == FILE_SAME && c.fates[m.entry].n_files > 1)
            f->v[i].origin = FILE_IN_DOUBT; /* of two equal files, either may be the new one */
    }
    for (size_t i = 0; i < count_entries(f); i++) f->lacks_file |= c.fates[i].closest != FILE_SAME;
    return ST_OK;
}

enum status run_files_match_record(struct run_files *f, bool *out, struct error *err)
{
    struct file_classes c;
    TRY(classify(f, &f->arena, &c, err));
    *out = count_entries(f) > 0;
    for (size_t i = 0; i < count_entries(f); i++) *out &= c.fates[i].n_files == 1;
    for (size_t i = 0; i < f->n_train; i++) *out &= !f->v[i].state.bytes || c.files[i].match.relation == FILE_SAME;
    return ST_OK;
}

enum status run_files_recorded_rows(struct ckpt *ckpt, uint64_t *out, struct error *err)
{
    struct run_files f = {0};
    TRY(learnt_create(&f.record, err));
    const enum status st = learnt_read(f.record, ckpt, LEARNT_ARRAY, err);
    *out = 0;
    for (size_t i = 0; st == ST_OK && i < count_entries(&f); i++)
        if (first_entry(&f)[i].end_row != LEARNT_UNCOUNTED) *out += first_entry(&f)[i].end_row;
    learnt_destroy(f.record);
    return st;
}

enum status run_files_open(const struct settings *now, struct ckpt *ckpt, struct run_files *out, struct error *err)
{
    char manifest[PATH_MAX];
    struct source_guard written;
    *out = (struct run_files){.now = now};
    snprintf(manifest, sizeof manifest, "%s/" MANIFEST_NAME, ckpt_path(ckpt));
    TRY(source_guard_take(manifest, &written, err));
    out->written_ns = written.modified_ns;
    TRY(settings_parse(ckpt_meta(ckpt)->config, ckpt_path(ckpt), NULL, 0, &out->then, err));
    TRY(learnt_create(&out->record, err));
    TRY(learnt_read(out->record, ckpt, LEARNT_ARRAY, err));
    TRY(add_source(out, 0, err));
    out->n_train = out->n;
    out->has_same_training_patterns = former_patterns_name_same(&out->then->data.train.files, &now->data.train.files);
    for (size_t i = 1; source_at(&now->data, i) != &now->data.eval; i++) TRY(add_source(out, i, err));
    return find_origins(out, err);
}

void run_files_close(struct run_files *f)
{
    mem_free(f->v);
    settings_destroy(f->then);
    former_paths_close(&f->former);
    learnt_destroy(f->record);
    arena_close(&f->arena);
}

void run_files_list_left_out(const struct run_files *f, struct buffer *list)
{
    const struct settings *s = f->now;
    const struct source_cfg *source;
    for (size_t i = 0; (source = source_at(&s->data, i)); i++) {
        if (!has_like_patterns(f, i)) continue;
        if (source == &s->data.eval && s->holdout) source = &s->holdout->data.eval;
        for (const struct run_file *file = f->v; file < f->v + f->n; file++)
            if (file->is_left_out && source->files.n && !names(source, file->path))
                left_out_append(list, source, file->path);
    }
}

/* ---- partition folders ---- */

static bool is_in_word(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

static bool has_word(const char *text, const char *word)
{
    for (const char *at = text; at && *at && (at = strstr(at, word)); at++)
        if ((at == text || !is_in_word(at[-1])) && !is_in_word(at[strlen(word)])) return true;
    return false;
}

/* Whether a filter of the training or validation rows names this column. The filters are searched in their resolved
 * form, since newest() may have been replaced by a hash of columns that no configuration key mentions. */
static bool splits_by(const struct data_cfg *data, const char *column)
{
    return has_word(data->train.where.text, column) || has_word(data->valid.where.text, column) ||
           has_word(data->valid.source.where.text, column);
}

/* Whether the settings may read the column. Many keys can name one, so any mention outside the paths counts. */
static bool may_read(const struct run_files *f, const struct flat *keys, const char *column)
{
    for (const struct flat_line *l = keys->lines; l < keys->lines + keys->n; l++)
        if (!l->effect.resumable && strcmp(l->option->key, "files") != 0 && has_word(l->value, column)) return true;
    return splits_by(&f->now->data, column) || splits_by(&f->then->data, column);
}

static bool have_same_value(const char *a, const char *b, const char *column)
{
    char x[RAW_PATH_TEXT], y[RAW_PATH_TEXT];
    const int n = raw_path_value(a, column, x);
    return n == raw_path_value(b, column, y) && (n < 0 || !memcmp(x, y, (size_t)n));
}

static enum status check_partitions(const struct run_files *f, const struct flat *keys, const struct run_file *file,
                                    struct error *err)
{
    const char *former = former_path(&f->former, file->source, file->path);
    struct raw_names columns = {0};
    enum status st = raw_path_names(former, &columns, err);
    if (st == ST_OK) st = raw_path_names(file->path, &columns, err);
    for (size_t i = 0; st == ST_OK && i < columns.n; i++)
        if (!have_same_value(former, file->path, columns.v[i]) && may_read(f, keys, columns.v[i]))
            st = error_set(err, ST_MISMATCH,
                           "%s: the run read this file as %s, whose folders give the column '%s' another value",
                           file->path, former, columns.v[i]);
    raw_names_close(&columns);
    return st;
}

enum status run_files_check_partitions(const struct run_files *f, struct error *err)
{
    struct arena arena = {0};
    struct flat keys;
    enum status st = flat_make(&arena, f->now, &keys, err);
    for (const struct run_file *file = f->v; st == ST_OK && file < f->v + f->n; file++)
        if (!file->is_left_out) st = check_partitions(f, &keys, file, err);
    arena_close(&arena);
    return st;
}

/* ---- what has changed ---- */

/* Appends a clause about the recorded file `entry`, which is gone or changed. The present and the recorded files
 * have the same order, so it would be at index `at` of the present ones. */
static void explain_lost(const struct run_files *f, const struct file_classes *c, size_t entry, size_t at,
                         struct buffer *out)
{
    const uint64_t bytes = first_entry(f)[entry].bytes;
    const char *suspect = NULL;
    for (size_t i = at; i < f->n_train && c->files[i].match.relation != FILE_SAME; i++)
        if (!suspect || c->files[i].match.relation || f->v[i].state.bytes == bytes) suspect = f->v[i].path;
    if (suspect) {
        buffer_printf(out, "%s is not the file of %" PRIu64 " bytes that the run read in its place", suspect, bytes);
        return;
    }
    buffer_printf(out, "a file of %" PRIu64 " bytes is gone, which came", bytes);
    if (at) buffer_printf(out, " after %s", f->v[at - 1].path);
    if (at < f->n_train) buffer_printf(out, "%s before %s", at ? " and" : "", f->v[at].path);
}

static bool explain_by_record(const struct run_files *f, struct buffer *out)
{
    struct arena arena = {0};
    struct file_classes c;
    const size_t n = f->n_train && classify(f, &arena, &c, NULL) == ST_OK ? count_entries(f) : 0;
    size_t lost = 0, at = 0;
    while (lost < n && c.fates[lost].closest == FILE_SAME) lost++;
    for (size_t i = 0; lost < n && i < f->n_train; i++)
        if (c.files[i].match.relation == FILE_SAME && c.files[i].match.entry + 1 == lost) at = i + 1;
    if (lost < n) explain_lost(f, &c, lost, at, out);
    arena_close(&arena);
    return lost < n;
}

bool run_files_lack_recorded(const struct run_files *f)
{
    struct buffer why = {0};
    const bool lacks = explain_by_record(f, &why);
    buffer_close(&why);
    return lacks;
}

static bool is_written_later(const struct run_files *f, const struct run_file *file)
{
    /* The modification time of a moved file is ignored, because copying it to its new place may have renewed that
     * time. */
    if (former_path(&f->former, file->source, file->path) != file->path) return false;
    return file->origin != FILE_UNRECORDED && file->state.modified_ns > f->written_ns;
}

static bool is_unrecorded(UNUSED const struct run_files *f, const struct run_file *file)
{
    return file->origin == FILE_UNRECORDED;
}

static bool is_left_out(UNUSED const struct run_files *f, const struct run_file *file)
{
    return file->is_left_out;
}

typedef bool file_test(const struct run_files *f, const struct run_file *file);

static const struct source_cfg *name_all(const struct run_files *f, file_test *holds, const char *what,
                                         struct buffer *out)
{
    enum { MOST_NAMED = 3 };
    const struct source_cfg *source = NULL;
    size_t n = 0;
    struct text_set named = {0}; /* two sources may have one file */
    for (const struct run_file *file = f->v; file < f->v + f->n; file++) {
        const struct text path = {file->path, strlen(file->path)};
        if (!holds(f, file) || text_set_add(&named, path) != n) continue;
        if (!source) source = file->source;
        if (n++ < MOST_NAMED) buffer_printf(out, "%s%s", n > 1 ? ", " : "", file->path);
    }
    text_set_close(&named);
    if (n > MOST_NAMED) buffer_printf(out, " and %zu more", n - MOST_NAMED);
    if (n) buffer_printf(out, " %s %s", n == 1 ? "was" : "were", what);
    return source;
}

const struct source_cfg *run_files_name_left_out(const struct run_files *f, struct buffer *out)
{
    return name_all(f, is_left_out, "added after the run began", out);
}

const struct source_cfg *run_files_explain(const struct run_files *f, struct buffer *out)
{
    if (explain_by_record(f, out)) return &f->now->data.train;
    const struct source_cfg *source = name_all(f, is_written_later, "written after it", out);
    return source ? source : name_all(f, is_unrecorded, "not among the run's files", out);
}
