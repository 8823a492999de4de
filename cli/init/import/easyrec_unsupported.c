/* Lists the fields that the importer has not read, each with the reason why it has no
 * effect. */
#include <string.h>

#include "cli/init/import/easyrec.h"
#include "cli/init/guess_impl.h"
#include "cli/init/import/lost_parts.h"

/* The first entry whose names occur consecutively in a field's path applies. An empty reason
 * hides the field: it is only a name, or has no effect in EasyRec either. */
static const struct {
    const char *path, *why;
} reasons[] = {
    {"group_name", ""},
    {"network_name", ""},
    {"model_class", ""},
    {"model_name", ""},
    {"class_name", "the draft has no such layer; write it in model.blocks"},
    {"feature_group_name", ""},
    {"blocks.name", ""},
    {"input", ""},
    {"sub_feature_type", ""},
    {"user_tower.id", ""},
    {"item_tower.id", ""},
    {"constant_learning_rate", ""},
    {"data_config.input_type",
     "the draft reads CSV or Parquet; convert the data to one of them"},
    {"label_fields", "this model trains on the first label only"},
    {"input_type", "not needed: the features that use a column determine its type"},
    {"dataset_type",
     "not needed: the file format is set by data.format, and Parquet is detected"},
    {"eval_config", "AUC and log loss are always computed"},
    {"metrics_set", "AUC and log loss are always computed"},
    {"metrics", "AUC and log loss are always computed"},
    {"train_metrics", "AUC and log loss are always computed"},
    {"export_config", "export the trained model with mtps export"},
    {"model_dir", "set the output folder with run_dir"},
    {"eval_input_path", "replaced by --eval"},
    {"train_input_path", "replaced by --data"},
    {"hash_bucket_size", "not needed: embedding tables grow as new ids appear"},
    {"num_buckets", "not needed: embedding tables grow as new ids appear"},
    {"vocab_list", "not needed: embedding tables grow as new ids appear"},
    {"vocab_dict", "not needed: embedding tables grow as new ids appear"},
    {"vocab_file", "not needed: embedding tables grow as new ids appear"},
    {"zch", "not needed: embedding tables grow as new ids appear"},
    {"dynamicemb", "not needed: embedding tables grow as new ids appear"},
    {"ev_params", "not needed: embedding tables grow as new ids appear"},
    {"use_embedding_variable", "not needed: embedding tables grow as new ids appear"},
    {"max_partitions", "not needed: embedding tables are sharded automatically"},
    {"input_names",
     "weights in a separate column are not supported; write them as id:weight"},
    {"normalizer",
     "this normalizer is not supported; write it as an expression in features[].expr"},
    {"l2_regularization",
     "dense layers have no L2 penalty; use weight_decay in train.optimizer"},
    {"weight_decay",
     "mtps has only decoupled weight decay, as in AdamW; see train.optimizer"},
    {"embedding_learning_rate_multiplier",
     "set the embedding learning rate in tables.default.optimizer"},
    {"exponential_decay_learning_rate", "the draft has one schedule for all parameters"},
    {"cosine_decay_learning_rate",
     "the cosine schedule of mtps warms up from 0 and ends with the last step"},
    {"shuffle", "see data.shuffle"},
    {"shuffle_buffer_size", "see data.shuffle_window"},
    {"prefetch_size", "not needed: data is always prefetched"},
    {"num_parallel_calls", "not needed: data is always prefetched"},
    {"num_workers", "not needed: data is always prefetched"},
    {"fg_threads", "not needed: data is always prefetched"},
    {"save_checkpoints_steps", "see checkpoint.every"},
    {"save_checkpoints_secs", "see checkpoint.every"},
    {"keep_checkpoint_max", "see checkpoint.keep"},
    {"save_summary_steps",
     "training curves are written to metrics.jsonl in the run directory"},
    {"use_tensorboard",
     "training curves are written to metrics.jsonl in the run directory"},
    {"sync_replicas", "training is synchronous by default; see train.staleness"},
    {"train_distribute", "for distributed training, start mtps with mpirun"},
    {"fine_tune_checkpoint", "EasyRec checkpoints cannot be loaded"},
    {"use_bn",
     "batch normalization is not supported; `norm: layer` gives layer normalization"},
    {"activation", "the draft uses relu; change it with model.*.activation"},
    {"final_dnn",
     "there are no final layers: the outputs of the model's parts are summed"},
    {"final", "there are no final layers: the outputs of the model's parts are summed"},
    {"relation_tower_names", "connections between task towers are not supported"},
    {"relation_dnn", "connections between task towers are not supported"},
    {"relation_mlp", "connections between task towers are not supported"},
    {"default_val", "not needed: a missing id gets its own embedding"},
    {"default_value", "not needed: a missing id gets its own embedding"},
    {"wide_deep", "every part of the model gets all imported features"},
    {"group_type", "every part of the model gets all imported features"},
    {"towers", "one network gets the features of all groups"},
    {"groups", "one network gets the features of all groups"},
    {"simi_func", "two_tower always uses cosine similarity"},
    {"similarity", "two_tower always uses cosine similarity"},
    {"negative_sampler",
     "negative sampling is not supported; the data must contain rows with label 0"},
    {"in_batch_negative",
     "negative sampling is not supported; the data must contain rows with label 0"},
};

static const char *reason_of(const char *path)
{
    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++) {
        size_t n = strlen(reasons[i].path);
        for (const char *at = path; (at = strstr(at, reasons[i].path)); at++)
            if ((at == path || at[-1] == '.') && (!at[n] || at[n] == '.'))
                return reasons[i].why;
    }
    return "no known equivalent in mtps";
}

/* Whether the field describes the network, its inputs or its loss, and mtps has nothing in its
 * place. */
static bool changes_model(const char *path, const char *why)
{
    static const char *const sections[] = {"model_config.", "feature_config",
                                           "data_config.negative_sampler",
                                           "data_config.hard_negative_sampler"};
    if (!strncmp(why, "not needed", strlen("not needed")) || strstr(path, "metrics"))
        return false;
    for (size_t i = 0; i < sizeof sections / sizeof *sections; i++)
        if (!strncmp(path, sections[i], strlen(sections[i]))) return true;
    return false;
}

enum { SHOWN_VALUES = 3, MOST_PATHS = 1024 };

/* All unread fields with one path, and their first distinct values. */
struct unread_field {
    const char *path, *values[SHOWN_VALUES];
    size_t n_values, occurrences;
};

struct unread_fields {
    struct unread_field *v;
    size_t n;
};

static enum status add_unread(struct easyrec *e, struct unread_fields *list,
                              const char *path, const char *value, struct error *err)
{
    size_t i = 0, k = 0;
    while (i < list->n && strcmp(list->v[i].path, path) != 0) i++;
    if (i == MOST_PATHS)
        return error_set(err, ST_USAGE,
                         "%s: more than %d distinct fields are unknown to the importer; "
                         "check that this is an EasyRec configuration",
                         e->file, MOST_PATHS);
    if (i == list->n) list->v[list->n++].path = path;
    struct unread_field *one = &list->v[i];
    one->occurrences++;
    while (k < one->n_values && strcmp(one->values[k], value) != 0) k++;
    if (k == one->n_values && k < SHOWN_VALUES) one->values[one->n_values++] = value;
    return ST_OK;
}

/* Adds the unread fields below m, whose path is `above`. */
static enum status collect(struct easyrec *e, struct unread_fields *list,
                           const struct proto *m, const char *above, struct error *err)
{
    for (const struct proto *f = m->first; f; f = f->next) {
        if (f->used && !f->first) continue;
        const char *path = guess_print(e->g, "%s%s%s", above, *above ? "." : "", f->name);
        if (f->first)
            TRY(collect(e, list, f, path, err));
        else if (*reason_of(path))
            TRY(add_unread(e, list, path, f->text ? f->text : "{}", err));
    }
    return ST_OK;
}

enum status easyrec_unsupported(struct easyrec *e, struct error *err)
{
    struct unread_fields list = {arena_take(e->g->arena, MOST_PATHS, sizeof *list.v), 0};
    if (!list.v) return guess_no_memory(err);
    TRY(collect(e, &list, e->root, "", err));
    for (size_t i = 0; i < list.n; i++) {
        const struct unread_field *one = &list.v[i];
        const char *text = guess_print(e->g, "%s:", one->path);
        for (size_t k = 0; k < one->n_values; k++)
            text = guess_print(e->g, "%s%s %.40s%s", text, k ? "," : "", one->values[k],
                               strlen(one->values[k]) > 40 ? "..." : "");
        if (one->occurrences > one->n_values)
            text = guess_print(e->g, "%s (%zu times)", text, one->occurrences);
        const char *why = reason_of(one->path);
        if (changes_model(one->path, why))
            import_lose(e->g, text, NULL, why);
        else
            guess_unsupported(e->g, text, NULL, why);
    }
    return ST_OK;
}
