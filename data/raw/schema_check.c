/* What can be said of a configuration before anything is read but header lines. */
#include <string.h>

#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "common/config/config.h"
#include "data/counters/arithmetic/reader.h"
#include "data/feature/expr/expr.h"
#include "data/feature/schema_plan.h"
#include "data/raw/raw.h"
#include "data/raw/schema_check.h"

static enum status check_text(const struct text_cfg *text, const struct raw_columns *c,
                              struct error *err)
{
    struct expr *e;
    if (!text->text) return ST_OK;
    TRY(expr_parse(text, c ? c->names : NULL, c ? c->n : 0, &e, err));
    expr_destroy(e);
    return ST_OK;
}

/* Headers such as "is like", "buy?" and "Clicked (1=yes)" are common. A text that has an
 * open parenthesis, a quote, a comparison or a final operator is a mistaken expression. */
static bool may_be_column(const char *text)
{
    int depth = 0;
    for (const char *c = text; *c && depth >= 0; c++) depth += (*c == '(') - (*c == ')');
    struct text t = raw_text_trim(raw_text_of(text));
    return depth == 0 && t.n && !strchr("+-*/<>=,", t.s[t.n - 1]) && !strpbrk(text, "\"`") &&
           !strstr(text, "==") && !strstr(text, " = ");
}

enum status schema_check_syntax(const struct text_cfg *text, struct error *err)
{
    return text->text && !may_be_column(text->text) ? check_text(text, NULL, err) : ST_OK;
}

/* All expressions alone, when there is no header line to check them against. */
static enum status check_words(const struct settings *s, struct error *err)
{
    for (size_t i = 0; i < s->n_features; i++) TRY(schema_check_syntax(&s->features[i].expr, err));
    for (size_t i = 0; i < s->n_tasks; i++) {
        const struct task_cfg *t = &s->tasks[i];
        TRY(schema_check_syntax(&t->label, err));
        TRY(schema_check_syntax(&t->present, err));
        TRY(schema_check_syntax(&t->row_weight, err));
        TRY(schema_check_syntax(&t->duration, err));
    }
    return ST_OK;
}

static enum status check_unread(const struct settings *s, const struct source_cfg *source,
                                struct error *err)
{
    if (source == &s->data.train) TRY(check_words(s, err));
    return schema_check_syntax(&source->where, err);
}

enum status schema_check_pretrain(const struct schema *schema, struct error *err)
{
    const struct data_cfg *d = &schema->settings->data;
    const struct schema_plan *p = schema->plan;
    for (size_t j = 0; schema->settings->made_of && j < d->n_joins; j++) {
        const struct source_cfg *side = &d->joins[j].source;
        size_t shared = 0;
        size_t c = 0;
        while (c < p->n_columns && p->columns[c].owner != (int)j) c++;
        if (c < p->n_columns) TRY(raw_common_files(side, &d->train, &shared, err));
        if (!shared) continue;
        config_fail(
            err, side->at,
            "column %s comes from the side table %s, which is built from a file that "
            "pretrain.data also reads, so it would leak the pretraining labels",
            p->columns[c].name, side->files.v[0]);
        return error_hint(
            err, ST_USAGE,
            "remove the features that use this column from pretrain.features");
    }
    return ST_OK;
}

enum status schema_check_header(const struct settings *s, const struct source_cfg *source,
                                const struct raw_columns *c, struct error *err)
{
    struct schema *schema = NULL;
    TRY(source == &s->data.train ? schema_build(s, c, false, &schema, err)
                                 : schema_build_evaluation(s, c, &schema, err));
    enum status st = schema_check_pretrain(schema, err);
    schema_destroy(schema);
    TRY(st);
    TRY(check_text(&source->where, c, err));
    if (source != &s->data.train || s->data.valid.source.files.n) return ST_OK;
    TRY(check_text(&s->data.valid.where, c, err));
    return check_text(&s->data.valid.by, c, err);
}

static bool is_stream(const struct source_cfg *source)
{
    bool stream = source->command.n > 0;
    for (size_t i = 0; i < source->files.n; i++) stream |= !strcmp(source->files.v[i], SOURCE_STREAM);
    return stream;
}

/* The source, or a side table of it, that only a real run may read; NULL: none. */
static const struct source_cfg *find_stream(const struct settings *s, const struct source_cfg *source)
{
    if (is_stream(source)) return source;
    for (size_t j = 0; j < s->data.n_joins; j++)
        if (is_stream(&s->data.joins[j].source)) return &s->data.joins[j].source;
    return NULL;
}

bool schema_can_read_header(const struct settings *s, const struct source_cfg *source)
{
    return source->files.n && !find_stream(s, source);
}

static enum status check_source(const struct settings *s, const struct source_cfg *source,
                                char **unread, struct error *err)
{
    struct raw_columns columns;
    if (source->files.n == 0) return ST_OK;
    const struct source_cfg *stream = find_stream(s, source);
    if (stream) {
        if (!*unread)
            *unread = mem_strdup(
                stream->command.n
                    ? "the rows come from a command, which this check does not run"
                    : "the rows come from standard input, which this check does not "
                      "read");
        return check_unread(s, source, err);
    }
    enum status st = raw_columns_read(&s->data, source, &columns, err);
    if (st == ST_NOINPUT) {
        if (!*unread) *unread = mem_strdup(err->text);
        return check_unread(s, source, err);
    }
    if (st != ST_OK) return st;
    st = schema_check_header(s, source, &columns, err);
    raw_columns_close(&columns);
    return st;
}

enum status schema_check(const struct settings *s, char **unread, struct error *err)
{
    const struct data_cfg *d = &s->data;
    *unread = NULL;
    if (s->pretrain.settings) {
        enum status st = schema_check(s->pretrain.settings, unread, err);
        if (st != ST_OK) return error_wrap(err, st, "pretrain");
    }
    for (size_t i = 0; i < d->n_joins; i++) TRY(schema_check_syntax(&d->joins[i].source.where, err));
    TRY(check_source(s, &d->train, unread, err));
    TRY(check_source(s, &d->eval, unread, err));
    if (s->holdout) TRY(check_source(s->holdout, &s->holdout->data.eval, unread, err));
    return check_source(s, &d->valid.source, unread, err);
}

static enum status check_counter(const struct schema *schema, size_t counter, struct error *err)
{
    const struct data_cfg *data = &schema->settings->data;
    const struct raw_columns known = schema_columns(schema);
    const bool is_computed = schema_computes(schema, data->counters[counter].name);
    if (!is_computed && !counter_has_histories(schema->settings, &data->counters[counter])) return ST_OK;
    const struct counter_reader_spec spec = {
        .data = data, .which = &counter, .n = 1, .known = &known, .ignores_time = !is_computed};
    struct counter_reader *reader;
    size_t n;
    TRY(counter_reader_create(&spec, &reader, err));
    const char *const *columns = counter_reader_columns(reader, &n);
    enum status st = raw_check(data, &data->train, columns, n, err);
    counter_reader_destroy(reader);
    return st;
}

enum status schema_check_reading(const struct schema *schema, struct error *err)
{
    const struct data_cfg *data = &schema->settings->data;
    const struct schema_plan *p = schema->plan;
    for (size_t i = 0; i < data->n_counters; i++) TRY(check_counter(schema, i, err));
    const char **names = mem_array(p->n_columns + 1, sizeof *names);
    if (!names) return mem_error(err, "column names", p->n_columns * sizeof *names);
    for (size_t i = 0; i < p->n_columns; i++) names[i] = p->columns[i].name;
    enum status st = raw_check(data, &data->train, names, p->n_columns, err);
    mem_free(names);
    return st;
}
