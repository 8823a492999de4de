/* Imports the data files, columns and labels, and runs the other parts of the
 * importer. */
#include "cli/init/import/easyrec.h"

#include <assert.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/import/lost_parts.h"
#include "cli/init/import/options.h"
#include "cli/init/sniff/guess_layout.h"
#include "common/base/log.h"
#include "common/base/text/number.h"

bool easyrec_is(struct proto *m, const char *name, const char *text)
{
    struct proto *f = proto_peek(m, name);
    if (!f || !f->text || strcasecmp(f->text, text) != 0) return false;
    return f->used = true;
}

double easyrec_real(struct proto *m, const char *name, double otherwise)
{
    struct proto *f = proto_peek(m, name);
    double x;
    if (!f || !f->text || !number_real(f->text, &x)) return otherwise;
    f->used = true;
    return x;
}

const char *easyrec_either(const char *text, const char *other)
{
    return text ? text : other;
}

size_t easyrec_repeats(struct proto *m, const char *name)
{
    size_t n = 0;
    for (struct proto *x = proto_get(m, name); x; x = proto_more(x)) n++;
    return n;
}

void easyrec_task_option(struct easyrec *e, size_t k, const char *key, const char *value)
{
    assert(k < e->g->n_tasks);
    struct guess_task *t = &e->g->tasks[k];
    t->options = guess_append(e->g, t->options, ", ", guess_print(e->g, "%s: %s", key, value));
}

const char *easyrec_count(struct proto *m, const char *name)
{
    uint64_t n;
    struct proto *f = proto_get(m, name);
    if (!f) return NULL;
    f->used = f->text && number_count(f->text, &n); /* An invalid count is listed as not imported. */
    return f->used && n > 0 ? f->text : NULL;
}

struct proto *easyrec_first_feature(struct easyrec *e)
{
    struct proto *f = proto_get(e->root, "feature_configs");
    return f ? f : proto_get(proto_get(e->root, "feature_config"), "features");
}

/* ---- data ---- */

/* Splits the text at `separator`, and cuts each part at the first character of `stop`. */
static enum status split_list(struct guess *g, const char *text, const char *separator, const char *stop,
                              struct list_cfg *out, struct error *err)
{
    *out = (struct list_cfg){.v = arena_take(g->arena, strlen(text) + 1, sizeof *out->v)};
    if (!out->v) return guess_no_memory(err);
    for (const char *at = text; *(at += strspn(at, separator)); at += strcspn(at, separator))
        out->v[out->n++] = guess_print(g, "%.*s", (int)strcspn(at, stop), at);
    return ST_OK;
}

static enum status import_files(struct easyrec *e, const char *key, bool is_replaced, struct list_cfg *files,
                                struct error *err)
{
    const char *path = proto_text(e->root, key);
    if (is_replaced || !path || !*path) return ST_OK;
    if (!strstr(path, "://")) return split_list(e->g, path, ",", ",", files, err);
    if (e->g->data.train.files.n) { /* Training is possible without evaluation data. */
        import_lose(e->g, key, path, "remote tables cannot be read; pass local files with --eval");
        return ST_OK;
    }
    error_set(err, ST_USAGE, "%s: %s is the remote table '%s', which mtps cannot read", e->file, key, path);
    return error_hint(err, ST_USAGE, "export the table as CSV and pass the files with --data FILE...");
}

static enum status import_data(struct easyrec *e, const struct guess_request *q, struct error *err)
{
    struct guess *g = e->g;
    struct source_cfg *train = &g->data.train;
    const char *separator = proto_text(e->data, "separator");
    if (!separator) separator = proto_text(e->data, "delimiter");
    train->delimiter = separator && *separator ? separator : ",";
    train->header = easyrec_is(e->data, "with_header", "true");
    size_t n = easyrec_repeats(e->data, "input_fields");
    const char **names = arena_take(g->arena, n + 1, sizeof *names);
    if (!names) return guess_no_memory(err);
    n = 0;
    for (struct proto *f = proto_get(e->data, "input_fields"); f; f = proto_more(f)) {
        const char *name = proto_text(f, "input_name");
        if (name) names[n++] = name;
    }
    train->columns = (struct list_cfg){names, n, {0}};
    const char *fields = n ? NULL : proto_text(e->data, "input_fields_str");
    if (fields) TRY(split_list(g, fields, ";", ":;", &train->columns, err));
    struct guess_request others = *q;
    if (!train->columns.n && !train->header) {
        TRY(guess_copy_list(g, q->columns.v, q->columns.n, &train->columns, err));
        train->header = !q->columns.n; /* Without given names, a header must name the columns. */
        others.columns.n = 0;
    }
    g->names_listed = !train->header;
    struct proto *type = proto_get(e->data, "input_type");
    if (type && type->text) type->used = strstr(type->text, "CSV") || strstr(type->text, "Parquet");
    g->data.eval = *train;
    TRY(import_take_sources(g, q, err));
    TRY(import_files(e, "train_input_path", q->files.n > 0, &train->files, err));
    TRY(import_files(e, "eval_input_path", q->eval.n > 0, &g->data.eval.files, err));
    others.joins.n = 0;
    import_warn_of_options(&others, "the imported file describes the columns and the tasks");
    return q->joins.n ? guess_joins(g, q, err) : ST_OK;
}

/* ---- labels ---- */

static enum status add_task(struct easyrec *e, const char *name, const char *label, struct proto *tower,
                            struct error *err)
{
    struct guess *g = e->g;
    if (!label) return ST_OK;
    if (g->n_tasks == EASYREC_TASKS)
        return error_set(err, ST_USAGE, "%s: the model has too many tasks; the limit is %d", e->file, EASYREC_TASKS);
    g->tasks[g->n_tasks] = (struct guess_task){.name = name ? name : label,
                                               .label = easyrec_either(easyrec_filled_label(e, label), label)};
    e->towers[g->n_tasks++] = tower;
    return ST_OK;
}

/* Imports the loss from m, which is the task's tower or else the model. */
static void import_loss(struct guess_task *t, struct proto *m)
{
    struct proto *losses = proto_get(m, "losses"), *type = proto_get(m, "loss_type");
    struct proto *other = proto_get(losses, "loss_type");
    if (other) type = other; /* `losses` overrides loss_type */
    if ((type && type->text && !strcmp(type->text, "L2_LOSS")) || proto_get(losses, "l2_loss"))
        t->loss = LOSS_MSE;
    else if (type && type->text && strcmp(type->text, "CLASSIFICATION") != 0 &&
             strcmp(type->text, "BINARY_CROSS_ENTROPY_LOSS") != 0)
        type->used = false; /* The draft lists this loss as not imported. */
    proto_get(losses, "binary_cross_entropy");
}

/* Returns the expression that weighs examples inside and outside EasyRec's "task space" of the tower, or NULL. */
static const char *task_space_weight(struct easyrec *e, struct proto *tower)
{
    const char *label = proto_text(tower, "task_space_indicator_label");
    if (!label) return NULL;
    const char *in = proto_text(tower, "in_task_space_weight"), *out = proto_text(tower, "out_task_space_weight");
    return guess_print(e->g, "if(%s > 0, %s, %s)",
                       easyrec_either(easyrec_filled_label(e, label), guess_quoted(e->g, label)), in ? in : "1",
                       out ? out : "1");
}

/* The weight of the task's examples, or NULL. `common` is that of all tasks, or NULL. */
static const char *row_weight_of(struct easyrec *e, struct proto *tower, const char *common)
{
    const char *column = proto_text(tower, "sample_weight_name");
    const char *space = task_space_weight(e, tower), *rows = common;
    proto_agree(e->data, "sample_weight_fields", column);
    if (column) rows = guess_quoted(e->g, column);
    if (easyrec_is(tower, "use_sample_weight", "false")) rows = NULL;
    return space ? guess_append(e->g, rows, " * ", space) : rows;
}

/* Imports the weights of the tasks and of their examples. */
static void import_weights(struct easyrec *e)
{
    struct guess *g = e->g;
    const char *column = proto_text(e->data, "sample_weight"), *rows[EASYREC_TASKS] = {0};
    if (!column && !e->towers[0]) column = proto_text(e->data, "sample_weight_fields");
    const char *common = g->weight = column ? guess_quoted(g, column) : NULL;
    for (size_t k = 0; k < g->n_tasks; k++) {
        rows[k] = row_weight_of(e, e->towers[k], common);
        if (rows[k] != common) g->weight = NULL;
    }
    for (size_t k = 0; k < g->n_tasks; k++) {
        if (rows[k] && !g->weight) easyrec_task_option(e, k, "row_weight", guess_print(g, "\"%s\"", rows[k]));
        if (rows[k] && e->torch)
            import_lose(g, "scale of the example weights of", g->tasks[k].name,
                        "the draft does not divide them by their mean in each batch");
        if (easyrec_real(e->towers[k], "weight", -1) >= 0)
            easyrec_task_option(e, k, "weight", proto_text(e->towers[k], "weight"));
    }
}

/* Returns the tower's label. Without a label_name, it is the entry of label_fields with the tower's index, `place`. */
static const char *label_of(struct easyrec *e, struct proto *tower, size_t place)
{
    struct proto *field = proto_get(e->data, "label_fields");
    for (size_t i = 0; field && i < place; i++) field = proto_more(field);
    return easyrec_either(proto_text(tower, "label_name"), field ? field->text : NULL);
}

/* Adds the two tasks of ESMM. The draft's funnel begins with the click, but EasyRec puts the conversion first. */
static enum status add_tasks_of_esmm(struct easyrec *e, struct error *err)
{
    struct proto *towers[] = {proto_get(e->kind, "ctr_tower"), proto_get(e->kind, "cvr_tower")};
    for (size_t i = 0; i < 2; i++) {
        if (!towers[i]) continue;
        const char *label = label_of(e, towers[i], i == 0 && towers[1]);
        if (label && !proto_peek(towers[i], "label_name"))
            log_line(LOG_WARN, "init",
                     "%s has no label_name, so it learns '%s', as in EasyRec, "
                     "where label_fields lists the conversion before the click",
                     towers[i]->name, label);
        TRY(add_task(e, proto_text(towers[i], "tower_name"), label, towers[i], err));
    }
    return ST_OK;
}

static enum status import_tasks(struct easyrec *e, struct error *err)
{
    struct guess *g = e->g;
    g->tasks = arena_take(g->arena, EASYREC_TASKS, sizeof *g->tasks);
    if (!g->tasks) return guess_no_memory(err);
    struct proto *labels = proto_get(e->data, "label_fields");
    size_t place = 0;
    for (struct proto *t = proto_get(e->kind, "task_towers"); t; t = proto_more(t))
        TRY(add_task(e, proto_text(t, "tower_name"), label_of(e, t, place++), t, err));
    TRY(add_tasks_of_esmm(e, err));
    /* If there are task towers, all labels count as imported. EasyRec too ignores a label that no tower uses. */
    for (struct proto *l = g->n_tasks ? labels : NULL; l; l = proto_more(l)) l->used = true;
    /* A known model without task towers trains on the first label only. */
    for (struct proto *l = g->n_tasks ? NULL : labels; l; l = e->which == SIZE_MAX ? proto_more(l) : NULL)
        TRY(add_task(e, NULL, l->text, NULL, err));
    for (size_t k = 0; k < g->n_tasks; k++) import_loss(&g->tasks[k], e->towers[k] ? e->towers[k] : e->model);
    import_weights(e);
    if (g->n_tasks) return ST_OK;
    return error_set(err, ST_USAGE, "%s: the configuration has no label: data_config.label_fields is missing", e->file);
}

static enum status import_all(struct easyrec *e, const struct guess_request *q, struct error *err)
{
    TRY(proto_read(e->g->arena, e->file, &e->root, err));
    e->data = proto_get(e->root, "data_config");
    e->model = proto_get(e->root, "model_config");
    if (!e->data || !e->model)
        return error_set(err, ST_USAGE, "%s: not an EasyRec configuration: data_config or model_config is missing",
                         e->file);
    TRY(easyrec_expand(e, err));
    easyrec_kind(e);
    TRY(import_data(e, q, err));
    if (!e->g->data.train.files.n)
        return error_set(err, ST_USAGE, "%s: train_input_path is missing; pass the training files with --data",
                         e->file);
    TRY(easyrec_features(e, err));
    TRY(easyrec_defaults(e, err));
    TRY(import_tasks(e, err));
    TRY(easyrec_model(e, err));
    easyrec_train(e);
    return easyrec_unsupported(e, err);
}

enum status easyrec_draft(const char *file, const struct guess_request *q, struct guess **out, struct error *err)
{
    struct easyrec e = {.file = file};
    TRY(guess_create(&e.g, err));
    enum status st = guess_status(e.g, import_all(&e, q, err), err);
    mem_free(e.features);
    buffer_close(&e.entries);
    if (st != ST_OK) {
        guess_destroy(e.g);
        return st;
    }
    *out = e.g;
    return ST_OK;
}
