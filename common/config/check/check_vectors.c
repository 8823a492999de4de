/* Checks the tables whose rows are the vectors of a side table. Nothing trains or evicts them, so they inherit no
 * keys for training or eviction from tables.default. */
#include "common/config/check/check_vectors.h"

#include "common/config/presets/presets.h"

static enum status check_written(const struct table_cfg *t, const struct node *written, struct error *err)
{
    static const char *const of_training[] = {"init", "optimizer", "l2", "admit", "evict", "id_dropout"};
    for (size_t i = 0; i < sizeof of_training / sizeof *of_training; i++) {
        const struct node *value = node_get(written, of_training[i]);
        if (!value || (value->kind == NODE_MAP && !value->n)) continue;
        config_fail(err, value->at,
                    "tables.%s.%s: this table takes its rows from the column %s, "
                    "so they are never trained, hidden or evicted",
                    t->name, of_training[i], t->vectors.text);
        return error_hint(err, ST_USAGE, "remove the key %s", of_training[i]);
    }
    return ST_OK;
}

static bool misfits_products(const struct settings *s, const struct table_cfg *vectors)
{
    if (!preset_needs_one_dim(&s->model)) return false;
    for (const struct table_cfg *t = s->tables; t < s->tables + s->n_tables; t++)
        if (!t->vectors.text && t->dim == vectors->dim) return false;
    return true;
}

/* Turns a table of vectors into an ordinary learnt table, with a warning, because the model type cannot use the
 * vectors. This is no error, so that one configuration file can be used to compare all model types. */
static enum status leave_out(struct settings *s, struct table_cfg *t, struct error *err)
{
    t->vectors.text = NULL;
    t->center = false;
    if (!preset_lacks_embeddings(&s->model)) {
        const size_t length = t->dim;
        t->dim = s->tables[0].dim;
        return config_warn(s, err, t->vectors.at,
                           "tables.%s.vectors: fm and deepfm need one dim in all tables, "
                           "so each id feature of this table ignores the vectors and learns an embedding for each id; "
                           "to use them, choose model type dnn or set tables.default.dim to %zu",
                           t->name, length);
    }
    return config_warn(s, err, t->vectors.at,
                       "tables.%s.vectors: model type lr has no embeddings, "
                       "so each id feature of this table ignores the vectors and learns a weight for each id",
                       t->name);
}

enum status check_vectors(struct settings *s, struct error *err)
{
    if (s->tables[0].vectors.text) {
        config_fail(err, s->tables[0].vectors.at, "tables.default.vectors: the default table cannot have vectors");
        return error_hint(err, ST_USAGE, "name the table, as in tables: {content: {vectors: COLUMN, dim: 384}}");
    }
    for (struct table_cfg *t = s->tables; t < s->tables + s->n_tables; t++) {
        if (t->center && !t->vectors.text) {
            config_fail(err, t->at, "tables.%s.center: only a table with `vectors` can be centred", t->name);
            return error_hint(err, ST_USAGE, "set `vectors` to a column of a side table, or remove `center`");
        }
        if (t->vectors.text && (preset_lacks_embeddings(&s->model) || misfits_products(s, t)))
            TRY(leave_out(s, t, err));
        if (!t->vectors.text) continue;
        TRY(check_written(t, node_get(config_node(s, "tables"), t->name), err));
        *t = (struct table_cfg){.name = t->name,
                                .dim = t->dim,
                                .vectors = t->vectors,
                                .center = t->center,
                                .dtype = t->dtype,
                                .init.kind = INIT_ZERO,
                                .optimizer.kind = OPT_SGD, /* SGD has no state */
                                .admit.min_count = 1,
                                .at = t->at};
    }
    return ST_OK;
}
