/* Lists the fields that the importer has not read, each with the reason why it has no
 * effect. */
#include <string.h>

#include "cli/init/import/easyrec.h"
#include "cli/init/guess_impl.h"
#include "cli/init/import/lost_parts.h"
#include "common/base/text/number.h"

static const char OWN_EMBEDDING[] = "every id gets its own embedding; see the section tables for limits";

static const char NO_NEGATIVES[] = "the draft needs rows with label 0; only a retrieval task samples negatives";

static const char AS_IN_DBMTL[] =
    "the draft has no experts or links between towers like these" IMPORT_BLOCKS_OF("dbmtl");

static const char AS_IN_MASKNET[] = "the draft has no masks" IMPORT_BLOCKS_OF("masknet");

static const char DECAY_WITHOUT_RATE[] =
    "the draft has no weight decay; divide this one by the learning rate for weight_decay in train.optimizer";

static const char SAME_LEVELS[] = "all levels of the draft have the experts of the first";

static const char ONE_WIDE_WEIGHT[] = "the draft's wide part has one weight for each id";

/* The reasons why fields are not imported. The first entry whose names occur consecutively in a field's path
 * applies. An empty reason hides the field: it is only a name, or has no effect in EasyRec either. */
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
    {"sequence_encoders.din_encoder.attn_mlp", "the draft's attention network lacks this"},
    {"sequence_encoders", "the draft has no such encoder; write it in model.blocks"},
    {"sequence_combiner", "the draft has no such encoder; write it in model.blocks"},
    {"expert_name", ""},
    {"sequence_pk", ""},
    {"fg_value_type", ""},
    {"input", ""},
    {"sub_feature_type", ""},
    {"user_tower.id", ""},
    {"item_tower.id", ""},
    {"part_optimizers", "the draft has one optimizer for all dense parameters"},
    {"constant_learning_rate", ""},
    {"data_config.input_type", "the draft reads CSV or Parquet; convert the data to one of them"},
    {"label_fields", "this model trains on the first label only"},
    {"input_type", "not needed: the features that use a column determine its type"},
    {"dataset_type", "not needed: the file format is set by data.format, and Parquet is detected"},
    {"eval_config", "AUC and log loss are always computed"},
    {"metrics_set", "AUC and log loss are always computed"},
    {"metrics", "AUC and log loss are always computed"},
    {"train_metrics", "AUC and log loss are always computed"},
    {"export_config", "export the trained model with mtps export"},
    {"model_dir", "set the output folder with run_dir"},
    {"eval_input_path", "replaced by --eval"},
    {"train_input_path", "replaced by --data"},
    {"hash_bucket_size", OWN_EMBEDDING},
    {"num_buckets", "not needed: embedding tables grow as new ids appear"},
    {"vocab_list", OWN_EMBEDDING},
    {"vocab_dict", OWN_EMBEDDING},
    {"vocab_file", OWN_EMBEDDING},
    {"zch", OWN_EMBEDDING},
    {"dynamicemb", OWN_EMBEDDING},
    {"ev_params", OWN_EMBEDDING},
    {"use_embedding_variable", "not needed: embedding tables grow as new ids appear"},
    {"max_partitions", "not needed: embedding tables are sharded automatically"},
    {"input_names", "weights in a separate column are not supported; write them as id:weight"},
    {"normalizer", "this normalizer is not supported; write it as an expression in features[].expr"},
    {"l2_regularization", IMPORT_NO_DENSE_L2},
    {"optimizer_config.adamw_optimizer.weight_decay", DECAY_WITHOUT_RATE},
    {"adam_asyncw_optimizer.weight_decay", DECAY_WITHOUT_RATE},
    {"momentum", "the draft uses plain SGD"},
    {"grad_clipping", "see train.clip_norm"},
    {"loss_weight_strategy", "see model.balance"},
    {"weight_decay", "mtps has only decoupled weight decay, as in AdamW; see train.optimizer"},
    {"embedding_learning_rate_multiplier", "set the embedding learning rate in tables.default.optimizer"},
    {"exponential_decay_learning_rate", "the draft has one schedule for all parameters"},
    {"cosine_decay_learning_rate", "the cosine schedule of mtps warms up from 0 and ends with the last step"},
    {"shuffle", "see data.shuffle"},
    {"shuffle_buffer_size", "see data.shuffle_window"},
    {"prefetch_size", "not needed: data is always prefetched"},
    {"num_parallel_calls", "not needed: data is always prefetched"},
    {"num_workers", "not needed: data is always prefetched"},
    {"fg_threads", "not needed: data is always prefetched"},
    {"save_checkpoints_steps", "see checkpoint.every"},
    {"save_checkpoints_secs", "see checkpoint.every"},
    {"keep_checkpoint_max", "see checkpoint.keep"},
    {"save_summary_steps", "training curves are written to metrics.jsonl in the run directory"},
    {"use_tensorboard", "training curves are written to metrics.jsonl in the run directory"},
    {"sync_replicas", "training is synchronous by default; see train.staleness"},
    {"train_distribute", "for distributed training, start mtps with mpirun"},
    {"fine_tune_checkpoint", "EasyRec checkpoints cannot be loaded"},
    {"use_bn", IMPORT_NO_BATCH_NORM},
    {"use_final_bn", IMPORT_NO_BATCH_NORM},
    {"use_bias", "every layer of the draft has a bias"},
    {"final_activation", "all layers of a network of the draft have one activation"},
    {"activation", "the draft uses relu; change it with model.*.activation"},
    {"final_dnn", "there are no final layers: the outputs of the model's parts are summed"},
    {"final", "there are no final layers: the outputs of the model's parts are summed"},
    {"relation_tower_names", AS_IN_DBMTL},
    {"relation_dnn", AS_IN_DBMTL},
    {"relation_mlp", AS_IN_DBMTL},
    {"dbmtl.expert_dnn", AS_IN_DBMTL},
    {"dbmtl.expert_mlp", AS_IN_DBMTL},
    {"dbmtl.gate_mlp", AS_IN_DBMTL},
    {"num_expert", AS_IN_DBMTL},
    {"mask_net", AS_IN_MASKNET},
    {"masknet", AS_IN_MASKNET},
    {"pepnet", "the draft has no such gates" IMPORT_BLOCKS_OF("pepnet")},
    {"bst_towers", "the draft has no transformer" IMPORT_BLOCKS_OF("bst")},
    {"share_num", SAME_LEVELS},
    {"expert_num_per_task", SAME_LEVELS},
    {"wide_embedding_dim", ONE_WIDE_WEIGHT},
    {"wide_output_dim", ONE_WIDE_WEIGHT},
    {"default_val", "a missing id gets its own embedding"},
    {"default_value", "a missing id gets its own embedding"},
    {"wide_deep", "every part of the model gets all imported features"},
    {"group_type", "every part of the model gets all imported features"},
    {"towers", "one network gets the features of all groups"},
    {"groups", "one network gets the features of all groups"},
    {"simi_func", "two_tower always uses cosine similarity"},
    {"similarity", "two_tower always uses cosine similarity"},
    {"negative_sampler", NO_NEGATIVES},
    {"hidden_units", "the draft has no network with these layers and settings"},
    {"dropout_ratio", "a network of the draft has one dropout rate, that of its first layer"},
    {"embedding_dim", "a number without buckets has no embedding, and a shared table has one dimension"},
    {"losses", "a task of the draft has one loss, bce or mse; see tasks.TASK.loss_expression"},
    {"in_batch_negative", NO_NEGATIVES},
    {"model_config", "the import does not know this part; see model.blocks for other architectures"},
};

static bool has_part(const char *path, const char *part)
{
    size_t n = strlen(part);
    for (const char *at = path; (at = strstr(at, part)); at++)
        if ((at == path || at[-1] == '.') && (!at[n] || at[n] == '.')) return true;
    return false;
}

static const char *reason_of(const char *path)
{
    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++)
        if (has_part(path, reasons[i].path)) return reasons[i].why;
    return "no known equivalent in mtps";
}

/* The short name of a field that hardly bears on what the model learns, or NULL. */
static const char *minor_name(const char *path)
{
    static const char *const names[] = {
        "model_dir",
        "eval_config",
        "export_config",
        "metrics",
        "metrics_set",
        "train_metrics",
        "eval_batch_size",
        "save_checkpoints_steps",
        "save_checkpoints_secs",
        "save_checkpoints_epochs",
        "keep_checkpoint_max",
        "save_summary_steps",
        "use_tensorboard",
        "tf_summary",
        "sync_replicas",
        "train_distribute",
        "shuffle_buffer_size",
        "odps_data_quota_name",
        "hash_bucket_size",
        "default_val",
        "default_value",
        "fg_encoded_default_value",
        "fg_encoded_multival_sep",
    };
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (has_part(path, names[i])) return names[i];
    return NULL;
}

/* Whether the field's value asks for what a draft does anyway. */
static bool is_neutral(const struct proto *f)
{
    static const char *const values[][2] = {
        {"use_bn", "false"},
        {"use_ln", "false"},
        {"bias", "true"},
        {"use_bias", "true"},
        {"num_class", "1"},
        {"weight", "1"},
        {"use_sample_weight", "true"},
        {"trainable", "true"},
        {"weighted", "false"},
        {"use_mask", "false"},
        {"value_dim", "1"},
        {"wide_embedding_dim", "1"},
        {"wide_output_dim", "1"},
        {"loss_weight_strategy", "Fixed"},
        {"pooling", "sum"},
        {"combiner", "sum"},
        {"wide_deep", "DEEP"},
        {"group_type", "DEEP"},
        {"simi_func", "COSINE"},
        {"l2_regularization", "0"},
        {"weight_decay", "0"},
        {"momentum", "0"},
        {"shuffle", "true"},
        {"with_header", "false"},
        {"auto_expand_input_fields", "false"},
        {"need_key_feature", "true"},
        {"allow_key_search", "true"},
        {"use_moving_average", "false"},
    };
    double x, y;
    for (size_t i = 0; f->text && i < sizeof values / sizeof *values; i++)
        if (!strcmp(f->name, values[i][0]))
            return !strcasecmp(f->text, values[i][1]) ||
                   (number_real(f->text, &x) && number_real(values[i][1], &y) && x == y);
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

static enum status add_unread(struct easyrec *e, struct unread_fields *list, const char *path, const char *value,
                              struct error *err)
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
static enum status collect(struct easyrec *e, struct unread_fields *list, const struct proto *m, const char *above,
                           struct error *err)
{
    for (const struct proto *f = m->first; f; f = f->next) {
        if ((f->used && !f->first) || is_neutral(f)) continue;
        const char *path = guess_print(e->g, "%s%s%s", above, *above ? "." : "", f->name);
        if (f->first)
            TRY(collect(e, list, f, path, err));
        else if (f->is_default)
            import_unread(e->g, guess_print(e->g, "%s: %s (the default)", f->name, f->text), reason_of(path), NULL);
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
        if (one->occurrences > one->n_values) text = guess_print(e->g, "%s (%zu times)", text, one->occurrences);
        import_unread(e->g, text, reason_of(one->path), minor_name(one->path));
    }
    return ST_OK;
}
