/* Imports a configuration of EasyRec or TorchEasyRec: columns, features with their
 * dimensions and separators, labels, the model and the optimizers. The draft lists every
 * field that was not imported.
 *
 *   easyrec.c              data and labels
 *   easyrec_expand.c       ranges of names, and shared features
 *   easyrec_features.c     features
 *   easyrec_model.c        model type and layers
 *   easyrec_train.c        optimizers, schedule and epochs
 *   easyrec_unsupported.c  fields that no other part has read */
#ifndef MTPS_CLI_INIT_IMPORT_EASYREC_H
#define MTPS_CLI_INIT_IMPORT_EASYREC_H

#include <stdint.h>

#include "cli/init/guess.h"
#include "cli/init/import/prototext.h"
#include "common/base/containers/buffer.h"

/* Data files in q replace those of the configuration. The data are not read, because the
 * configuration describes them. Gives ST_NOINPUT or ST_USAGE for a bad file. The caller frees
 * the result with guess_destroy(). */
enum status easyrec_draft(const char *file, const struct guess_request *q,
                          struct guess **out, struct error *err) MUST_USE;

/* ---- private to easyrec*.c ---- */

enum { EASYREC_TASKS = 64 };

struct easyrec {
    const char *file;
    struct proto *root, *data, *model; /* the file, data_config and model_config */
    struct proto *kind;     /* the message of the model type, such as deepfm {...} */
    struct proto *sides[2]; /* feature groups of the user and item towers, or NULL */
    size_t which;           /* index of the known model, or SIZE_MAX */
    bool torch;             /* The file is for TorchEasyRec. */
    struct guess *g;
    struct buffer features; /* the entries of `features:` */
    const char **written;   /* [n_written] their names */
    size_t n_written, capacity;
    struct proto *towers[EASYREC_TASKS]; /* each task's tower message, or NULL */
};

/* These steps run in this order. The second sets e->kind, e->which and e->sides. */
enum status easyrec_expand(struct easyrec *e, struct error *err) MUST_USE;
void easyrec_kind(struct easyrec *e);
enum status easyrec_features(struct easyrec *e, struct error *err) MUST_USE;
enum status easyrec_model(struct easyrec *e, struct error *err) MUST_USE;
void easyrec_train(struct easyrec *e);
enum status easyrec_unsupported(struct easyrec *e, struct error *err) MUST_USE;

/* The field's text if it is a positive integer, or NULL. */
const char *easyrec_count(struct proto *m, const char *name);
/* The first of the repeated messages that describe features, or NULL. */
struct proto *easyrec_first_feature(struct easyrec *e);
/* The first hidden_units below m, as "512, 256", or NULL. */
const char *easyrec_units(struct easyrec *e, struct proto *m);
/* Whether a feature group or an attention map below m names the feature. */
bool easyrec_names(struct proto *m, const char *name);
/* Whether the field has this text, ignoring case. */
bool easyrec_is(struct proto *m, const char *name, const char *text);
/* The number of fields of m with this name. */
size_t easyrec_repeats(struct proto *m, const char *name);
/* Adds "key: value" to the entry of task k. */
void easyrec_task_option(struct easyrec *e, size_t k, const char *key, const char *value);

#endif
