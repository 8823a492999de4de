/* Imports a configuration of EasyRec or TorchEasyRec: columns, features with their
 * dimensions and separators, labels, the model and the optimizers. A field is marked as used
 * only if the draft obeys it, or if the code that reads it reports the difference. All other
 * fields are reported at the end.
 *
 *   easyrec.c              data and labels
 *   easyrec_expand.c       ranges of names, and shared features
 *   easyrec_defaults.c     fields that the file leaves out
 *   easyrec_features.c     which features the draft gets
 *   easyrec_inputs.c       their columns, and whether these are raw or encoded
 *   easyrec_sequences.c    their pooling and attention
 *   easyrec_entries.c      their entries in the draft
 *   easyrec_networks.c     layers, activation, norm and dropout of one network
 *   easyrec_model.c        model type and layers
 *   easyrec_train.c        optimizers, schedule and epochs
 *   easyrec_unsupported.c  fields that no other part has read */
#ifndef MTPS_CLI_INIT_IMPORT_EASYREC_H
#define MTPS_CLI_INIT_IMPORT_EASYREC_H

#include <stdint.h>

#include "cli/init/guess.h"
#include "cli/init/import/prototext.h"
#include "common/base/containers/buffer.h"

/* Data files in q replace those of the configuration. The data need not exist, because the
 * configuration describes them. Gives ST_NOINPUT or ST_USAGE for a bad file. The caller frees
 * the result with guess_destroy(). */
enum status easyrec_draft(const char *file, const struct guess_request *q, struct guess **out,
                          struct error *err) MUST_USE;

/* ---- private to easyrec*.c ---- */

enum { EASYREC_TASKS = 64 };
/* The name of the draft's block that comes last in plan.blocks, and gives the model's first layers their input. */
#define EASYREC_INPUT "all_inputs"

struct easyrec {
    const char *file;
    struct proto *root, *data, *model; /* the file, data_config and model_config */
    struct proto *kind;                /* the section of the file for its model type, such as deepfm {...} */
    struct proto *sides[2];            /* feature groups of the user and item towers, or NULL */
    size_t which;                      /* index among the importer's known models, or SIZE_MAX */
    bool torch;                        /* The file is for TorchEasyRec. */
    bool is_encoded;                   /* The data's features are encoded already (fg_mode FG_NONE). */
    bool has_data;                     /* The training files can be sampled. */
    struct guess *g;
    struct buffer entries; /* the YAML under `features:` */
    struct easyrec_feature *features;
    size_t n_features, capacity;
    struct proto *towers[EASYREC_TASKS]; /* each task's tower message, or NULL */
};

/* The stages of the import, which run in this order. easyrec_kind() sets e->kind, e->which and e->sides. */
enum status easyrec_expand(struct easyrec *e, struct error *err) MUST_USE;
void easyrec_kind(struct easyrec *e);
enum status easyrec_features(struct easyrec *e, struct error *err) MUST_USE;
enum status easyrec_defaults(struct easyrec *e, struct error *err) MUST_USE;
enum status easyrec_model(struct easyrec *e, struct error *err) MUST_USE;
void easyrec_train(struct easyrec *e);
enum status easyrec_unsupported(struct easyrec *e, struct error *err) MUST_USE;

/* The field's text if it is a positive integer, or NULL. */
const char *easyrec_count(struct proto *m, const char *name);
/* The first of the repeated messages that describe features, or NULL. */
struct proto *easyrec_first_feature(struct easyrec *e);
/* The field's number, or `otherwise` if it has none. */
double easyrec_real(struct proto *m, const char *name, double otherwise);
/* The text, or `other` if it is NULL. */
const char *easyrec_either(const char *text, const char *other);
/* Whether a feature group or an attention map inside the protobuf message `m` lists the feature with this name. */
bool easyrec_names(struct proto *m, const char *name);
/* Whether the field `name` of m has this text, ignoring case. Only then does it count as imported. */
bool easyrec_is(struct proto *m, const char *name, const char *text);
/* The number of fields of m with this name. */
size_t easyrec_repeats(struct proto *m, const char *name);
/* The default_val of the column's entry in input_fields, or NULL. */
const char *easyrec_column_default(struct easyrec *e, const char *column);
/* The expression that fills a label's empty cells as EasyRec does, or NULL if it needs none. */
const char *easyrec_filled_label(struct easyrec *e, const char *column);
/* Adds "key: value" to the entry of task k. */
void easyrec_task_option(struct easyrec *e, size_t k, const char *key, const char *value);

/* easyrec_takes_blocks() tells whether the draft's model can take its input from custom blocks, which fm, two_tower
 * and DCN cannot. easyrec_has_fm() tells whether the model has a factorization machine. */
bool easyrec_takes_blocks(const struct easyrec *e);
bool easyrec_has_fm(const struct easyrec *e);

/* Returns the first network (a message with hidden_units) at or below m, or NULL. The next functions take NULL too. */
struct proto *easyrec_network(struct proto *m);
/* Returns the network's layers as "512, 256", or NULL. */
const char *easyrec_layers(struct easyrec *e, struct proto *net);
/* Like easyrec_layers(), but without a last layer of one unit. That layer is the output, which mtps adds itself; as
 * a hidden layer, its activation would cut off the logit. */
const char *easyrec_hidden_layers(struct easyrec *e, struct proto *net);
/* Returns the network's activation, or NULL for relu and for one that mtps lacks. */
const char *easyrec_activation(struct proto *net);
/* Returns the network's activation, norm and dropout as YAML, each after ", "; nothing if it has no hidden layer. */
const char *easyrec_network_keys(struct easyrec *e, struct proto *net, bool with_defaults);
/* Marks as imported each network in the protobuf message `m` that equals the one in the draft. `layers` and `keys`
 * describe that one, as easyrec_layers() and easyrec_network_keys() do. */
void easyrec_mark_same(struct easyrec *e, struct proto *m, const char *layers, const char *keys);

#endif
