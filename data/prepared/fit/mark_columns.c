#include "data/prepared/fit/mark_columns.h"

#include <fnmatch.h>
#include <string.h>

#include "common/base/mem.h"
#include "data/prepared/identity/log_file.h"
#include "data/prepared/rows/packed.h"

/* Says which columns of the training files are hashed into the fingerprint that identifies a row. Only columns that
 * training reads are chosen, because every training file must have those, whereas other columns may come and go. */
struct column_choice {
    struct raw_columns all;
    bool *is_chosen; /* [all.n] whether each column is hashed into the fingerprint */
};

static bool is_of_files(const struct raw_columns *all, size_t i)
{
    return all->owner[i] == -1 || all->owner[i] == COLUMN_OF_PATH;
}

/* Chooses a column by its name. Returns whether the files have it. */
static bool choose_column(struct column_choice *c, const char *name)
{
    if (!name) return false;
    for (size_t i = 0; i < c->all.n; i++)
        if (is_of_files(&c->all, i) && !strcmp(c->all.names[i], name)) return c->is_chosen[i] = true;
    return false;
}

/* Chooses the columns that an expression reads for the rows' fingerprints. Faults of the expression are reported
 * where it is evaluated. */
static enum status choose_inputs(struct column_choice *c, const struct text_cfg *text, struct error *err)
{
    struct expr *e = NULL;
    if (!text->text) return ST_OK;
    enum status st = expr_parse(text, c->all.names, c->all.n, &e, err);
    for (size_t i = 0; st == ST_OK && i < expr_n_columns(e); i++) choose_column(c, expr_column(e, i));
    expr_destroy(e);
    return st == ST_USAGE ? ST_OK : st;
}

static bool fits_any(const struct list_cfg *patterns, const char *name)
{
    for (size_t i = 0; i < patterns->n; i++)
        if (!fnmatch(patterns->v[i], name, FNM_NOESCAPE)) return true;
    return false;
}

/* Chooses a feature's columns for the rows' fingerprints, unless it is numeric, a list or a cross. A copy of a file
 * may round measurements differently, and lists take long to read. */
static enum status choose_of_feature(struct column_choice *c, const struct feature_cfg *f, struct error *err)
{
    if (f->kind == FEATURE_DENSE || f->bucketize || f->split || f->cross.n) return ST_OK;
    if (f->expr.text) return choose_inputs(c, &f->expr, err);
    choose_column(c, f->column);
    if (f->column) return ST_OK;
    for (size_t i = 0; i < c->all.n; i++)
        if (fits_any(&f->names, c->all.names[i]) && !fits_any(&f->except, c->all.names[i]))
            choose_column(c, c->all.names[i]);
    return ST_OK;
}

static enum status choose_of_counter(struct column_choice *c, const struct counter_cfg *cfg, struct error *err)
{
    for (size_t k = 0; k < cfg->of.n; k++)
        TRY(choose_inputs(c, &(struct text_cfg){cfg->of.v[k], cfg->of.at, cfg->time.values}, err));
    TRY(choose_inputs(c, &cfg->time, err));
    TRY(choose_inputs(c, &cfg->where, err));
    TRY(choose_inputs(c, &cfg->once_per, err));
    return choose_inputs(c, &cfg->value, err);
}

static enum status choose_columns(struct column_choice *c, const struct settings *s,
                                  const struct finished_counts_states *spec, struct error *err)
{
    choose_column(c, s->data.user.text);
    if (s->retrieve) choose_column(c, s->retrieve->item_column);
    TRY(choose_inputs(c, &s->data.time, err));
    for (size_t i = 0; i < spec->n; i++) TRY(choose_of_counter(c, &s->data.counters[spec->which[i]], err));
    for (size_t i = 0; i < s->n_features; i++) TRY(choose_of_feature(c, &s->features[i], err));
    for (size_t i = 0; i < s->n_tasks; i++) TRY(choose_inputs(c, &s->tasks[i].label, err));
    return ST_OK;
}

static bool has_all(struct column_choice *c, struct text names)
{
    bool has = names.n > 0;
    for (size_t at = 0; has && at < names.n; at += strlen(names.s + at) + 1) has = choose_column(c, names.s + at);
    memset(c->is_chosen, 0, c->all.n * sizeof *c->is_chosen);
    return has;
}

/* Whether the last training file lacks one of these columns. Only that file is checked, because a column that is no
 * longer logged is missing there first. A file that cannot be read gives false, and is reported when its rows are
 * read. */
static bool lacks_in_last_file(const struct data_cfg *data, struct text names)
{
    char pattern[2 * PATH_MAX];
    const char **files = NULL, *last = pattern;
    struct source_cfg source = data->train;
    struct column_choice c = {0};
    size_t n;
    if (source.command.n || raw_expand(&source, &files, &n, NULL) != ST_OK) return false;
    if (n > 1) log_file_pattern(files[n - 1], pattern);
    mem_free(files);
    source.files = (struct list_cfg){&last, 1, source.files.at};
    if (n > 1 && raw_columns_read(data, &source, &c.all, NULL) == ST_OK && c.all.n)
        c.is_chosen = mem_zeroed(c.all.n, sizeof *c.is_chosen);
    const bool lacks = c.is_chosen && !has_all(&c, names);
    mem_free(c.is_chosen);
    raw_columns_close(&c.all);
    return lacks;
}

/* Lists the columns that fingerprint a row. A hot start keeps those of the earlier run while the files have them, so
 * that the stored fingerprints stay valid. */
static enum status list_columns(const struct settings *s, const struct finished_counts_states *spec, struct buffer *out,
                                struct error *err)
{
    const struct counter_past *past = spec->data->counter_past;
    struct column_choice c = {0};
    TRY(raw_columns_read(spec->data, &spec->data->train, &c.all, err));
    c.is_chosen = mem_zeroed(c.all.n + 1, sizeof *c.is_chosen);
    enum status st = c.is_chosen ? ST_OK : mem_error(err, "counters", c.all.n);
    if (st == ST_OK && past && has_all(&c, past->columns) && !lacks_in_last_file(spec->data, past->columns))
        buffer_add(out, past->columns.s, past->columns.n);
    else if (st == ST_OK)
        st = choose_columns(&c, s, spec, err);
    for (size_t i = 0; st == ST_OK && i < c.all.n; i++)
        if (c.is_chosen[i]) buffer_add(out, c.all.names[i], strlen(c.all.names[i]) + 1);
    mem_free(c.is_chosen);
    raw_columns_close(&c.all);
    return st == ST_OK ? packed_status(out, "counters", err) : st;
}

enum status mark_columns_find(const struct settings *s, const struct finished_counts_states *spec, struct buffer *out,
                              struct error *err)
{
    enum status st = spec->n && !team_self(spec->team) ? list_columns(s, spec, out, err) : ST_OK;
    TRY(team_agree(spec->team, st, err));
    return team_tell(spec->team, out, err);
}
