/* A feature of EasyRec or TorchEasyRec, between reading its message and writing its entry in the draft. */
#ifndef MTPS_CLI_INIT_IMPORT_EASYREC_FEATURE_H
#define MTPS_CLI_INIT_IMPORT_EASYREC_FEATURE_H

#include "cli/init/import/easyrec.h"

/* How much of TorchEasyRec's feature generation has run before the data were written. From
 * INPUT_GENERATED on, a feature of any type is a column under the feature's name. */
enum input_stage {
    INPUT_RAW,       /* raw columns: EasyRec, and TorchEasyRec's modes FG_DAG and FG_NORMAL */
    INPUT_GENERATED, /* mode FG_BUCKETIZE: lookups, crosses and normalization are done already */
    INPUT_ENCODED    /* mode FG_NONE: numbers have also been replaced by their buckets */
};

enum imported_form { IMPORT_IDS, IMPORT_CROSS, IMPORT_BUCKETS, IMPORT_DENSE };

struct easyrec_feature {
    struct proto *own;      /* the feature's message */
    struct proto *sequence; /* the message that makes the feature a sequence, or NULL */
    const char *type, *name, *column;
    const char *member; /* the feature's short name within a sequence_feature, or NULL */
    enum input_stage stage;
    enum imported_form form;

    /* has_encoder: the feature is a sequence that has an encoder. is_target: it is the target of an attention.
     * is_in_block: a block of model.blocks reads it. easyrec_sequences() sets these and the following members. */
    bool has_encoder, is_target, is_in_block;
    const char *pool;                      /* the YAML of the draft's key `pool`; NULL: as the feature's message says */
    const struct easyrec_feature *partner; /* the attention target whose table a sequence shares */
    size_t max_len;                        /* the greatest length of a sequence; 0: no limit */
};

/* Sets the input_stage and the column of each feature. It looks at the training files if they are there. The column
 * becomes NULL if they lack a feature that mtps cannot compute. */
enum status easyrec_inputs(struct easyrec *e, struct error *err) MUST_USE;
/* Decides how each sequence is pooled, and sets plan.blocks. */
void easyrec_sequences(struct easyrec *e);
/* Writes the draft's entries under `features:` into e->g->features. */
void easyrec_entries(struct easyrec *e);

/* Whether the type's name has this word, as "raw" in RawFeature and sequence_raw_feature. */
bool easyrec_type_has(const struct easyrec_feature *f, const char *word);
/* Returns the column without its prefix. TorchEasyRec writes a column as "user:age". */
const char *easyrec_without_side(const char *expression);
/* Returns the feature's `raw_input_dim` or `value_dim` as text: how many numbers it has for each example, or for
 * each item of a sequence. NULL if that is 1 or not given. */
const char *easyrec_width(const struct easyrec_feature *f);
/* The separator between the items of a sequence, or else between the values of a cell. */
const char *easyrec_separator(struct easyrec *e, const struct easyrec_feature *f);

#endif
