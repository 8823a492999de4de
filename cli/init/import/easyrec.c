#include "cli/init/import/easyrec.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "common/base/text/number.h"

enum status easyrec_lose(struct easyrec *e, const char *what, const char *name,
                         const char *why, struct error *err)
{
    struct guess *g = e->g;
    const char *line = guess_print(g, "%s%s%s    %s", what, name && *name ? " " : "",
                                   name ? name : "", why);
    if (!line) return guess_no_memory(err);
    for (size_t i = 0; i < g->n_unmapped; i++)
        if (!strcmp(g->unmapped[i], line)) return ST_OK;
    g->unmapped[g->n_unmapped++] = line;
    return ST_OK;
}

const char *easyrec_count(struct proto *m, const char *name)
{
    uint64_t n;
    const char *text = proto_text(m, name);
    return text && number_count(text, &n) && n > 0 && n < 1000000 ? text : NULL;
}

/* ---- data ---- */

static enum status take_files(struct easyrec *e, const char *key,
                              const struct list_cfg *given, struct list_cfg *files,
                              struct error *err)
{
    const char *path = proto_text(e->root, key);
    size_t n = given->n ? given->n : 1;
    if (!given->n && (!path || !*path)) return ST_OK;
    bool elsewhere = !given->n && strstr(path, "://");
    if (elsewhere && e->g->data.train.files.n) /* files stand for the other table */
        return easyrec_lose(e, key, path, "a table: name files with --eval", err);
    if (elsewhere) {
        error_set(err, ST_USAGE, "%s: %s is a table, '%s'", e->file, key, path);
        return error_hint(err, ST_USAGE,
                          "save it as csv and name the files: --data FILE...");
    }
    files->v = arena_take(e->g->arena, n, sizeof *files->v);
    if (!files->v) return guess_no_memory(err);
    for (size_t i = 0; i < n; i++)
        if (!(files->v[i] = arena_strdup(e->g->arena, given->n ? given->v[i] : path)))
            return guess_no_memory(err);
    files->n = n;
    return ST_OK;
}

static enum status take_data(struct easyrec *e, const struct guess_request *q,
                             struct error *err)
{
    struct guess *g = e->g;
    struct source_cfg *train = &g->data.train;
    const char *separator = proto_text(e->data, "separator");
    if (!separator) separator = proto_text(e->data, "delimiter");
    train->delimiter = separator && *separator ? arena_strdup(g->arena, separator) : ",";
    if (!train->delimiter) return guess_no_memory(err);
    const char *with_header = proto_text(e->data, "with_header");
    train->header = with_header && !strcasecmp(with_header, "true");
    size_t n = 0;
    for (struct proto *f = proto_get(e->data, "input_fields"); f; f = proto_more(f)) n++;
    const char **names = arena_take(g->arena, n + 1, sizeof *names);
    if (!names) return guess_no_memory(err);
    n = 0;
    for (struct proto *f = proto_get(e->data, "input_fields"); f; f = proto_more(f)) {
        const char *name = proto_text(f, "input_name");
        if (name && !(names[n++] = arena_strdup(g->arena, name)))
            return guess_no_memory(err);
    }
    train->columns = (struct list_cfg){names, n, {0}};
    if (!n) train->header = true; /* nothing else names the columns */
    g->names_listed = n > 0 && !train->header;
    g->data.eval = *train;
    TRY(take_files(e, "train_input_path", &q->files, &train->files, err));
    return take_files(e, "eval_input_path", &q->eval, &g->data.eval.files, err);
}

/* ---- labels ---- */

static enum status add_task(struct easyrec *e, const char *name, const char *label,
                            struct proto *tower, struct error *err)
{
    struct guess *g = e->g;
    if (!label) return ST_OK;
    if (g->n_tasks == EASYREC_TASKS)
        return error_set(err, ST_USAGE, "%s: more than %d tasks", e->file, EASYREC_TASKS);
    struct guess_task *t = &g->tasks[g->n_tasks];
    e->towers[g->n_tasks++] = tower;
    t->name = arena_strdup(g->arena, name ? name : label);
    t->label = arena_strdup(g->arena, label);
    return t->name && t->label ? ST_OK : guess_no_memory(err);
}

/* A task's loss, from its own message or that of the model. */
static void take_loss(struct guess_task *t, struct proto *m)
{
    struct proto *losses = proto_get(m, "losses"), *type = proto_get(m, "loss_type");
    struct proto *other = proto_get(losses, "loss_type");
    if (!type) type = other;
    if ((type && type->text && !strcmp(type->text, "L2_LOSS")) ||
        proto_get(losses, "l2_loss"))
        t->loss = LOSS_MSE;
    else if (type && type->text && strcmp(type->text, "CLASSIFICATION") != 0)
        type->used = false; /* named as not taken over */
    proto_get(losses, "binary_cross_entropy");
}

/* Its weight, and the column that weighs its rows. */
static enum status take_weights(struct easyrec *e, size_t k, struct error *err)
{
    struct guess_task *t = &e->g->tasks[k];
    const char *weight = proto_text(e->towers[k], "weight");
    const char *column = proto_text(e->towers[k], "sample_weight_name");
    double x;
    if (column)
        TRY(entries_add(e->more, "tasks", t->name, "row_weight",
                        guess_print(e->g, "\"%s\"", guess_quoted(e->g, column)), err));
    if (!weight || !number_real(weight, &x) || x < 0 || x == 1) return ST_OK;
    return entries_add(e->more, "tasks", t->name, "weight", weight, err);
}

static enum status take_tasks(struct easyrec *e, struct error *err)
{
    static const char *const towers[] = {"task_towers", "ctr_tower", "cvr_tower"};
    struct guess *g = e->g;
    g->tasks = arena_take(g->arena, EASYREC_TASKS, sizeof *g->tasks);
    if (!g->tasks) return guess_no_memory(err);
    struct proto *labels = proto_get(e->data, "label_fields"), *next = labels;
    for (size_t i = 0; i < 3; i++)
        for (struct proto *t = proto_get(e->kind, towers[i]); t; t = proto_more(t)) {
            /* Without a name of its own the labels go by their order. */
            const char *label = proto_text(t, "label_name");
            if (!label && next) label = next->text;
            if (next) next = proto_more(next);
            TRY(add_task(e, proto_text(t, "tower_name"), label, t, err));
        }
    if (!g->n_tasks)
        for (struct proto *l = labels; l; l = proto_more(l))
            TRY(add_task(e, NULL, l->text, NULL, err));
    for (size_t k = 0; k < g->n_tasks; k++) {
        take_loss(&g->tasks[k], e->towers[k] ? e->towers[k] : e->model);
        TRY(take_weights(e, k, err));
    }
    const char *weight = proto_text(e->data, "sample_weight");
    if (!weight && !e->towers[0]) weight = proto_text(e->data, "sample_weight_fields");
    if (weight) g->weight = guess_quoted(g, weight);
    if (g->n_tasks) return ST_OK;
    return error_set(err, ST_USAGE, "%s: data_config has no label_fields", e->file);
}

static enum status fill(struct easyrec *e, const struct guess_request *q,
                        struct error *err)
{
    TRY(proto_read(e->g->arena, e->file, &e->root, err));
    e->data = proto_get(e->root, "data_config");
    e->model = proto_get(e->root, "model_config");
    if (!e->data || !e->model)
        return error_set(
            err, ST_USAGE,
            "%s: no data_config or no model_config: not a configuration of EasyRec",
            e->file);
    easyrec_kind(e);
    size_t n = 2 * proto_fields(e->root) + 16; /* a field has one line, or two */
    e->g->unmapped = arena_take(e->g->arena, n, sizeof *e->g->unmapped);
    e->written = arena_take(e->g->arena, n, sizeof *e->written);
    if (!e->g->unmapped || !e->written) return guess_no_memory(err);
    TRY(take_data(e, q, err));
    if (!e->g->data.train.files.n)
        return error_set(err, ST_USAGE, "%s: no train_input_path: name files with --data",
                         e->file);
    TRY(easyrec_features(e, err));
    if (e->features.failed) return guess_no_memory(err);
    TRY(take_tasks(e, err));
    TRY(easyrec_model(e, err));
    TRY(easyrec_train(e, err));
    TRY(easyrec_left(e, err));
    e->g->features = arena_strndup(e->g->arena, e->features.text, e->features.n);
    return e->g->features ? ST_OK : guess_no_memory(err);
}

enum status easyrec_draft(const char *file, const struct guess_request *q,
                          struct guess **out, struct entries *more, struct error *err)
{
    struct easyrec e = {.file = file, .more = more};
    TRY(guess_create(&e.g, err));
    enum status st = fill(&e, q, err);
    buffer_close(&e.features);
    if (st != ST_OK) {
        guess_destroy(e.g);
        return st;
    }
    *out = e.g;
    return ST_OK;
}
