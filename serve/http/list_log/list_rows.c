/* Formats a served list as rows of JSON Lines, so that training later reads the same values as the model got from
 * the request. This runs in the request's thread, so it avoids printf for speed. */
#include "serve/http/list_log/list_rows.h"

#include <assert.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "serve/http/protocol/rank_json.h"
#include "serve/http/protocol/recommend_json.h"
#include "serve/infer/recommend/items.h"

static void put_key(struct buffer *out, struct text key)
{
    buffer_add(out, key.s, key.n);
}

/* ---- the model's columns ---- */

/* Returns the value to log in a column that is no input of the request: the one in its member "log", or else, in a
 * time column, the time of the answer. */
static struct mtps_value other_value(const struct answered_list *l, size_t column)
{
    const struct ask *a = l->ask;
    const struct text name = text_set_get(&l->columns->names, column);
    const int64_t ticks = l->columns->v[column].ticks;
    for (size_t i = 0; i < a->n_logged; i++)
        if (a->logged[i].value.kind != MTPS_MISSING && raw_text_equal(a->logged[i].name, name))
            return a->logged[i].value;
    return ticks ? list_values_time(l->time, ticks) : (struct mtps_value){.kind = MTPS_MISSING};
}

/* Writes one column of a row. An input that was not sent is written as null, because training looks for its columns
 * in the first file. */
static void put_column(const struct answered_list *l, size_t column, struct mtps_value sent, struct buffer *out)
{
    const struct list_column *c = &l->columns->v[column];
    const struct mtps_value v = sent.kind == MTPS_MISSING ? other_value(l, column) : sent;
    if (c->is_derived && v.kind == MTPS_MISSING) return;
    put_key(out, c->key);
    list_values_put(out, &c->form, &v);
}

/* ---- what the rows have in common ---- */

static bool is_for_related_items(const struct ask *a)
{
    return a->recommend && a->recommend->related.n;
}

static const char *endpoint_of(const struct ask *a)
{
    if (a->rank) return "rank";
    return is_for_related_items(a) ? "similar" : "recommend";
}

static void put_request(const struct answered_list *l, struct buffer *out)
{
    const struct text *own = l->columns->own;
    buffer_puts(out, "{");
    buffer_puts(out, own[OWN_REQUEST_ID].s + 1); /* the first key, without its leading comma */
    list_values_put_text(out, raw_text_of(l->ask->request_id));
    if (own[OWN_SERVED_AT].n) {
        put_key(out, own[OWN_SERVED_AT]);
        list_values_put_whole(out, (uint64_t)list_values_time(l->time, 1000).u.integer);
    }
    put_key(out, own[OWN_ENDPOINT]);
    list_values_put_text(out, raw_text_of(endpoint_of(l->ask)));
    put_key(out, own[OWN_VERSION]);
    list_values_put_whole(out, l->version);
}

static void put_given_items(const struct answered_list *l, struct buffer *out)
{
    const struct names *names = l->ask->names;
    const struct mtps_related *related = &l->ask->recommend->related;
    const size_t id = (size_t)mtps_find_item_input(names->model);
    put_key(out, l->columns->own[OWN_SIMILAR_TO]);
    buffer_puts(out, "[");
    for (size_t i = 0; i < related->n; i++) {
        if (i) buffer_puts(out, ",");
        list_values_put(out, &l->columns->text, &related->items[i * names->n_wide + id]);
    }
    buffer_puts(out, "]");
}

static void put_user(const struct answered_list *l, struct buffer *out)
{
    const struct ask *a = l->ask;
    const struct mtps_request *rank = a->rank ? &a->rank->request : NULL;
    const struct mtps_value *user = rank ? rank->user : a->recommend->query.user;
    size_t n_passed = 0; /* per-candidate columns (rank->inputs) skipped so far, as they are not the user's */
    for (size_t i = 0; i < l->columns->names.n; i++) {
        if (rank && n_passed < rank->n_inputs && rank->inputs[n_passed] == i)
            n_passed++;
        else if (rank || !l->columns->v[i].is_cell)
            put_column(l, i, i < a->names->n_wide ? user[i] : (struct mtps_value){0}, out);
    }
}

static void put_further_columns(const struct answered_list *l, struct buffer *out)
{
    for (size_t i = 0; i < l->ask->n_logged; i++) {
        const struct ask_column *c = &l->ask->logged[i];
        if (text_set_find(&l->columns->names, c->name) != SET_NONE) continue;
        buffer_puts(out, ",");
        list_values_put_text(out, c->name);
        buffer_puts(out, ":");
        list_values_put(out, &l->columns->text, &c->value);
    }
}

/* ---- the items ---- */

struct place {
    size_t position;
    double probability;
    const float *scores;
};

static void end_row(const struct answered_list *l, struct place place, struct buffer *out)
{
    put_key(out, l->columns->own[OWN_POSITION]);
    list_values_put_whole(out, place.position);
    put_key(out, l->columns->own[OWN_PROBABILITY]);
    list_values_put_float(out, (float)place.probability); /* rounded to a float, as in the answer */
    for (size_t k = 0; k < names_n_outputs(l->ask->names); k++) {
        put_key(out, l->columns->scores[k]);
        list_values_put_float(out, place.scores[k]);
    }
    buffer_add(out, "}\n", 2);
}

static void put_ranked(const struct answered_list *l, struct buffer *out)
{
    const struct ask_rank *rank = l->ask->rank;
    const struct mtps_request *q = &rank->request;
    for (size_t i = 0; i < rank->top_k; i++) {
        const struct mtps_value *candidate = q->candidates + rank->order[i] * q->n_inputs;
        const float *scores = l->ask->scores + i * names_n_outputs(l->ask->names);
        for (size_t k = 0; k < q->n_inputs; k++) put_column(l, q->inputs[k], candidate[k], out);
        end_row(l, (struct place){i + 1, 1, scores}, out);
    }
}

/* Writes an item's id and catalogue columns. Training takes an item's columns from its latest row, so the logged
 * rows must repeat them. */
static void put_item(const struct answered_list *l, const struct mtps_value *id, struct buffer *out)
{
    const struct loaded_catalogue *catalogue = &l->ask->names->model->catalogue;
    const uint32_t item =
        catalogue->cells.n_cells > 1 ? items_find(catalogue->items, (struct text){id->u.text, id->n}) : SET_NONE;
    for (size_t cell = 0; cell < catalogue->cells.n_cells; cell++) {
        struct mtps_value v = cell == 0 ? *id : (struct mtps_value){.kind = MTPS_MISSING};
        if (cell > 0 && item != SET_NONE) v = items_input(catalogue->items, item, cell);
        const struct list_column *c = &l->columns->v[l->columns->cells[cell]];
        put_key(out, c->key);
        list_values_put(out, &c->form, &v);
    }
}

static void put_recommended(const struct answered_list *l, struct buffer *out)
{
    const struct ask_recommend *r = l->ask->recommend;
    for (size_t i = 0; i < r->list.n; i++) {
        const float *scores = r->list.scores + i * names_n_outputs(l->ask->names);
        put_item(l, &r->list.items[i], out);
        const size_t position = r->page.first_position + i;
        end_row(l, (struct place){position, r->page.probabilities[i], scores}, out);
    }
}

/* ---- a list ---- */

size_t list_rows_count(const struct ask *a)
{
    return a->rank ? a->rank->top_k : a->recommend->list.n;
}

struct logged_list *list_rows_create(const struct answered_list *answer)
{
    enum { USUAL_COMMON = 256, USUAL_ITEM = 56, USUAL_SCORE = 28 }; /* typical bytes of a logged row's parts */
    struct logged_list *list = mem_zeroed(1, sizeof *list);
    if (!list) return NULL;
    struct buffer *out = &list->text;
    list->n_rows = list_rows_count(answer->ask);
    /* One allocation is enough for most lists. */
    const size_t row_bytes = USUAL_ITEM + USUAL_SCORE * names_n_outputs(answer->ask->names);
    buffer_extend(out, USUAL_COMMON + list->n_rows * row_bytes);
    buffer_clear(out);

    put_request(answer, out);
    if (is_for_related_items(answer->ask)) put_given_items(answer, out);
    put_user(answer, out);
    put_further_columns(answer, out);
    list->common_bytes = out->n;
    (answer->ask->rank ? put_ranked : put_recommended)(answer, out);
    if (!out->failed) return list;
    list_rows_destroy(list);
    return NULL;
}

void list_rows_destroy(struct logged_list *list)
{
    if (list) buffer_close(&list->text);
    mem_free(list);
}

size_t list_rows_memory(const struct logged_list *list)
{
    return sizeof *list + list->text.capacity;
}

size_t list_rows_file_bytes(const struct logged_list *list)
{
    return list->n_rows * list->common_bytes + (list->text.n - list->common_bytes);
}

void list_rows_write(const struct logged_list *list, struct buffer *file)
{
    const char *end = list->text.text + list->text.n;
    for (const char *rest = list->text.text + list->common_bytes; rest < end;) {
        const char *line_end = memchr(rest, '\n', (size_t)(end - rest));
        assert(line_end); /* every line ends with a line break; those in values are escaped */
        buffer_add(file, list->text.text, list->common_bytes);
        buffer_add(file, rest, (size_t)(line_end + 1 - rest));
        rest = line_end + 1;
    }
}
