#include "cli/init/guess.h"

#include <stdio.h>
#include <string.h>

#include "cli/init/columns/dropped_columns.h"
#include "cli/init/columns/guess_vectors.h"
#include "cli/init/columns/nested_cells.h"
#include "cli/init/columns/wrapped_columns.h"
#include "cli/init/guess_impl.h"
#include "cli/init/impressions/roles.h"
#include "cli/init/impressions/shown_lists.h"
#include "cli/init/lists/step.h"
#include "cli/init/retrieval/feed.h"
#include "cli/init/sniff/guess_reader.h"
#include "cli/init/times/times.h"
#include "common/base/log.h"
#include "common/base/text/shell_quote.h"

enum status guess_create(struct guess **out, struct error *err)
{
    struct arena *arena;
    TRY(arena_create(&arena, err));
    struct guess *g = arena_take(arena, 1, sizeof *g);
    if (!g) {
        arena_destroy(arena);
        return guess_no_memory(err);
    }
    static const char *const nothing[] = {""};
    g->arena = arena;
    g->data.slot.separator = " ";
    g->data.train.missing = (struct list_cfg){(const char **)nothing, 1, {0}};
    g->data.train.delimiter = ",";
    g->data.values.reading = READ_NORMALIZED;
    g->data.values.hex_ids = true;
    g->data.values.typed = true;
    g->data.train.values = &g->data.values;
    g->data.eval = g->data.train;
    *out = g;
    return ST_OK;
}

void guess_destroy(struct guess *g)
{
    if (!g) return;
    for (size_t i = 0; i < g->n_columns; i++) guess_profile_close(g->columns[i].profile);
    text_set_close(&g->index);
    buffer_close(&g->unsupported);
    arena_destroy(g->arena);
}

/* ---- sizes and rates ---- */

static size_t batch_for(double rows)
{
    if (rows >= 5e5) return 1024;
    if (rows >= 5e4) return 512;
    return rows >= 5e3 ? 64 : 32;
}

void guess_plan_default(struct guess *g)
{
    bool one = g->n_tasks == 1, few = g->rows < 5e4;
    const char *rate = few ? "adam: {lr: 0.0005}" : "adam: {lr: 0.001}";
    g->plan = (struct guess_plan){.type = one ? "dnn" : "mmoe",
                                  .bottom = one ? "256, 128" : "256",
                                  .dropout = 0.2,
                                  .dim = few ? 8 : 16,
                                  .table_optimizer = rate,
                                  .optimizer = rate,
                                  .amounts = AMOUNTS_AS_BOTH,
                                  .batch_size = batch_for(g->rows)};
    struct guess_plan *p = &g->plan;
    p->epochs = g->rows > 1e6 ? "1" : "3";
    if (one) return;
    p->experts = g->n_tasks < 2 ? 4 : g->n_tasks > 8 ? 16 : 2 * g->n_tasks;
    if (p->experts < 4) p->experts = 4;
    p->own = 1;
    p->levels = 2; /* Only ple reads it, and would be cgc with one level. */
    p->shared = p->experts / 2;
    p->expert = "64";
    p->tower = "32";
    p->gates = "";
}

/* ---- all stages ---- */

static enum status check_inputs(const struct guess *g, struct error *err)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        enum guess_kind kind = g->columns[i].kind;
        if (kind == GUESS_ID || kind == GUESS_LIST || kind == GUESS_NUMBER) return ST_OK;
    }
    error_set(err, ST_DATA,
              "%s: no column can be used as a feature; for example, '%s' is dropped (%s)",
              g->data.train.files.v[0], g->columns[0].name,
              g->columns[0].why ? g->columns[0].why : "it is a label or a timestamp");
    return error_hint(
        err, ST_DATA,
        "add feature columns to the data, or keep a column as an id with --ids NAME");
}

/* A feed makes its own lists, and an import has no --drop, so these only warn. */
static enum status check_nested_cells(struct guess *g, const struct guess_request *q, struct error *err)
{
    for (const struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
        struct error why = {0};
        if (c->read || nested_cells_refuse(c, "", &why) == ST_OK) continue;
        if (q->may_retrieve && !g->retrieval)
            return nested_cells_refuse(c, guess_print(g, "leave it out with --drop %s", shell_word(c->name).text), err);
        log_line(LOG_WARN, "init", "%s, so it is dropped", why.text);
    }
    return ST_OK;
}

static enum status mark_ids(struct guess *g, const struct guess_request *q, struct error *err)
{
    for (size_t k = 0; k < q->ids.n; k++) {
        struct guess_column *c = guess_find(g, q->ids.v[k]);
        if (!c)
            return error_set(err, ST_USAGE, "--ids: the data has no column '%s'", q->ids.v[k]);
        if (c->said < SAID_BAG) c->said = SAID_TOKEN;
    }
    return ST_OK;
}

/* A named user or item is an id, whatever it looks like. An unknown name is reported later. */
static void mark_role(struct guess *g, const char *name)
{
    struct guess_column *c = name ? guess_find(g, name) : NULL;
    if (c && c->said < SAID_BAG) c->said = SAID_TOKEN;
}

static enum status read_all(struct guess *g, struct guess_request *q,
                            struct error *err)
{
    g->data.values.dates = q->dates;
    TRY(guess_layout(g, q, err));
    TRY(guess_split_labels(g, q, err));
    if (g->data.train.header) TRY(guess_respell_request(g, q, err));
    if (g->data.train.header && !g->names_listed) {
        const struct source_cfg before = g->data.train;
        TRY(guess_allow_absent_labels(g, q, err));
        TRY(guess_keep_names(g, &before, err));
        TRY(guess_compare_headers(&g->data.train, err));
    }
    TRY(dropped_columns_take(g, q, err));
    TRY(shown_lists_find(g, q, err));
    TRY(guess_vectors_find(g, q, err));
    TRY(guess_profile(g, q->rows, err));
    TRY(wrapped_columns_find(g, q, err));
    TRY(step_refuse_bare_lists(g, q, err));
    TRY(mark_ids(g, q, err));
    if (q->may_retrieve) TRY(times_prepare(g, q, err));
    TRY(guess_roles(g, q, err));
    if (g->retrieval) TRY(check_nested_cells(g, q, err));
    if (!g->retrieval) {
        TRY(guess_tasks(g, q, err));
        shown_lists_drop_unused(g);
        dropped_columns_leave_out(g);
        mark_role(g, q->user);
        mark_role(g, q->item);
        TRY(guess_kinds(g, err));
        TRY(check_nested_cells(g, q, err));
        TRY(impressions_read(g, q, err));
        TRY(guess_drop_constant(g, q->keep_constant, err));
        TRY(check_inputs(g, err));
    }
    TRY(guess_split(g, err));
    TRY(guess_bad_values(g, q->rows, err));
    if (g->retrieval) return feed_plan(g, err);
    guess_plan_default(g);
    return ST_OK;
}

enum status guess_read(const struct guess_request *q, struct guess **out,
                       struct error *err)
{
    struct guess *g = NULL;
    TRY(guess_create(&g, err));
    struct guess_request completed = *q;
    enum status st = guess_status(g, read_all(g, &completed, err), err);
    if (st != ST_OK) {
        guess_destroy(g);
        return st;
    }
    *out = g;
    return ST_OK;
}
