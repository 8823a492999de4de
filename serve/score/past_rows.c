/* Scans the training files for some users' rows. Most rows are of other users, so the user is read first. */
#include "serve/score/past_rows.h"

#include <math.h>
#include <string.h>

#include "common/config/seen.h"
#include "data/counters/arithmetic/cell.h"
#include "data/counters/arithmetic/key.h"
#include "data/feature/values/values.h"
#include "data/raw/raw.h"
#include "serve/infer/loaded.h"
#include "serve/score/list_requests.h"

enum { ROWS_OF_ROUND = 1 << 16 };

enum question { ASK_TIME, ASK_HELD_OUT, ASK_SHOWN, N_QUESTIONS };

struct past_reader {
    const struct past_rows_spec *spec;
    const struct settings *trained;
    const struct source_cfg *source;
    double until;
    struct raw_columns columns;
    struct schema *labels;
    struct feature_scratch *label_scratch;
    struct expr *questions[N_QUESTIONS]; /* a row's time, and whether it is held out or shown; or NULL */
    struct expr_scratch *scratch;
    /* The names of the columns that are read from each row: those of the labels, the user, the item, and the inputs
     * of each expression in `questions`. */
    const char **names;
    const struct list_cfg **missing;
    size_t n_names, user, item, first_field[N_QUESTIONS];
    struct text *inputs;
    char *digits; /* [inputs, COUNTER_DIGITS] scratch for printing counter values */
    struct bad_rows bad;
    struct raw *raw;
    struct arena arena;
};

static enum status parse_questions(struct past_reader *r, struct error *err)
{
    const struct data_cfg *data = &r->trained->data;
    size_t n_common = 0;
    if (data->eval.files.n) TRY(raw_common_files(r->source, &data->eval, &n_common, err));
    const struct text_cfg *texts[N_QUESTIONS] = {[ASK_TIME] = list_clock(r->spec->lists->model),
                                                 [ASK_HELD_OUT] = n_common ? &data->eval.where : NULL,
                                                 [ASK_SHOWN] =
                                                     seen_needs_event(data, r->source) ? &r->source->where : NULL};
    for (size_t i = 0; i < N_QUESTIONS; i++)
        if (texts[i] && texts[i]->text)
            TRY(expr_parse(texts[i], r->columns.names, r->columns.n, &r->questions[i], err));
    return expr_scratch_create(&r->scratch, err);
}

static size_t n_inputs_of(const struct past_reader *r, size_t question)
{
    return r->questions[question] ? expr_n_columns(r->questions[question]) : 0;
}

static size_t add_field(struct past_reader *r, const char *name)
{
    r->names[r->n_names] = name;
    return r->n_names++;
}

static enum status choose_fields(struct past_reader *r, struct error *err)
{
    const struct schema_plan *plan = r->labels->plan;
    size_t n = plan->n_columns + 2;
    for (size_t i = 0; i < N_QUESTIONS; i++) n += n_inputs_of(r, i);
    ARENA_ARRAY(&r->arena, r->names, n);
    ARENA_ARRAY(&r->arena, r->missing, n);
    ARENA_ARRAY(&r->arena, r->inputs, n);
    ARENA_ARRAY(&r->arena, r->digits, n * COUNTER_DIGITS);
    TRY(arena_status(&r->arena, "columns", err));
    for (size_t i = 0; i < plan->n_columns; i++)
        r->missing[add_field(r, plan->columns[i].name)] = plan->columns[i].missing;
    r->user = add_field(r, list_user_column(r->spec->lists->model));
    r->item = add_field(r, r->trained->retrieve->item_column);
    for (size_t i = 0; i < N_QUESTIONS; i++) {
        r->first_field[i] = r->n_names;
        for (size_t j = 0; j < n_inputs_of(r, i); j++) add_field(r, expr_column(r->questions[i], j));
    }
    return ST_OK;
}

static enum status open_reader(struct past_reader *r, struct error *err)
{
    const struct data_cfg *data = &r->trained->data;
    TRY(raw_columns_read(data, r->source, &r->columns, err));
    TRY(schema_build_tasks(r->trained, &r->columns, true, &r->labels, err));
    TRY(feature_scratch_create(r->labels, &r->label_scratch, err));
    TRY(parse_questions(r, err));
    TRY(choose_fields(r, err));
    bad_rows_init(&r->bad, data);
    return raw_open(data, r->source, r->names, r->missing, r->n_names, &r->bad, &r->raw, err);
}

static void close_reader(struct past_reader *r)
{
    raw_close(r->raw);
    for (size_t i = 0; i < N_QUESTIONS; i++) expr_destroy(r->questions[i]);
    expr_scratch_destroy(r->scratch);
    feature_scratch_destroy(r->label_scratch);
    schema_destroy(r->labels);
    raw_columns_close(&r->columns);
    arena_close(&r->arena);
}

static enum status answer(const struct past_reader *r, enum question question, const struct raw_row *row,
                          struct value *out, struct error *err)
{
    for (size_t i = 0; i < n_inputs_of(r, question); i++)
        r->inputs[i] = counter_field_digits(&row->fields[r->first_field[question] + i], &r->trained->data.values,
                                            r->digits + i * COUNTER_DIGITS);
    return expr_eval(r->questions[question], r->inputs, r->scratch, out, err);
}

/* Evaluates the configured condition `question` on a row. *out keeps its value if the configuration has no such
 * expression. */
static enum status decide(const struct past_reader *r, enum question question, const struct raw_row *row, bool *out,
                          struct error *err)
{
    struct value v;
    if (!r->questions[question]) return ST_OK;
    TRY(answer(r, question, row, &v, err));
    return values_condition(&r->trained->data.values, &v, out, err);
}

static enum status take_row(const struct past_reader *r, const struct raw_row *row, struct error *err)
{
    const struct text user = raw_field_first(&row->fields[r->user]);
    struct past_row past = {.item = raw_field_first(&row->fields[r->item]), .time = NAN};
    if (!user.s || !past.item.s) return ST_OK;
    past.user = key_set_find(r->spec->users, list_item_key(r->spec->lists->model, user));
    if (past.user == SET_NONE) return ST_OK;
    bool is_held_out = false, is_shown = true;
    TRY(decide(r, ASK_HELD_OUT, row, &is_held_out, err));
    TRY(decide(r, ASK_SHOWN, row, &is_shown, err));
    if (r->questions[ASK_TIME]) {
        struct value time;
        TRY(answer(r, ASK_TIME, row, &time, err));
        TRY(counter_time(&r->trained->data.values, &time, &past.time, err));
    }
    if (is_held_out || !is_shown || past.time > r->until) return ST_OK;
    float label, weight;
    TRY(feature_label(r->labels, r->trained->n_ranking_tasks, row->fields, r->label_scratch, &label, &weight, err));
    past.is_positive = label > 0 && weight > 0;
    return r->spec->take(r->spec->arg, &past, err);
}

static enum status read_rows(struct past_reader *r, struct error *err)
{
    const struct list_recall_spec *lists = r->spec->lists;
    TRY(open_reader(r, err));
    for (uint64_t n = 1;; n++) {
        const struct raw_row *row;
        TRY(raw_next(r->raw, &row, err));
        if (!row) return ST_OK;
        enum status st = take_row(r, row, err);
        /* A bad row (ST_DATA) is skipped silently, because training has skipped it too, and has reported it. */
        if (st != ST_OK && st != ST_DATA) return st;
        if (n % ROWS_OF_ROUND == 0) TRY(lists->goes_on(lists->arg, err));
    }
}

static enum status read_source(const struct past_rows_spec *spec, const struct source_cfg *source, struct error *err)
{
    bool is_stream = source->command.n > 0;
    for (size_t i = 0; i < source->files.n; i++) is_stream |= !strcmp(source->files.v[i], "-");
    if (is_stream) return error_set(err, ST_NOINPUT, "%s is a stream, which cannot be read again", source->key);
    const double counted = spec->lists->model->counters.until;
    bool has_counted = spec->lists->model->history.n_counters && isfinite(counted);
    struct past_reader r = {.spec = spec,
                            .trained = spec->lists->trained,
                            .source = source,
                            .until = has_counted ? counted : spec->lists->trained_until};
    enum status st = read_rows(&r, err);
    close_reader(&r);
    return st;
}

enum status past_rows_read(const struct past_rows_spec *spec, struct error *err)
{
    const struct data_cfg *data = &spec->lists->trained->data;
    size_t n_common;
    TRY(read_source(spec, &data->train, err));
    if (!data->valid.source.files.n) return ST_OK;
    TRY(raw_common_files(&data->train, &data->valid.source, &n_common, err));
    return n_common ? ST_OK : read_source(spec, &data->valid.source, err);
}
