/* Writes values so that a reader of JSON Lines gives training what the model has got. This runs in
 * the thread of a request, so it avoids printf. */
#include "serve/http/list_log/list_rows.h"

#include <assert.h>
#include <string.h>

#include "common/base/text/float_text.h"
#include "common/base/text/json_quote.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "serve/http/protocol/rank_json.h"
#include "serve/http/protocol/recommend_json.h"
#include "serve/infer/recommend/items.h"

/* ---- values ---- */

static void put_bytes(void *out, const char *bytes, size_t n)
{
    buffer_add(out, bytes, n);
}

static void put_key(struct buffer *out, struct text key)
{
    buffer_add(out, key.s, key.n);
}

static void put_text(struct buffer *out, struct text t)
{
    json_quote(t, JSON_QUOTE_VALID, put_bytes, out);
}

static void put_whole(struct buffer *out, uint64_t v)
{
    char digits[20], *end = digits + sizeof digits, *at = end;
    do *--at = (char)('0' + v % 10);
    while (v /= 10);
    buffer_add(out, at, (size_t)(end - at));
}

static void put_float(struct buffer *out, float v)
{
    char digits[FLOAT_TEXT_BYTES];
    if (isfinite(v))
        buffer_add(out, digits, float_text(v, digits));
    else
        buffer_puts(out, "null");
}

static void put_real(struct buffer *out, double v)
{
    char digits[VALUES_ID];
    const struct text t =
        value_id_text(&(struct value){.kind = VALUE_FLOAT, .f = v}, digits);
    buffer_add(out, t.s, t.n);
}

/* The escaped form is the id that the model makes of such bytes. */
static void put_binary(struct buffer *out, struct text bytes)
{
    char *escaped = mem_array(bytes.n + 1, 4);
    if (escaped)
        put_text(out, (struct text){escaped, values_escape_binary(bytes, escaped)});
    else
        out->failed = true;
    mem_free(escaped);
}

static void put_value(struct buffer *out, const struct mtps_value *v)
{
    switch (v->kind) {
    case MTPS_TEXT:
        put_text(out, (struct text){v->u.text, v->n});
        break;
    case MTPS_BYTES:
        put_binary(out, (struct text){v->u.text, v->n});
        break;
    case MTPS_INTEGER:
        if (v->u.integer < 0) buffer_puts(out, "-");
        put_whole(out,
                  v->u.integer < 0 ? -(uint64_t)v->u.integer : (uint64_t)v->u.integer);
        break;
    case MTPS_REAL:
        put_real(out, v->u.real);
        break;
    case MTPS_LIST:
        buffer_puts(out, "[");
        for (size_t i = 0; i < v->n; i++) {
            if (i) buffer_puts(out, ",");
            put_value(out, &v->u.list[i]);
        }
        buffer_puts(out, "]");
        break;
    default:
        buffer_puts(out, "null");
    }
}

/* ---- the model's columns ---- */

static struct mtps_value clock_value(double seconds, int64_t ticks)
{
    const double whole = floor(seconds);
    return mtps_integer((int64_t)whole * ticks +
                        (int64_t)((seconds - whole) * (double)ticks));
}

/* The value of a column for which the request has no input: that in "log", or else the time. */
static struct mtps_value other_value(const struct answered_list *l, size_t column)
{
    const struct ask *a = l->ask;
    const struct text name = text_set_get(&l->columns->names, column);
    const int64_t ticks = l->columns->v[column].ticks;
    for (size_t i = 0; i < a->n_logged; i++)
        if (a->logged[i].value.kind != MTPS_MISSING &&
            raw_text_equal(a->logged[i].name, name))
            return a->logged[i].value;
    return ticks ? clock_value(l->time, ticks)
                 : (struct mtps_value){.kind = MTPS_MISSING};
}

/* An input that was not sent is written as null, because training looks for its columns in the
 * first file. */
static void put_column(const struct answered_list *l, size_t column,
                       struct mtps_value sent, struct buffer *out)
{
    const struct list_column *c = &l->columns->v[column];
    const struct mtps_value v = sent.kind == MTPS_MISSING ? other_value(l, column) : sent;
    if (c->is_derived && v.kind == MTPS_MISSING) return;
    put_key(out, c->key);
    put_value(out, &v);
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
    buffer_puts(out, own[OWN_REQUEST_ID].s + 1); /* without its comma */
    put_text(out, raw_text_of(l->ask->request_id));
    if (own[OWN_SERVED_AT].n) {
        put_key(out, own[OWN_SERVED_AT]);
        put_whole(out, (uint64_t)clock_value(l->time, 1000).u.integer);
    }
    put_key(out, own[OWN_ENDPOINT]);
    put_text(out, raw_text_of(endpoint_of(l->ask)));
    put_key(out, own[OWN_VERSION]);
    put_whole(out, l->version);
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
        put_value(out, &related->items[i * names->n_wide + id]);
    }
    buffer_puts(out, "]");
}

static void put_user(const struct answered_list *l, struct buffer *out)
{
    const struct ask *a = l->ask;
    const struct mtps_request *rank = a->rank ? &a->rank->request : NULL;
    const struct mtps_value *user = rank ? rank->user : a->recommend->query.user;
    size_t n_passed = 0; /* of the candidates' inputs, which are in ascending order */
    for (size_t i = 0; i < l->columns->names.n; i++) {
        if (rank && n_passed < rank->n_inputs && rank->inputs[n_passed] == i)
            n_passed++;
        else if (rank || !l->columns->v[i].is_cell)
            put_column(l, i, i < a->names->n_wide ? user[i] : (struct mtps_value){0},
                       out);
    }
}

static void put_further_columns(const struct answered_list *l, struct buffer *out)
{
    for (size_t i = 0; i < l->ask->n_logged; i++) {
        const struct ask_column *c = &l->ask->logged[i];
        if (text_set_find(&l->columns->names, c->name) != SET_NONE) continue;
        buffer_puts(out, ",");
        put_text(out, c->name);
        buffer_puts(out, ":");
        put_value(out, &c->value);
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
    put_whole(out, place.position);
    put_key(out, l->columns->own[OWN_PROBABILITY]);
    put_float(out, (float)place.probability); /* as in the answer */
    for (size_t k = 0; k < names_n_outputs(l->ask->names); k++) {
        put_key(out, l->columns->scores[k]);
        put_float(out, place.scores[k]);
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
        for (size_t k = 0; k < q->n_inputs; k++)
            put_column(l, q->inputs[k], candidate[k], out);
        end_row(l, (struct place){i + 1, 1, scores}, out);
    }
}

/* Training takes an item's columns from its latest row, so the rows must carry them on. */
static void put_item(const struct answered_list *l, const struct mtps_value *id,
                     struct buffer *out)
{
    const struct loaded_catalogue *catalogue = &l->ask->names->model->catalogue;
    const uint32_t item =
        catalogue->cells.n_cells > 1
            ? items_find(catalogue->items, (struct text){id->u.text, id->n})
            : SET_NONE;
    for (size_t cell = 0; cell < catalogue->cells.n_cells; cell++) {
        struct mtps_value v = cell == 0 ? *id : (struct mtps_value){.kind = MTPS_MISSING};
        if (cell > 0 && item != SET_NONE) v = items_input(catalogue->items, item, cell);
        put_key(out, l->columns->cells[cell]);
        put_value(out, &v);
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
    enum { USUAL_COMMON = 256, USUAL_ITEM = 56, USUAL_SCORE = 28 }; /* bytes */
    struct logged_list *list = mem_zeroed(1, sizeof *list);
    if (!list) return NULL;
    struct buffer *out = &list->text;
    list->n_rows = list_rows_count(answer->ask);
    /* One allocation is enough for most lists. */
    const size_t row_bytes =
        USUAL_ITEM + USUAL_SCORE * names_n_outputs(answer->ask->names);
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
        assert(line_end); /* and a line break in a value is escaped */
        buffer_add(file, list->text.text, list->common_bytes);
        buffer_add(file, rest, (size_t)(line_end + 1 - rest));
        rest = line_end + 1;
    }
}
