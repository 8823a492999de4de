/* A configuration of EasyRec or TorchEasyRec (text protocol buffers) as the draft of one of
 * ours: columns, features with their dimensions and separators, labels, model, rates. Every
 * field that is not taken over is named in the draft.
 *
 *   easyrec.c           data, labels
 *   easyrec_features.c  features
 *   easyrec_model.c     model
 *   easyrec_train.c     optimisers, epochs
 *   easyrec_unsupported.c      what was not read */
#ifndef MTPS_CLI_INIT_IMPORT_EASYREC_H
#define MTPS_CLI_INIT_IMPORT_EASYREC_H

#include <stdint.h>

#include "cli/init/import/imported_entries.h"
#include "cli/init/guess.h"
#include "cli/init/import/prototext.h"
#include "common/base/containers/buffer.h"

/* q: files on the command line go before those of the configuration. Nothing is read of the
 * data: the configuration says what they are. ST_NOINPUT, ST_USAGE. Caller frees with
 * guess_destroy. *more: what the guess has no room for; it lives as long as the guess. */
enum status easyrec_draft(const char *file, const struct guess_request *q,
                          struct guess **out, struct entries *more,
                          struct error *err) MUST_USE;

/* ---- inside cli/init/easyrec*.c ---- */

enum { EASYREC_TASKS = 64 };

struct easyrec {
    const char *file;
    struct proto *root, *data, *model, *kind; /* kind: the model's own message */
    struct proto *sides[2]; /* groups of the user's and the item's tower; NULL: none */
    size_t which;           /* of the models that are known; SIZE_MAX: another */
    struct guess *g;
    struct entries *more;
    struct buffer features;
    const char **written; /* names of these */
    size_t n_written;
    struct proto *towers[EASYREC_TASKS]; /* messages of the tasks; NULL: they have none */
};

/* A line of what is not taken over; the same one is written once. */
enum status easyrec_lose(struct easyrec *e, const char *what, const char *name,
                         const char *why, struct error *err) MUST_USE;
/* The same of every field that nobody has read. */
enum status easyrec_left(struct easyrec *e, struct error *err) MUST_USE;
/* A whole number above 0 as it is written; NULL: none. */
const char *easyrec_count(struct proto *m, const char *name);
/* "512, 256": the first hidden_units below m; NULL: none. */
const char *easyrec_units(struct easyrec *e, struct proto *m);
/* e->features. */
enum status easyrec_features(struct easyrec *e, struct error *err) MUST_USE;
/* Is the feature named below m: in a group, or with the histories that attention weighs? */
bool easyrec_names(struct proto *m, const char *name);
/* e->kind, e->which and e->sides. */
void easyrec_kind(struct easyrec *e);
/* g->plan, when features and tasks are known. */
enum status easyrec_model(struct easyrec *e, struct error *err) MUST_USE;
enum status easyrec_train(struct easyrec *e, struct error *err) MUST_USE;

#endif
