/* Fields of EasyRec's configurations that nobody has read, each with the reason. */
#include <stdio.h>
#include <string.h>

#include "cli/init/import/easyrec.h"
#include "cli/init/guess_impl.h"

/* Why a field is not taken over: the first whose names stand in the path, one behind the
 * other. "": names and settings that change nothing. */
static const struct {
    const char *path, *why;
} reasons[] = {
    {"group_name", ""},
    {"network_name", ""},
    {"model_class", ""},
    {"model_name", ""},
    {"class_name", ""},
    {"feature_group_name", ""},
    {"blocks.name", ""},
    {"input", ""},
    {"sub_feature_type", ""},
    {"user_tower.id", ""},
    {"item_tower.id", ""},
    {"constant_learning_rate", ""},
    {"input_type", "what a value is follows from its features"},
    {"dataset_type", "how a file is written follows from its name"},
    {"eval_config", "AUC and log loss are always computed"},
    {"metrics_set", "AUC and log loss are always computed"},
    {"metrics", "AUC and log loss are always computed"},
    {"train_metrics", "AUC and log loss are always computed"},
    {"export_config", "see mtps export"},
    {"model_dir", "run_dir is the folder of a run"},
    {"eval_input_path", "rows to evaluate on are those of --eval"},
    {"train_input_path", "rows are those of --data"},
    {"hash_bucket_size", "tables grow with the ids that are met"},
    {"num_buckets", "tables grow with the ids that are met"},
    {"vocab_list", "tables grow with the ids that are met"},
    {"vocab_dict", "tables grow with the ids that are met"},
    {"vocab_file", "tables grow with the ids that are met"},
    {"zch", "tables grow with the ids that are met"},
    {"dynamicemb", "tables grow with the ids that are met"},
    {"ev_params", "tables grow with the ids that are met"},
    {"use_embedding_variable", "tables grow with the ids that are met"},
    {"max_partitions", "tables are divided among servers by themselves"},
    {"input_names", "weights are not read from another column: write id:weight"},
    {"normalizer", "an expression may say it: features[].expr"},
    {"l2_regularization", "the dense part has weight_decay alone: see train.optimizer"},
    {"weight_decay", "train.optimizer has one that does not pass through the rule"},
    {"embedding_learning_rate_multiplier", "tables.default.optimizer has its own lr"},
    {"shuffle", "see data.shuffle"},
    {"shuffle_buffer_size", "see data.shuffle_window"},
    {"prefetch_size", "data are always read ahead"},
    {"num_parallel_calls", "data are always read ahead"},
    {"num_workers", "data are always read ahead"},
    {"fg_threads", "data are always read ahead"},
    {"save_checkpoints_steps", "see checkpoint.every"},
    {"save_checkpoints_secs", "see checkpoint.every"},
    {"keep_checkpoint_max", "see checkpoint.keep"},
    {"save_summary_steps", "metrics.jsonl in the run directory holds the curves"},
    {"use_tensorboard", "metrics.jsonl in the run directory holds the curves"},
    {"sync_replicas", "training is synchronous"},
    {"train_distribute", "mpirun starts more ranks"},
    {"fine_tune_checkpoint", "a model of EasyRec cannot be loaded"},
    {"use_bn", "norm: layer is the norm that there is"},
    {"activation", "layers are relu where model.*.activation says nothing else"},
    {"final_dnn", "the outputs of the parts are added up"},
    {"final", "the outputs of the parts are added up"},
    {"relation_tower_names", "tasks do not read one another"},
    {"relation_dnn", "tasks do not read one another"},
    {"relation_mlp", "tasks do not read one another"},
    {"default_val", "a missing id is an id of its own"},
    {"default_value", "a missing id is an id of its own"},
    {"wide_deep", "all features that are read are inputs of each part"},
    {"group_type", "all features that are read are inputs of each part"},
    {"towers", "one network reads the features of all groups"},
    {"groups", "one network reads the features of all groups"},
    {"simi_func", "two_tower compares by the cosine"},
    {"similarity", "two_tower compares by the cosine"},
    {"negative_sampler", "a negative is a row whose label is 0"},
    {"in_batch_negative", "a negative is a row whose label is 0"},
};

static const char *reason_of(const char *path)
{
    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++) {
        size_t n = strlen(reasons[i].path);
        for (const char *at = path; (at = strstr(at, reasons[i].path)); at++)
            if ((at == path || at[-1] == '.') && (!at[n] || at[n] == '.'))
                return reasons[i].why;
    }
    return "no counterpart is known";
}

enum { SHOWN_VALUES = 3, MOST_PATHS = 1024 };

/* One path, however often it was met. */
struct left {
    const char *path, *values[SHOWN_VALUES];
    size_t n_values, met;
};

struct list {
    struct left *v;
    size_t n;
};

static enum status note(struct easyrec *e, struct list *list, const char *path,
                        const char *value, struct error *err)
{
    size_t i = 0, k = 0;
    while (i < list->n && strcmp(list->v[i].path, path) != 0) i++;
    if (i == MOST_PATHS)
        return error_set(err, ST_USAGE,
                         "%s: more than %d kinds of fields that have no "
                         "counterpart",
                         e->file, MOST_PATHS);
    if (i == list->n) list->v[list->n++].path = path;
    struct left *one = &list->v[i];
    one->met++;
    while (k < one->n_values && strcmp(one->values[k], value) != 0) k++;
    if (k == one->n_values && k < SHOWN_VALUES) one->values[one->n_values++] = value;
    return ST_OK;
}

/* Depth is that of the file. */
static enum status collect(struct easyrec *e, struct list *list, const struct proto *m,
                           const char *above, struct error *err)
{
    for (const struct proto *f = m->first; f; f = f->next) {
        if (f->used && !f->first) continue;
        const char *path = guess_print(e->g, "%s%s%s", above, *above ? "." : "", f->name);
        if (!path) return guess_no_memory(err);
        if (f->first)
            TRY(collect(e, list, f, path, err));
        else if (*reason_of(path))
            TRY(note(e, list, path, f->text ? f->text : "{}", err));
    }
    return ST_OK;
}

enum status easyrec_left(struct easyrec *e, struct error *err)
{
    struct list list = {arena_take(e->g->arena, MOST_PATHS, sizeof *list.v), 0};
    if (!list.v) return guess_no_memory(err);
    TRY(collect(e, &list, e->root, "", err));
    for (size_t i = 0; i < list.n; i++) {
        const struct left *one = &list.v[i];
        const char *text = guess_print(e->g, "%s:", one->path);
        for (size_t k = 0; text && k < one->n_values; k++)
            text = guess_print(e->g, "%s%s %.40s%s", text, k ? "," : "", one->values[k],
                               strlen(one->values[k]) > 40 ? "..." : "");
        if (text && one->met > one->n_values)
            text = guess_print(e->g, "%s (%zu times)", text, one->met);
        if (!text) return guess_no_memory(err);
        TRY(easyrec_lose(e, text, NULL, reason_of(one->path), err));
    }
    return ST_OK;
}
