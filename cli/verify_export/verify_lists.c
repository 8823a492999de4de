#include "cli/verify_export/verify_lists.h"

#include <math.h>
#include <string.h>

#include "serve/infer/recommend/items.h"
#include "serve/infer/recommend/recommender.h"
#include "serve/infer/scorer.h"

enum { MOST_LISTS = 256, LIST_ITEMS = 8 };

struct list_check {
    struct lists_compared *result;
    struct mtps_scorer *scorer;
    struct mtps_value *row; /* [n_wide] a value for each input, the optional ones included */
    float *scores;          /* [n_tasks] the scores of `row` */
    size_t by;              /* the index of the retrieval task's score */
};

static enum status compare_item(const struct list_check *c, const struct mtps_value *id, float listed,
                                struct error *err)
{
    const struct mtps_model *m = c->scorer->model;
    const struct loaded_catalogue *catalogue = &m->catalogue;
    uint32_t item = items_find(catalogue->items, (struct text){id->u.text, id->n});
    struct mtps_error api;
    for (size_t cell = 0; cell < catalogue->cells.n_cells; cell++)
        if (catalogue->places[cell] != SIZE_MAX)
            c->row[catalogue->places[cell]] = items_input(catalogue->items, item, cell);
    if (mtps_score(c->scorer, c->row, 1, c->scores, &api) != MTPS_OK)
        return error_set(err, ST_INTERNAL, "mtps_score: %s", api.text);
    double whole = (double)c->scores[c->by];
    double difference = fabs(whole - (double)listed) / fmax(fabs(whole), 1);
    c->result->most = fmax(c->result->most, isnan(difference) ? (double)INFINITY : difference);
    return ST_OK;
}

static enum status compare_list(const struct list_check *c, struct error *err)
{
    const struct mtps_model *m = c->scorer->model;
    const struct mtps_query query = {.user = c->row, .top_k = LIST_ITEMS, .by = m->outputs.tasks[c->by].name};
    struct mtps_recommendations list;
    recommender_clear_item(m, c->row);
    TRY(recommender_run(c->scorer, &query, &list, err));
    for (size_t i = 0; i < list.n; i++)
        TRY(compare_item(c, &list.items[i], list.scores[i * mtps_n_scores(m) + list.by], err));
    c->result->lists++;
    c->result->items = m->catalogue.items->n - m->catalogue.items->n_unfit;
    return ST_OK;
}

enum status verify_lists_add(struct lists_compared *c, struct mtps_scorer *scorer, const struct mtps_value *values,
                             size_t n_values, struct error *err)
{
    const struct mtps_model *m = scorer->model;
    struct list_check check = {.result = c, .scorer = scorer};
    struct arena arena = {0};
    if (c->lists == MOST_LISTS || !mtps_can_recommend(m)) return ST_OK;
    check.by = (size_t)mtps_find_score(m, m->settings->tasks[m->settings->n_ranking_tasks].name);
    ARENA_ARRAY(&arena, check.row, m->inputs.n_wide);
    ARENA_ARRAY(&arena, check.scores, m->outputs.n);
    enum status st = arena_status(&arena, "lists", err);
    if (st == ST_OK) {
        memcpy(check.row, values, n_values * sizeof *values);
        mtps_scorer_set_wide_rows(scorer, true);
        st = compare_list(&check, err);
        mtps_scorer_set_wide_rows(scorer, n_values > m->inputs.n);
    }
    arena_close(&arena);
    return st;
}
