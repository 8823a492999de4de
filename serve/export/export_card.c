/* The model card: what a bundle is, for the people who get it. */
#include "data/feature/number_lists.h"
#include "serve/export/export_impl.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/atomic_file.h"
#include "common/kinds/loss.h"
#include "data/feature/schema_index.h"
#include "common/store/ckpt/ckpt.h"
#include "model/assemble/calibration.h"
#include "model/net.h"
#include "serve/export/onnx/onnx.h"
#include "serve/infer/lookup.h"
#include "serve/infer/sent_vectors.h"

static const char *kind_name(const struct schema_feature *f)
{
    if (number_list_is(f->cfg)) return "list of numbers";
    if (f->kind == FEATURE_ID) return f->multi ? "list of ids" : "id";
    return f->kind == FEATURE_ONE_HOT ? "one_hot" : "number";
}

/* What a feature is made of: `a column`, an expression, two features. */
static void put_source(struct buffer *b, const struct export *e, size_t i)
{
    const struct schema_feature *f = &e->schema->features[i];
    const struct feature_plan *p = &e->schema->plan->features[i];
    if (p->from == FROM_CROSS) {
        export_put_cell(b, f->cfg->cross.v[0]);
        buffer_puts(b, " and ");
        export_put_cell(b, f->cfg->cross.v[1]);
        return;
    }
    export_put_code(b, p->from == FROM_EXPR ? f->cfg->expr.text : e->schema->plan->columns[p->column].name);
}

/* Is it a column that joins brought in training, or the key of a side table that is inside? */
static bool is_of_side_table(const struct export *e, const char *name)
{
    const struct schema_plan *p = e->schema->plan;
    for (size_t c = name_index_find(&p->index->columns, name); c != SIZE_MAX; c = p->columns[c].next)
        if (e->used[c] && p->columns[c].owner >= 0) return true;
    for (size_t c = 0; c < e->ranking->n_columns; c++)
        if (!strcmp(e->ranking->columns[c], name)) return export_owner(e, name) >= 0;
    return false;
}

static bool is_key(const struct export *e, const char *name)
{
    for (size_t j = 0; j < e->settings->data.n_joins; j++)
        if (export_has_join(e, j) && join_has_key(&e->settings->data.joins[j], name)) return true;
    return false;
}

static void put_input(struct buffer *b, const struct export *e, const struct mtps_input *in)
{
    static const char *const kinds[2][2] = {{"id", "list of ids"}, {"number", "list of numbers"}};
    buffer_puts(b, "- ");
    export_put_code(b, in->name);
    buffer_printf(b, ": %s%s%s\n", kinds[in->is_number][in->is_list],
                  is_of_side_table(e, in->name) ? " (came from a side table in training)" : "",
                  is_key(e, in->name) ? " (key of a side table)" : "");
}

/* A caller who joins a dated table must know the rule, and one who does not must send a time. */
static void put_dated_joins(struct buffer *b, const struct export *e)
{
    const struct data_cfg *d = &e->settings->data;
    for (size_t j = 0; j < d->n_joins; j++) {
        if (!d->joins[j].as_of.text || (e->spec->with_joins && !export_has_join(e, j))) continue;
        buffer_puts(b, "\nThe side table joined on ");
        export_put_code(b, d->joins[j].key.text);
        buffer_puts(b, " is dated. Its columns come from the key's latest row whose ");
        export_put_code(b, d->joins[j].as_of.text);
        buffer_puts(b, " is strictly before ");
        export_put_code(b, d->time.text);
        buffer_puts(b, export_has_join(e, j) ? ". A request without a time gets the latest row.\n"
                                           : ". The caller must choose that row.\n");
    }
}

static void put_inputs(struct buffer *b, const struct export *e, const struct mtps_model *m)
{
    buffer_puts(b, "\n## Inputs\n\n");
    buffer_puts(b, e->spec->onnx ? "The features are computed from these raw columns. The inputs of the graph itself "
                                   "are listed under ONNX inputs.\n\n"
                                 : "A request provides these raw columns. A column that it omits is treated as "
                                   "missing.\n\n");
    for (size_t i = 0; i < mtps_n_inputs(m); i++) put_input(b, e, mtps_input(m, i));
    if (e->spec->with_joins) buffer_puts(b, "\nThe bundle contains the side tables, so a request does not need to provide their "
                                 "columns.\n");
    put_dated_joins(b, e);
    buffer_puts(b, "\n| feature | kind | computed from |\n| --- | --- | --- |\n");
    for (size_t i = 0; i < e->schema->n_features; i++) {
        buffer_puts(b, "| ");
        export_put_cell(b, e->schema->features[i].name);
        buffer_printf(b, " | %s | ", kind_name(&e->schema->features[i]));
        put_source(b, e, i);
        buffer_puts(b, " |\n");
    }
}

static const char *kind_of_score(const struct mtps_model *m, size_t task)
{
    if (m->calibration && m->calibration->maps[task]) return "calibrated probability";
    return loss_is_binary(m->settings->tasks[task].loss) ? "probability" : "value";
}

static void put_tasks(struct buffer *b, const struct export *e, const struct mtps_model *m)
{
    buffer_puts(b, "\n## Outputs\n\n| task | score | label in training |\n| --- | --- | --- |\n");
    for (size_t k = 0; k < m->outputs.n; k++) {
        const struct task_cfg *t = &e->settings->tasks[m->outputs.index[k]];
        buffer_puts(b, "| ");
        export_put_cell(b, t->name);
        buffer_printf(b, " | %s | ", kind_of_score(m, m->outputs.index[k]));
        export_put_code(b, t->label.text);
        buffer_puts(b, " |\n");
    }
}

static void put_named_scores(struct buffer *b, const struct mtps_model *m)
{
    char number[32];
    if (!m->named.n) return;
    buffer_puts(b, "\n| named score | expression |\n| --- | --- |\n");
    for (size_t i = 0; i < m->named.n; i++) {
        buffer_printf(b, "| `%s` | ", m->named.scores[i].name);
        export_put_code(b, m->named.scores[i].expression);
        buffer_puts(b, " |\n");
    }
    if (!mtps_n_params(m)) return;
    buffer_puts(b, "\nA request can give these parameters other values.\n\n| parameter | value |\n| --- | ---: |\n");
    for (size_t i = 0; i < mtps_n_params(m); i++)
        buffer_printf(b, "| `%s` | %s |\n", m->named.params[i].name, number_print_real(m->named.params[i].value, number, sizeof number));
}

static void put_row_counts(struct buffer *b, const struct export *e)
{
    buffer_puts(b, "\n| table | rows exported | rows in the checkpoint | dim |\n| --- | ---: | ---: "
                   "| ---: |\n");
    for (size_t t = 0; t < e->kinds->n; t++) {
        buffer_puts(b, "| ");
        export_put_cell(b, e->kinds->name[t]);
        buffer_printf(b, " | %" PRIu64 " | %" PRIu64 " | %zu |\n", e->kept[t],
                      ckpt_table_rows(e->ckpt, e->table[t]), ckpt_table(e->ckpt, e->table[t])->dim);
    }
}

static void put_tables(struct buffer *b, const struct export *e)
{
    const struct export_spec *s = e->spec;
    buffer_puts(b, "\n## Embeddings\n");
    if (e->ckpt) put_row_counts(b, e);
    buffer_printf(b, "\nEmbedding rows are stored as %s.", section_type_name(s->rows));
    if (!e->ckpt && !s->project) buffer_puts(b, " They are in the folder `../" PARTS_FOLDER "`.");
    if (s->min_count) buffer_printf(b, " Ids that occurred fewer than %" PRIu64 " times are left out.", s->min_count);
    if (s->max_age)
        buffer_printf(b, " Ids that did not occur in the last %" PRIu64 " steps are left out.", s->max_age);
    if (s->min_count || s->max_age) buffer_puts(b, " A table with imported vectors keeps all its rows.");
    if (e->base)
        buffer_printf(b, " This is a delta: it contains only the rows that differ from version %" PRIu64 " (id %s), which "
                         "must be in the same folder of versions.",
                      e->base->info.version, e->base->info.id);
    buffer_puts(b, " An id without an embedding row is treated like one that never occurred in training.\n");
}

/* What a key of a feature is made of. Levels are always texts. */
static const char *key_name(const struct export *e, size_t i)
{
    const struct schema_feature *f = &e->schema->features[i];
    if (e->schema->plan->features[i].from == FROM_CROSS) return "the combined keys of the two crossed features";
    if (number_list_is(f->cfg)) return "XXH3-64 of the digits of the number's bucket (see above)";
    return f->kind == FEATURE_ID && f->cfg->key == KEY_UINT64 ? "the number itself" : "XXH3-64 of the text";
}

static void put_onnx_input(struct buffer *b, const struct export *e, const struct mtps_model *m, size_t i, size_t input)
{
    const struct schema_feature *f = &e->schema->features[i];
    bool tables = export_onnx_has_tables(e), number = e->schema->plan->features[i].store == STORE_NUMBER;
    size_t table = m->model->inputs[input].table;
    const bool is_vector = sent_vectors_takes_numbers(m, i) && input == m->kinds->deep_input[i];
    const bool shares_keys = tables && sent_vectors_key_feature(m, i) != i;
    if (shares_keys && !is_vector) return;
    buffer_puts(b, "| ");
    export_put_cell(b, f->kind == FEATURE_ID && !number && !tables ? m->model->inputs[input].name : f->name);
    if (is_vector) {
        buffer_printf(b, " | float [batch, %zu] | the vector as in the side table; NaN means missing%s |\n", f->width,
                      shares_keys ? ", and a row of NaN takes the stored vector" : "");
    } else if (number) {
        buffer_printf(b, " | float [batch, %zu] | raw values, before transforms; NaN means missing |\n",
                         f->kind == FEATURE_ID ? 1 : f->width);
    } else if (f->kind == FEATURE_ONE_HOT) {
        buffer_printf(b, " | int64 [batch] | key of the category: %s |\n", key_name(e, i));
    } else if (!tables && onnx_reads_items(m, input)) {
        buffer_printf(b, " | float [n, %zu], and `.offsets` int64 [batch + 1]%s | the embeddings of all examples' items, "
                         "concatenated, from table ", e->kinds->dim[table], f->weighted ? ", `.weights` float [n]" : "");
        export_put_cell(b, e->kinds->name[table]);
        buffer_printf(b, "; key: %s |\n", key_name(e, i));
    } else if (!tables) {
        buffer_printf(b, " | float [batch, %zu] | embedding%s from table ",
                         e->kinds->dim[table], f->weighted ? "s, pooled with their weights," : f->multi ? "s, pooled," : "");
        export_put_cell(b, e->kinds->name[table]);
        buffer_printf(b, "; key: %s |\n", key_name(e, i));
    } else if (!f->multi) {
        buffer_printf(b, " | int64 [batch] | key of the id: %s |\n", key_name(e, i));
    } else {
        buffer_printf(b, " | int64 [n], and `.offsets` int64 [batch + 1]%s | the keys of all examples, concatenated: "
                         "%s; the index of each example's first key%s |\n",
                      f->weighted ? ", `.weights` float [n]" : "", key_name(e, i), f->weighted ?
                              "; the weight of each key" : "");
    }
}

static void put_list_boundaries(struct buffer *b, const struct mtps_model *m)
{
    for (size_t i = 0; i < m->schema->n_features; i++) {
        const struct schema_feature *f = &m->schema->features[i];
        if (!number_list_is(f->cfg)) continue;
        buffer_puts(b, "The bucket of a number in ");
        export_put_cell(b, f->name);
        buffer_puts(b, " is the count of these float32 boundaries that are at or below it:");
        for (size_t k = 0; k + 1 < f->cfg->bucketize; k++) buffer_printf(b, " %.9g", (double)m->fit->borders[i][k]);
        buffer_puts(b, "\n\n");
    }
}

static void put_onnx_ranking(struct buffer *b, const struct ranking *r)
{
    for (size_t c = 0; c < r->n_columns; c++) {
        buffer_puts(b, "| columns/");
        export_put_cell(b, r->columns[c]);
        buffer_puts(b, " | double [batch] | a column that named scores read; NaN means missing |\n");
    }
    for (size_t i = 0; r->n_scores && i < r->n_params; i++)
        buffer_printf(b, "| `params/%s` | double [1] | optional: another value for this parameter |\n",
                      r->settings->ranking.params.key[i]);
}

static void put_onnx(struct buffer *b, const struct export *e, const struct mtps_model *m)
{
    char ids[160], vectors[160];
    buffer_puts(b, "\n## ONNX inputs\n\nThe graph takes ids as keys. A key is the XXH3-64 hash of the id's text, as "
                   "int64. With `key: uint64` it is the number itself, and for a cross it combines the keys of the "
                   "two features. A missing id has the key of `missing`. To compute all inputs from raw rows, open a "
                   "bundle of the same checkpoint and call `mtps_make_keys` (C) or `Model.onnx_inputs` (Python).\n\n");
    put_list_boundaries(b, m);
    buffer_puts(b, "| input | shape | contents |\n| --- | --- | --- |\n");
    for (size_t i = 0; i < e->schema->n_features; i++) {
        if (!e->kinds->deep[i] && !e->kinds->wide[i]) continue;
        bool by_vector = e->schema->features[i].kind == FEATURE_ID &&
                       e->schema->plan->features[i].store != STORE_NUMBER && !export_onnx_has_tables(e);
        const struct model_tables *t = m->kinds;
        if (t->deep[i]) put_onnx_input(b, e, m, i, t->deep_input[i]);
        if (t->wide[i] && (by_vector || !t->deep[i])) put_onnx_input(b, e, m, i, t->wide_input[i]);
        for (const struct task_input *own = t->task_inputs_of[i]; by_vector && own; own = own->next)
            put_onnx_input(b, e, m, i, own->input);
    }
    for (size_t k = 0; k < e->settings->n_tasks; k++)
        if (loss_has_duration(e->settings->tasks[k].loss)) {
            buffer_puts(b, "| ");
            export_put_cell(b, e->settings->tasks[k].name);
            buffer_puts(b, ".duration | float [batch, 1] | duration |\n");
        }
    put_onnx_ranking(b, e->ranking);
    if (export_onnx_has_tables(e)) return;
    buffer_puts(b, "\n| table | file of keys (uint64) | file of embeddings (float32) |\n| --- | --- | --- |\n");
    for (size_t t = 0; t < e->kinds->n; t++) {
        export_onnx_file(e, t, "ids", ids, sizeof ids);
        export_onnx_file(e, t, "vectors", vectors, sizeof vectors);
        buffer_puts(b, "| ");
        export_put_cell(b, e->kinds->name[t]);
        buffer_printf(b, " | `%s` | `%s` |\n", ids, vectors);
    }
}

static void put_vectors(struct buffer *b, const struct export *e, const struct mtps_model *m)
{
    const struct settings *s = e->settings;
    buffer_puts(b, "\n## Item vectors\n\n`item_ids.txt` lists one item per line (from column ");
    export_put_cell(b, export_item_key(e));
    buffer_puts(b, "). `item_vectors.f32` has the vectors in the same order: per item ");
    if (s->retrieve) {
        buffer_printf(b, "%zu float32, the last of which is its bias. The score of the first retrieval task is dot(user, item).\n",
                      mtps_vector_width(m));
        return;
    }
    buffer_printf(b, "%zu tasks x %zu float32, each of unit length, with the tasks in the order above. The logit of a "
                     "task is dot(user, item) / ", s->n_tasks, model_vectors(m->model).width);
    if (s->model.item.mlp.layers.n)
        buffer_printf(b, "%g plus a constant.\n", s->model.temperature);
    else
        buffer_puts(b, "its temperature, plus a constant.\n");
    for (size_t k = 0; k < s->n_tasks; k++) {
        const struct label_scale scale = fit_label_scale(m->fit, k);
        if (!label_scale_is_set(scale)) continue;
        buffer_puts(b, "The prediction of ");
        export_put_cell(b, s->tasks[k].name);
        buffer_printf(b, " is %.9g + %.9g * logit.\n", scale.mean, scale.spread);
    }
}

static void put_catalogue(struct buffer *b, const struct mtps_model *m)
{
    const struct loaded_catalogue *c = &m->catalogue;
    buffer_puts(b, "\n## Recommending\n\nThe bundle can recommend the items of its catalogue. Filters and limits can read "
                   "their columns ");
    for (size_t i = 0; i < c->n_columns; i++) {
        buffer_puts(b, i ? ", " : "");
        export_put_code(b, c->names[i]);
    }
    bool has_seen = c->seen_column != SIZE_MAX && m->inputs.columns[c->seen_column].counter;
    buffer_printf(b, ". It %s which items a user has seen.\n", has_seen ? "knows" : "does not know");
}

static void put_promise(struct buffer *b, const struct export *e)
{
    bool filtered = e->spec->min_count || e->spec->max_age;
    buffer_puts(b, "\n## Numerical accuracy\n\n");
    if (e->spec->onnx)
        buffer_printf(b, "The scores of ONNX Runtime are within 1e-5 of those of `mtps predict --ckpt`%s.",
                      export_onnx_has_tables(e) && !filtered ? "" : ", for examples whose ids all have embedding rows");
    else if (e->spec->rows != SECTION_F32)
        buffer_puts(b, "The embedding rows are rounded, so scores differ slightly from those of the checkpoint. "
                       "`mtps verify-export` measures the difference.");
    else if (e->spec->project)
        buffer_puts(b, "Suitable embedding rows were multiplied by the first layer at export (`--project`), which changes "
                       "the order of summation. Logits differ from those of `mtps predict --ckpt` by a relative "
                       "error of at most 1e-6.");
    else
        buffer_puts(b, "Scores are identical to those of `mtps predict --ckpt`, bit for bit, for any batch size on "
                       "processors of the same kind. `mtps verify-export` checks this.");
    buffer_puts(b, filtered && !e->spec->onnx ? " Examples with ids that were left out of the export get different "
                                                "scores.\n" : "\n");
}

void export_card_interface(const struct export *e, const struct mtps_model *m, struct buffer *b)
{
    put_inputs(b, e, m);
    export_card_counters(e, m, b);
    if (e->spec->onnx) put_onnx(b, e, m);
    put_tasks(b, e, m);
    put_named_scores(b, m);
    if (mtps_can_recommend(m)) put_catalogue(b, m);
    if (e->spec->n_item_files) put_vectors(b, e, m);
}

static enum status put_checkpoint(struct buffer *b, const struct export *e, struct error *err)
{
    const struct ckpt_meta *meta = ckpt_meta(e->ckpt);
    struct digest digest;
    char hex[33];
    TRY(ckpt_digest(e->ckpt, &digest, err));
    digest_hex(&digest, hex);
    buffer_printf(b,
                  "| trained for | %" PRIu64 " steps (%" PRIu64 " updates), %.6g epochs, batches of %" PRIu64 " rows |\n"
                  "| checkpoint | %s |\n| trained by | %s |\n| exported by | %s |\n",
                  meta->step, meta->updates, meta->epoch, meta->batch_size, hex, meta->build, e->spec->build);
    return ST_OK;
}

static enum status put_card(struct buffer *b, const struct export *e, const char *interface,
                            const struct stored_part *file, struct error *err)
{
    buffer_puts(b, "# ");
    export_put_cell(b, e->settings->name);
    buffer_printf(b, ", version %" PRIu64 "\n\n| | |\n| --- | --- |\n| model | %s, %zu features, %zu tasks |\n",
                  e->version, settings_model_name(e->settings), e->schema->n_features, e->settings->n_tasks);
    if (e->ckpt)
        TRY(put_checkpoint(b, e, err));
    else
        buffer_printf(b, "| published at | step %" PRIu64 " |\n| published by | %s |\n| run | %s |\n", e->step,
                      e->spec->build, e->published.run);
    buffer_printf(b, "| file | `%s`, %" PRIu64 " bytes%s%s |\n", e->spec->onnx ? "model.onnx" : BUNDLE_FILE, file->bytes,
                  *file->id ? ", id " : "", file->id);
    if (e->settings->model.members > 1)
        buffer_printf(b, "| members | %zu (an ensemble: a score is the mean over the members, and a table's dim is "
                         "the sum of their dims) |\n",
                      e->settings->model.members);
    buffer_puts(b, interface);
    put_tables(b, e);
    put_promise(b, e);
    if (e->ckpt) export_card_training(e, b);
    if (e->ckpt) export_card_metrics(e, b);
    return b->failed ? mem_error(err, "model card", b->n) : ST_OK;
}

enum status export_card(const struct export *e, const char *interface, const struct stored_part *file,
                        const char *folder, struct error *err)
{
    char path[PATH_MAX + 32];
    struct buffer b = {0};
    snprintf(path, sizeof path, "%s/MODEL_CARD.md", folder);
    enum status st = put_card(&b, e, interface, file, err);
    if (st == ST_OK) st = atomic_file_write(path, b.text, b.n, ATOMIC_SYNC_CONTENTS, err);
    buffer_close(&b);
    return st;
}
