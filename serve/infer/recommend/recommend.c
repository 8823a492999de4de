/* The functions of mtps.h that recommend. */
#include <string.h>

#include "serve/infer/recommend/recommender.h"
#include "serve/infer/scorer.h"

static enum status check_query(const char *function, const struct mtps_scorer *s, const struct mtps_query *q,
                               const struct mtps_recommendations *out, struct error *err)
{
    const char *null = !s                              ? "scorer"
                       : !q                            ? "query"
                       : !out                          ? "list"
                       : !q->excluded && q->n_excluded ? "query.excluded"
                       : !q->limits && q->n_limits     ? "query.limits"
                                                       : NULL;
    return null ? error_set(err, ST_USAGE, "%s: %s is NULL", function, null) : ST_OK;
}

int mtps_can_recommend(const struct mtps_model *model)
{
    return model && loaded_catalogue_check(model, NULL) == ST_OK;
}

ptrdiff_t mtps_find_user_input(const struct mtps_model *model)
{
    return model ? mtps_find_input(model, model->settings->data.user.text) : -1;
}

/* A counter whose `of` is this column, or NULL. */
static const char *counter_of(const struct data_cfg *data, const char *column)
{
    for (size_t i = 0; i < data->n_counters; i++)
        for (size_t k = 0; k < data->counters[i].of.n; k++)
            if (!strcmp(data->counters[i].of.v[k], column)) return data->counters[i].name;
    return NULL;
}

/* Says why the model has no input for a user's id. */
static enum status refuse_user_id(const struct mtps_model *m, struct error *err)
{
    static const char send_object[] = "send an object with the names of the user's inputs";
    const char *column = m->settings->data.user.text;
    const char *counter = column ? counter_of(&m->settings->data, column) : NULL;
    if (counter && !m->history.n_counters) {
        error_set(err, ST_USAGE,
                  "the model knows a user only by counters such as %s, and the bundle "
                  "lacks their states",
                  counter);
        return error_hint(err, ST_USAGE, "export or publish it with its counters, or %s", send_object);
    }
    if (column)
        error_set(err, ST_USAGE, "the model has no input for %s, the column of data.user", column);
    else
        error_set(err, ST_USAGE, "a bare id cannot be matched to an input, because data.user is not set");
    return error_hint(err, ST_USAGE, "%s", send_object);
}

enum mtps_status mtps_choose_user_input(const struct mtps_model *model, size_t *input, struct mtps_error *error)
{
    struct error err;
    ptrdiff_t found = mtps_find_user_input(model);
    enum status st = ST_OK;
    if (!model || !input)
        st = error_set(&err, ST_USAGE, "%s: %s is NULL", __func__, model ? "input" : "model");
    else if (found < 0)
        st = refuse_user_id(model, &err);
    else
        *input = (size_t)found;
    return st == ST_OK ? MTPS_OK : loaded_fail(st, &err, error);
}

struct mtps_exploration mtps_default_exploration(void)
{
    return (struct mtps_exploration){.temperature = 0.25, .new_share = 0.05};
}

enum mtps_status mtps_recommend_page(struct mtps_scorer *scorer, const struct mtps_query *query,
                                     const struct mtps_page_options *options, struct mtps_recommendations *list,
                                     struct mtps_error *error)
{
    struct error err;
    struct list_order order = {.query = query};
    if (options) order.page = *options;
    if (list) *list = (struct mtps_recommendations){0};
    enum status st = check_query("mtps_recommend", scorer, query, list, &err);
    if (st == ST_OK) st = recommender_list(scorer, &order, list, &err);
    return st == ST_OK ? MTPS_OK : loaded_fail(st, &err, error);
}

enum mtps_status mtps_recommend(struct mtps_scorer *scorer, const struct mtps_query *query,
                                struct mtps_recommendations *list, struct mtps_error *error)
{
    return mtps_recommend_page(scorer, query, NULL, list, error);
}

ptrdiff_t mtps_find_item_input(const struct mtps_model *model)
{
    return model && model->catalogue.is_there ? (ptrdiff_t)model->catalogue.places[0] : -1;
}

enum mtps_status mtps_similar(struct mtps_scorer *scorer, const struct mtps_related *related,
                              const struct mtps_query *query, const struct mtps_page_options *options,
                              struct mtps_recommendations *list, struct mtps_error *error)
{
    struct error err;
    struct list_order order = {.query = query, .related = related};
    if (options) order.page = *options;
    if (list) *list = (struct mtps_recommendations){0};
    enum status st = check_query(__func__, scorer, query, list, &err);
    if (st == ST_OK && (!related || (related->n && !related->items)))
        st = error_set(&err, ST_USAGE, "%s: %s is NULL", __func__, related ? "related.items" : "related");
    if (st == ST_OK) st = recommender_list(scorer, &order, list, &err);
    return st == ST_OK ? MTPS_OK : loaded_fail(st, &err, error);
}

void mtps_last_page(const struct mtps_scorer *scorer, struct mtps_page *page)
{
    if (page) *page = recommender_last_page(scorer ? scorer->recommender : NULL);
}

size_t mtps_vector_width(const struct mtps_model *model)
{
    return model ? model_vectors(model->model).floats : 0;
}

enum mtps_status mtps_user_vector(struct mtps_scorer *scorer, const struct mtps_value *user, float *vector,
                                  struct mtps_error *error)
{
    struct error err;
    enum status st = scorer && vector
                         ? recommender_user_vector(scorer, user, vector, &err)
                         : error_set(&err, ST_USAGE, "%s: %s is NULL", __func__, scorer ? "vector" : "scorer");
    return st == ST_OK ? MTPS_OK : loaded_fail(st, &err, error);
}
