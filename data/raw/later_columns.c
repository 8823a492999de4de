/* Searches the headers of a source's files for the columns that tasks or features still lack. */
#include "data/raw/later_columns.h"

#include "data/feature/task_columns.h"
#include "data/raw/raw_reader.h"

enum { MOST_FILES = 1000 };

static bool may_be_absent(const struct settings *s, const char *column)
{
    return task_columns_reader(s, column) || task_columns_only_features_read(s, column);
}

static enum status add_of_file(const struct source_cfg *source, const char *file, struct raw_columns *columns,
                               struct error *err)
{
    struct source_cfg one = *source;
    one.files = (struct list_cfg){&file, 1, one.files.at};
    const struct raw_wanted want = {.source = &one, .slot = &source->settings->data.slot};
    struct raw_names own = {0};
    enum status st = ST_OK;
    const bool is_readable = raw_reader_names(&want, &own, NULL) == ST_OK;
    for (size_t i = 0; is_readable && st == ST_OK && i < own.n; i++)
        if (may_be_absent(source->settings, own.v[i])) st = raw_columns_append(columns, own.v[i], err);
    raw_names_close(&own);
    return st;
}

static bool needs_more(const struct settings *s, const struct raw_columns *c)
{
    if (!s->follow.enabled && !task_columns_cover_features(s, c->names, c->n)) return true;
    return !task_columns_are_complete(s, c->names, c->n) && task_columns_have_a_label(s, c->names, c->n);
}

enum status later_columns_add(const struct source_cfg *source, struct raw_columns *columns, struct error *err)
{
    const struct settings *s = source->settings;
    const char **files;
    size_t n;
    const bool is_sparse = source_is_sparse(source->format);
    if (!s || (is_sparse && source_is_sparse(s->data.train.format))) return ST_OK;
    if (!needs_more(s, columns)) return ST_OK;
    for (size_t i = 0; i < s->data.optional_columns.n; i++)
        if (may_be_absent(s, s->data.optional_columns.v[i]))
            TRY(raw_columns_append(columns, s->data.optional_columns.v[i], err));
    if (is_sparse || raw_expand(source, &files, &n, NULL) != ST_OK) return ST_OK;
    /* With data.command only the last file is searched, since the command would have to run for each. */
    const size_t step = source->command.n ? n : (n + MOST_FILES - 1) / MOST_FILES;
    enum status st = ST_OK;
    for (size_t back = 0; n > 1 && back < n && st == ST_OK; back += step) {
        st = add_of_file(source, files[n - 1 - back], columns, err);
        if (!needs_more(s, columns)) break;
    }
    mem_free(files);
    return st;
}
