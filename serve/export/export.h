/* A checkpoint as a bundle, DIR/VERSION/{model.mtps, MODEL_CARD.md, SHA256SUMS}, or as
 * ONNX, DIR/VERSION/{model.onnx, ...}. The folder appears by one rename when everything in it is written and synced; rows are
 * streamed, so memory is bounded by the dense part and by 1/1024 of the largest table. */
#ifndef MTPS_SERVE_EXPORT_H
#define MTPS_SERVE_EXPORT_H

#include "serve/infer/bundle.h"
#include "serve/versions/writer_kind.h"

struct settings;

/* A side table with a single layer, and its columns. */
struct export_table {
    const struct side_table *rows; /* or NULL */
    const char *const *names;
};

struct export_spec {
    const char *ckpt; /* checkpoint or run directory */
    void (*warn)(void *, const char *); /* of checkpoints passed over and items left out, or NULL */
    const char *dir; /* a folder or an address */
    uint64_t version;       /* 0: the steps of the run and of those that it hot-started from, or the next free number */
    enum writer_kind writer;
    bool accepts_repeat;    /* if the newest version is this very export, that is the result */
    enum section_type rows; /* SECTION_F32, SECTION_F16 or SECTION_I8 */
    uint64_t min_count;     /* rows of ids that occurred less often are left out */
    uint64_t max_age;       /* and those last changed more steps ago than this; 0: any age */
    const char *delta_from; /* only rows that differ from this version in dir are written: a bundle, its
                               folder, a folder of versions (the newest complete one), or the checkpoint or run
                               that a complete one was exported from */
    bool mmap;              /* that version is mapped instead of read into memory */
    bool project;           /* rows x layer 1 go into it: faster, larger, within 1e-6; f32 only */
    struct list_cfg shared; /* names and patterns of features that rows to be ranked have in common: their part of
                               layer 1 is computed once for them; scores within 1e-6; empty: none */
    bool with_joins; /* side tables go into the bundle */
    bool
        with_counters; /* and the states of data.counters, which are all in memory meanwhile */
    /* These make `predict` and `eval` read files as the run does. Without them, a file's rows are scored like requests. */
    bool prefers_side_files;  /* side tables come from their files in `home`, while those exist */
    bool recounts_early_rows; /* rows from the period of the states are counted from the files */
    const char *home;         /* the absolute folder at which the run's paths start; NULL: the current one */
    bool
        without_eval; /* counters leave out the rows of data.eval, so that these can test recommendations */
    const char *
        counters_before; /* a time: only earlier rows of a finished run are counted; or NULL */
    bool recount; /* statistics of lists are those of the present files, not training's */
    bool onnx;    /* model.onnx in place of the bundle */
    bool triton; /* and DIR/config.pbtxt, so that DIR is a model of Triton's repository */
    uint64_t
        onnx_rows; /* tables go inside up to so many rows in all; else files beside it */
    const char *const
        *item_files; /* the items' vectors, too, of the rows of these files ... */
    size_t n_item_files;
    const char
        *item_key; /* ... and this column of them; NULL: the retrieval task's item */
    const char *const *sets; /* [n_sets] KEY=VALUE, for `ranking` and the keys that only shape lists */
    size_t n_sets;
    const char *build; /* that exports */
    /* For making a published version again. Its counters take in only these rows after the checkpoint's states, and
     * none that data.train has gained. The last two have those rows too, and replace the checkpoint's. Each may be NULL. */
    bool skips_newer_files;
    const struct source_cfg *later_rows;
    const struct catalogue *catalogue;
    const struct histories *histories;
    const struct join_cfg *later_joins; /* [data.n_joins] name the files that those rows are joined with */
    /* [data.n_joins] or NULL. They replace today's files, and the vectors stay those of the checkpoint. */
    const struct export_table *tables;
};
/* What the keys under `publish` ask for. */
struct export_spec export_spec_of_published(const struct settings *s);

struct export_result {
    char *path; /* of the version's folder; mem_free */
    char id[BUNDLE_ID]; /* of the bundle; empty for ONNX, whose SHA-256 is in SHA256SUMS */
    uint64_t version, step, bytes;
    uint64_t rows, rows_all; /* kept, of the checkpoint */
    bool has_counters;
    uint64_t counter_states; /* in this file */
    double counters_until;   /* the time of their latest row, or -INFINITY */
    /* The inputs that requests must send, because their side tables or states were left out. A list for a message. */
    char left_out[512];
};

/* ST_USAGE if the table of rules refuses this export. It needs no trained model, and checks less if g is NULL. */
struct graph;
enum status export_check_rules(const struct export_spec *spec, bool is_published, const struct settings *s,
                               const struct graph *g, struct error *err) MUST_USE;

/* ST_CANTCREATE if spec.version is taken, or if the newest version is this very export and there are no spec.sets.
 * For an address, the version is written into $TMPDIR and then
 * uploaded, and a delta's base must be named by its address. */
enum status export_bundle(const struct export_spec *spec, struct export_result *out,
                          struct error *err) MUST_USE;
/* Opens a checkpoint as the model that tests its lists: with its side tables and counters, but without the rows of
 * data.eval. The bundle is written into $TMPDIR, and is gone when this returns. */
struct export_opening {
    const char *ckpt;
    const struct settings *settings; /* whose named scores the model borrows */
    bool mmap;
    const char *build;
};
struct mtps_model;
enum status export_open_for_tests(const struct export_opening *spec, struct mtps_model **out,
                                  struct error *err) MUST_USE;
/* Compares the states of counters in a bundle with those that an export of the checkpoint would have now. */
struct counters_compared {
    uint64_t states, different;
};
struct ckpt;
enum status export_compare_counters(struct ckpt *ckpt, const char *home, const struct mtps_model *m,
                                    struct counters_compared *out, struct error *err) MUST_USE;

#endif
