#include "serve/infer/names.h"

#include <assert.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/text/nearest.h"
#include "data/feature/expr/expr.h"
#include "common/base/text/raw_text.h"
#include "serve/infer/loaded.h"

enum {
    SHOWN = 64,    /* bytes of a name in a message */
    SEARCHED = 512 /* inputs that are searched for a hint: a wrong name must stay cheap */
};

bool names_is_ignored(const struct names *n, struct text name)
{
    return text_set_find(&n->ignored, name) != SET_NONE;
}

bool names_is_object(const struct names *n, struct text name)
{
    return text_set_find(&n->outer, name) != SET_NONE;
}

static enum status add(struct text_set *set, const char *name, struct error *err)
{
    return text_set_add(set, raw_text_of(name)) != SET_NONE ? ST_OK : mem_error(err, "input names", strlen(name));
}

static enum status add_input(struct names *n, struct text_set *set, const char *name, struct error *err)
{
    for (const char *dot = name; (dot = strchr(dot, '.')); dot++)
        if (text_set_add(&n->outer, (struct text){name, (size_t)(dot - name)}) == SET_NONE)
            return mem_error(err, "input names", strlen(name));
    return add(set, name, err);
}

/* Lets requests send the columns that a counter's time is read from, which are then ignored. A text such as
 * `event-time` may be one column, or the difference of `event` and `time`. A bundle does not say which, so all these
 * names are accepted. */
static enum status add_times(struct names *n, const struct text_cfg *time, struct error *err)
{
    struct expr *e;
    if (!time->text) return ST_OK; /* a list counter may have no time */
    TRY(add(&n->ignored, time->text, err));
    enum status st = expr_parse(time, NULL, 0, &e, err);
    if (st != ST_OK) return st == ST_NOMEM ? st : ST_OK;
    for (size_t i = 0; st == ST_OK && i < expr_n_columns(e); i++) st = add(&n->ignored, expr_column(e, i), err);
    expr_destroy(e);
    return st;
}

static enum status open_events(struct names *n, struct error *err)
{
    const struct loaded_events *events = &n->model->history.events;
    struct names *e = n->events = mem_alloc(sizeof *e);
    if (!e) return mem_error(err, "input names", sizeof *e);
    *e = (struct names){
        .model = n->model, .n_inputs = events->n, .n_wide = events->n, .forms = events->inputs, .is_of_events = true};
    for (size_t i = 0; i < events->n; i++) TRY(add_input(e, &e->inputs, e->forms[i].name, err));
    for (size_t i = 0; mtps_log_column(n->model, i); i++)
        TRY(add_input(e, &e->ignored, mtps_log_column(n->model, i), err));
    return ST_OK;
}

static enum status find_needs(struct names *n, struct error *err)
{
    for (enum mtps_request_kind kind = MTPS_TO_SCORE; kind <= MTPS_FOR_USER_VECTOR; kind++) {
        n->needs[kind] = mem_array(n->n_inputs + 1, sizeof **n->needs);
        if (!n->needs[kind] || mtps_input_needs(n->model, kind, n->needs[kind], NULL) != MTPS_OK)
            return mem_error(err, "input names", n->n_inputs);
    }
    return ST_OK;
}

enum status names_open(struct names *n, const struct mtps_model *model, struct error *err)
{
    *n = (struct names){.model = model, .n_inputs = mtps_n_inputs(model), .n_tasks = mtps_n_tasks(model)};
    n->n_named = mtps_n_named_scores(model);
    n->n_wide = model->inputs.n_wide;
    n->forms = model->inputs.v;
    const struct data_cfg *data = &model->settings->data;
    enum status st = find_needs(n, err);
    for (size_t i = 0; st == ST_OK && i < n->n_wide; i++) st = add_input(n, &n->inputs, n->forms[i].name, err);
    assert(st != ST_OK || n->inputs.n == n->n_wide); /* no name repeats, so the set numbers them like `forms` */
    for (size_t i = 0; st == ST_OK && i < data->n_counters; i++) st = add_times(n, &data->counters[i].time, err);
    const struct node *retired = node_get(model->bundle->header, "retired");
    for (size_t i = 0; st == ST_OK && retired && retired->kind == NODE_LIST && i < retired->n; i++)
        if (retired->items[i]->kind == NODE_SCALAR) st = add_input(n, &n->ignored, retired->items[i]->text, err);
    if (st == ST_OK && mtps_n_event_inputs(model)) st = open_events(n, err);
    if (st != ST_OK) names_close(n);
    return st;
}

void names_close(struct names *n)
{
    if (n->events) names_close(n->events);
    mem_free(n->events);
    n->events = NULL;
    for (size_t kind = 0; kind <= MTPS_FOR_USER_VECTOR; kind++) {
        mem_free(n->needs[kind]);
        n->needs[kind] = NULL;
    }
    text_set_close(&n->inputs);
    text_set_close(&n->outer);
    text_set_close(&n->ignored);
}

size_t names_input(const struct names *n, struct text name, size_t after)
{
    if (after + 1 < n->n_wide && raw_text_equal(name, text_set_get(&n->inputs, after + 1))) return after + 1;
    uint32_t input = text_set_find(&n->inputs, name);
    return input != SET_NONE ? input : SIZE_MAX;
}

const char *names_output(const struct names *n, size_t output)
{
    if (output < n->n_tasks) return mtps_task(n->model, output)->name;
    return mtps_named_score(n->model, output - n->n_tasks)->name;
}

size_t names_find_output(const struct names *n, struct text name)
{
    for (size_t k = 0; k < names_n_outputs(n); k++)
        if (raw_text_equal(name, raw_text_of(names_output(n, k)))) return k;
    return SIZE_MAX;
}

enum status names_unknown_input(const struct names *n, struct text name, struct error *err)
{
    char shown[4 * SHOWN + 8];
    const char *best = NULL;
    raw_text_print(name, SHOWN, shown, sizeof shown);
    for (size_t i = 0, least = SIZE_MAX; i < n->n_wide && i < SEARCHED; i++) {
        const char *known = n->forms[i].name;
        size_t far = nearest_word(shown, &known, 1) ? nearest_distance(shown, known) : SIZE_MAX;
        if (far >= least) continue;
        least = far;
        best = known;
    }
    error_set(err, ST_DATA, "%s: %s", shown,
              n->is_of_events ? "the log has no such column" : "the model has no such input");
    if (best) error_hint(err, ST_DATA, "did you mean %s?", best);
    return ST_DATA;
}
