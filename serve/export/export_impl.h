/* The parts of an export. Inside serve/. */
#ifndef MTPS_SERVE_EXPORT_IMPL_H
#define MTPS_SERVE_EXPORT_IMPL_H

#include "common/base/row_filter.h"
#include "common/store/ckpt/ckpt_erasure.h"
#include "data/feature/ranking/ranking.h"
#include "data/feature/schema_plan.h"
#include "model/assemble/tables.h"
#include "serve/export/contents.h"
#include "serve/export/export.h"
#include "serve/export/members.h"
#include "serve/export/state_lists.h"
#include "serve/infer/loaded.h"
#include "serve/versions/destination.h"

#define EXPORT_TRITON_FILE "config.pbtxt" /* beside the versions */

/* The counters whose states the bundle has. */
struct export_counters {
    size_t n;
    size_t *which;                /* [n] indices into data.counters */
    const struct counter_cfg **v; /* [n] */
    struct counter_reader *reader;
    const char *const *columns; /* [n_columns] that they read */
    size_t n_columns;
    double before;             /* spec.counters_before in seconds, or INFINITY */
    double split;              /* catalogue_split_time() of a checkpoint, or NaN */
    struct state_lists states; /* of a checkpoint */
};

#define EXPORT_ERASURES "erasures"
#define ERASURES_UNNAMED UINT64_MAX /* a version without that member, whose parts no job continues */

/* What only the header of a published version has. */
struct export_published {
    const char *job;       /* or "" */
    const char *run;       /* the id of the run, for the model card */
    json_t *retired; /* that member; NULL if it has no names */
    struct part_ids parts;
    char extends[BUNDLE_ID]; /* PARTS_EXTENDS, or "" */
    uint64_t erasures;    /* names the ids that its parts are free of, or ERASURES_UNNAMED */
    const bool *withheld; /* [n_tasks] or NULL */
};

/* The description of a bundle's contents, for an export and for a published version alike. */
struct export {
    const struct export_spec *spec;
    struct destination *destination;
    struct ckpt *ckpt; /* NULL for a version that a running job publishes (serve/publish) */
    struct export_published published; /* of such a version */
    struct settings *settings;
    struct schema *schema;
    struct model_tables *kinds; /* the model's tables */
    struct raw_columns columns; /* there were in training */
    bool *used;                 /* [schema columns] scoring reads it */
    struct ranking *ranking;
    struct row_shape shape;
    uint64_t version, step;
    bool may_repeat;        /* it is written under the newest version's number, only to be compared with that */
    const char *trained_by; /* a build */
    uint64_t steps; /* of this run and of those that it started from */
    uint64_t *kept; /* [kinds->n] rows */
    uint64_t *frequent;       /* [kinds->n] those of them that are written a second time */
    uint64_t *frequent_count; /* [kinds->n] the least count of such a row */
    size_t *table;  /* [kinds->n] the checkpoint's number of it */
    size_t *dim;    /* [kinds->n] in the checkpoint */
    struct newer_vectors *newer_vectors; /* [kinds->n] than those of the checkpoint */
    struct mtps_model *base; /* of a delta; else NULL */
    const struct ckpt *since; /* that the base was exported from, when the checkpoint holds the changes
                                 since then: others need not be read; else NULL */
    struct export_join *joins;   /* [data.n_joins] */
    struct side_contents *sides; /* [data.n_joins] of those that were read */
    bool shares_sides;           /* some are left to the base */
    struct erased_ids erased;    /* from the run; those of the folder are in `destination` */
    struct export_counters counters;
    struct catalogue_contents catalogue;
};

/* Columns of the training data: those that the checkpoint names, else (older ones) those
 * of the files that its configuration names. */
enum status export_columns(struct export *e, struct error *err) MUST_USE;
/* Makes schema, kinds, shape, used and joins from settings and columns, and checks spec.shared. */
enum status export_describe(struct export *e, struct error *err) MUST_USE;
/* Gives the model another name, also in the configuration that its bundle holds. */
enum status export_rename(struct export *e, const char *name, struct error *err) MUST_USE;
/* Decides which rows of a checkpoint's table are exported. */
struct row_filter export_filter(const struct export *e, size_t table);
void export_close(struct export *e);
/* The members of the header; mem_free. */
enum status export_head(const struct export *e, bool projected, char **out, struct error *err) MUST_USE;
/* Writes the bundle of a version, and projects its rows if the spec says so. It adds the header to `c`, and
 * the catalogue unless `c` has one. After a failure, the caller removes the folder of `path`. */
enum status export_write_bundle(const struct export *model, struct contents c, const char *path, struct stored_part *out,
                                struct error *err) MUST_USE;
/* Whether a feature or a named score reads the column, or it has the seen items. */
bool export_scoring_reads(const struct export *e, const char *column);
/* The same without the seen items: a feature or a named score reads it. */
bool export_model_reads(const struct export *e, const char *column);
/* Appends "KEY": "TEXT", to a header. */

/* Counts the rows that are written. */
enum status export_count_rows(struct export *e, struct error *err) MUST_USE;
/* Then fills frequent and frequent_count. */
enum status export_choose_frequent(struct export *e, struct error *err) MUST_USE;
/* The row_feed of a checkpoint; its argument is the struct export. */
enum status export_feed_rows(void *arg, size_t table, struct table_output *out, struct error *err) MUST_USE;
/* The base of a delta, with spec.delta_from: ST_MISMATCH when it is of another model. */
enum status export_open_base(struct export *e, struct error *err) MUST_USE;
/* Side tables: which columns are stored (without spec.with_joins, only those of items), then their rows and
 * statistics of lists. Sections that the base of a delta has unchanged are left to it. */
enum status export_make_joins(struct export *e, struct error *err) MUST_USE;
enum status export_read_joins(struct export *e, struct error *err) MUST_USE;
void export_close_joins(struct export *e);
/* Writes export_result.left_out. It names the first columns, and counts the others. */
void export_name_left_out(const struct export *e, char *out, size_t size);
/* Writes all of them into the header. */
void export_put_left_out(const struct export *e, struct header_members *h);
/* One of them, into sides[join]; cfg is borrowed until export_drop_join(). *used: bytes of side tables in memory. */
enum status export_read_join(struct export *e, const struct data_cfg *data, size_t join, const struct join_cfg *cfg,
                             uint64_t *used, struct error *err) MUST_USE;
void export_drop_join(struct export *e, size_t join);
bool export_has_dated_join(const struct export *e); /* inside the bundle */
void export_put_joins(const struct export *e, struct header_members *h); /* members of the header */
int export_owner(const struct export *e, const char *column);    /* its side table, or -1 */
int export_side_table_of(const struct export *e, const char *column); /* the same, but no event log */
bool export_has_join(const struct export *e, size_t join);       /* it is inside */
/* Counters: which have their states stored (none without spec.with_counters). It comes before export_make_joins(). */
enum status export_make_counters(struct export *e, struct error *err) MUST_USE;
void export_close_counters(struct export *e);
void export_put_counters(const struct export *e, struct header_members *h); /* members of the header */
/* Their states, from a followed job or from the files that `data` names. Close *out also after a failure. */
struct followed_counts;
enum status export_states_of_counts(const struct export *e, const struct followed_counts *counts, bool only_changed,
                                    struct state_lists *out, struct error *err) MUST_USE;
struct packing_team; /* may be NULL */
enum status export_states_of_files(const struct export *e, const struct data_cfg *data, const struct packing_team *team,
                                   struct state_lists *out, struct error *err) MUST_USE;
/* Whether that function packs them. */
bool export_packs_files(const struct export *e, const struct data_cfg *data);
/* Fills counters.states with those of the checkpoint, and reduces them to their differences from a model's.
 * They get the form that they have in `like`, unless that is NULL. */
enum status export_read_counters(struct export *e, const struct mtps_model *like, struct error *err) MUST_USE;
enum status export_subtract_counters(struct export *e, const struct mtps_model *base,
                                     struct error *err) MUST_USE;
/* export_histories.c: adds the states of the lists without times, which the functions for counts and
 * files leave empty. The second takes them from the checkpoint. */
struct histories;
enum status export_add_histories(const struct export *e, const struct histories *h,
                                 bool only_changed, struct state_lists *out,
                                 struct error *err) MUST_USE;
enum status export_read_histories(struct export *e, struct error *err) MUST_USE;
/* A checkpoint without states of the seen items keeps the list that it has taken for the seen items. */
void export_choose_seen(struct export *e);
/* Whether the model has a retrieval task, and the export is a bundle. */
bool export_recommends(const struct export *e);
/* Whether the side table belongs to that task's items. The bundle then has all its columns. */
bool export_is_item_table(const struct export *e, size_t join);
bool export_is_item_column(const struct export *e, const char *column);
/* Fills e->catalogue from the checkpoint, or from that of a running job, which may be NULL. */
struct catalogue;
enum status export_read_catalogue(struct export *e, struct error *err) MUST_USE;
enum status export_take_catalogue(struct export *e, const struct catalogue *from,
                                  struct error *err) MUST_USE;
void export_close_catalogue(struct export *e);
/* Warns if the bundle cannot know which items a user has seen. */
void export_warn_of_seen(const struct export *e);
/* The bundle `plain` as FOLDER/model.onnx, with files of ids and vectors beside it when
 * there are more rows than go inside; with spec.triton DIR/config.pbtxt, too: one that is
 * there must say the same inputs and outputs (ST_MISMATCH). */
enum status export_onnx(const struct export *e, const char *plain, const char *folder, struct export_result *out,
                        struct error *err) MUST_USE;
/* Are the tables inside the graph? */
bool export_onnx_has_tables(const struct export *e);
/* Name of a table's file: part "ids" or "vectors". */
void export_onnx_file(const struct export *e, size_t table, const char *part, char *out,
                      size_t size);
/* The column that names an item in spec.item_files. */
const char *export_item_key(const struct export *e);
/* item_ids.txt and item_vectors.f32 in FOLDER from the bundle at `path`. */
enum status export_vectors(const struct export *e, const char *path, const char *folder, struct error *err) MUST_USE;
/* ST_USAGE, with the reason, unless this model's rows can be projected. Ensembles and products get a warning instead. */
enum status export_check_project(const struct export *e, const struct infer *infer, struct error *err) MUST_USE;
/* The bundle `plain` with projected rows, as a new file that needs no parts. `plain` may have one part of rows. */
enum status export_project(const struct export *e, const char *plain, const char *path,
                           struct stored_part *out, struct error *err) MUST_USE;
/* Writes FOLDER/MODEL_CARD.md about this file. interface: the text of export_card_interface(). */
enum status export_card(const struct export *e, const char *interface, const struct stored_part *file,
                        const char *folder, struct error *err) MUST_USE;
/* Its sections about inputs, counters and outputs. */
void export_card_interface(const struct export *e, const struct mtps_model *m, struct buffer *b);
void export_card_counters(const struct export *e, const struct mtps_model *m, struct buffer *b);
/* Its sections about training. */
void export_card_training(const struct export *e, struct buffer *b);
void export_card_metrics(const struct export *e, struct buffer *b);
/* The header's "test_rows", if the run has data.holdout. */
void export_put_test_rows(const struct export *e, struct header_members *h);
/* Users' text in a card, also in a cell of a table: it stays text, whatever it holds. */
void export_put_cell(struct buffer *b, const char *text);
void export_put_code(struct buffer *b, const char *text); /* in the letters of code */

#endif
