/* The section `data` of the settings. */
#ifndef MTPS_CONFIG_SECTIONS_DATA_H
#define MTPS_CONFIG_SECTIONS_DATA_H

#include "common/config/sections/basics.h"

enum source_format {
    SOURCE_CSV,
    SOURCE_TSV,
    SOURCE_SLOT,
    SOURCE_JSONL,
    SOURCE_LIBSVM, /* these four: data/raw/format/raw_sparse.c */
    SOURCE_LIBFFM,
    SOURCE_VW,
    SOURCE_ALICCP
};

/* Every value carries its name, so that there is no header line. */
static inline bool source_names_values(enum source_format f)
{
    return f != SOURCE_CSV && f != SOURCE_TSV;
}

/* Rows have what they have: a name that no row has is no mistake. */
static inline bool source_is_sparse(enum source_format f)
{
    return f != SOURCE_JSONL && source_names_values(f);
}

enum encoding {
    ENCODING_UTF8,
    ENCODING_LATIN1,
    ENCODING_UTF16,
    ENCODING_CP1252,
    ENCODING_CP1250,
    ENCODING_CP1251,
    ENCODING_GBK,
    ENCODING_BIG5,
    ENCODING_SHIFT_JIS,
    ENCODING_EUC_KR
};
enum quote_style { QUOTES_DOUBLE, QUOTES_NONE };
enum slot_order { SLOT_NAME_FIRST, SLOT_VALUE_FIRST };

struct feature_cfg;

/* A row of each item of a list (data/raw/convert/raw_items.h); of a side table their statistics. */
struct items_cfg {
    bool given;
    const char *of, *split;        /* the column, what parts its items */
    const char *name;              /* of the column with the item */
    struct pairs_cfg in;           /* new column: list in which the item may be */
    const char *count;             /* side tables: column with the number of rows, or NULL; ... */
    double smooth;                 /* ... rows with the share of all that a key starts with */
    const struct source_cfg *rows; /* while the new rows are read: the source with the lists */
};

/* What is known of the files that a command names for a trained model. Its keys were set for other files. */
struct named_files {
    bool given;
    enum decimal_sign decimal; /* as the command states them; open: the files' values decide */
    enum date_order dates;
    bool doubts_decimal; /* their delimiter suggests another sign than the model's */
    bool mixes_markers;  /* only some of them are files of data.eval, which has its own `missing` */
};

/* One of train, eval, valid, or a join. Keys not written are inherited from
 * `data`, already filled in here. */
struct source_cfg {
    const char *key;         /* its path as --set takes it, such as "data.joins.0"; for hints */
    struct list_cfg files;   /* globs, folders, "-"; empty = source not given */
    struct list_cfg command; /* arguments of a program that makes the rows; empty = none */
    bool as_listed;          /* in this order, repeats too; else sorted, each file once */
    struct text_cfg where;
    enum source_format format;
    struct list_cfg columns; /* names; empty = from the header line */
    bool header;             /* the first line (after skip_lines) is a header */
    const char *delimiter;   /* any non-empty string; "," for csv, tab for tsv */
    size_t skip_lines;
    bool trim; /* cut blanks around every value */
    enum encoding encoding;
    enum quote_style quotes;  /* csv, tsv */
    bool backslash;           /* ... has escapes */
    bool short_rows;          /* ... may end before the last columns, which are missing then */
    bool skip_empty_rows;     /* ... of only separators count as blank lines */
    bool predicts_empty_rows; /* ... but not in the input of `mtps predict` */
    struct list_cfg missing;  /* texts that mean missing; default [""] */
    struct items_cfg items;
    struct named_files named;
    const struct values_cfg *values;    /* filled in */
    const char *cache;                  /* filled in: data.cache; NULL = none */
    const struct feature_cfg *features; /* [n_features] filled in: whose `split` a list gets */
    size_t n_features;
    const struct settings *settings; /* filled in: whose tasks read the rows; NULL in a side table */
    struct origin at;
};

/* Standard input, or the command's output, as a file. */
#define SOURCE_STREAM "-"

/* Does the command run once for each file? */
bool source_command_takes_file(const struct source_cfg *source);
/* Is its output the source, without any file? */
bool source_is_command(const struct source_cfg *source);

/* Makes a side table a log of events (data/raw/join/events.h). Durations are in seconds. */
struct events_cfg {
    bool given;
    double wait, early;    /* an event belongs to a row of time t in [t - early, t + wait] */
    double delay, timeout; /* of a followed log: how far out of order; when it has stalled */
    struct text_cfg time;  /* of an event; data.time if it is not given */
    struct list_cfg match; /* further columns of the key */
    const char *flag;      /* column that says whether a row has an event, or NULL */
};

enum { JOIN_MAX_KEYS = 8 };

struct join_cfg {
    struct source_cfg source;
    struct list_cfg keys;           /* columns present in the main rows and in the side table */
    struct text_cfg key;            /* filled in: their names with ", " between them */
    struct text_cfg as_of;          /* the time from which a row of the side table holds */
    bool replaces;                  /* of several files with one key, the last gives the row */
    bool never_hides, always_hides; /* a stored model's fixed rule for that (data/raw/join/replace_rule.h) */
    struct events_cfg events;
    const char *kept; /* [n_kept] the table that a model brings, which is read in place */
    size_t n_kept;    /* of the files (data/raw/join/stored_stats.h); NULL: none */
};

/* Whether the column is one of those that the side table is joined on. */
bool join_has_key(const struct join_cfg *join, const char *column);

/* A column made of the rows before a row (data/counters/arithmetic/state.h). Durations are in
 * seconds, and 0 where they are not given. */
enum counter_gives { COUNTER_ROWS, COUNTER_SECONDS, COUNTER_SESSION, COUNTER_AGE };
enum counter_kind { COUNTER_COUNT, COUNTER_SUM, COUNTER_MEAN, COUNTER_LIST };
struct counter_cfg {
    const char *name;
    struct list_cfg of;   /* expressions: rows with the same values count */
    struct text_cfg time; /* when a row happened; data.time if it is not given */
    double gap;           /* without an event, after which a group starts anew */
    enum counter_gives gives;
    struct text_cfg where, sum, mean, value;
    struct text_cfg once_per; /* repeats of this value count once */
    size_t last;              /* length of a list */
    size_t others;            /* of a list without times: the values that a training row gets */
    double smooth, prior;     /* of a mean */
    bool prior_from_log;
    double window, half_life, delay;
    /* Filled in: */
    enum counter_kind kind;
    double settles; /* so long after a row, all its outcomes are known */
    /* Of lists that stand side by side in a sequence: the `value` of each, sorted, and the id
     * that this one gets from a row that has only the others' values. */
    struct list_cfg beside;
    const char *filler;
    struct origin at;
};

/* Whether a counter gives rows or seconds, with no other key but name, of, time and gap. */
static inline bool counter_is_plain(const struct counter_cfg *c)
{
    return c->kind == COUNTER_COUNT && c->gives != COUNTER_SESSION && !c->where.text && c->window == 0 &&
           c->half_life == 0 && c->delay == 0;
}

/* Whether it is a list without times, which is made of the training rows after they have been
 * prepared (data/prepared/retrieval/histories.h). */
static inline bool counter_is_untimed(const struct counter_cfg *c)
{
    return c->others > 0;
}

enum eval_counters { EVAL_COUNTERS_SEPARATE, EVAL_COUNTERS_CONTINUED, EVAL_COUNTERS_AUTO };

/* Validation rows leave training: a source of its own, or a part of training. */
struct valid_cfg {
    bool given;
    struct source_cfg source; /* source.files.n > 0: rows of these files */
    struct text_cfg where;    /* else: training rows for which this holds */
    double fraction;          /* else: this share of training rows, by hash ... */
    struct text_cfg by;       /* ... of this expression, or of the row number when NULL */
};

struct slot_cfg {
    enum slot_order order;
    const char *separator; /* between items of a row */
    struct list_cfg fixed; /* names of leading plain columns */
};

/* Training rows without any positive label (docs/serve/ranking.md). Both are shares above 0. */
struct negatives_cfg {
    double keep;               /* of those in the files, which training uses */
    double sampled;            /* of those in the log, which the files hold */
    struct list_cfg tasks;     /* whose labels make a row positive; empty = all with bce */
    struct sizes_cfg decisive; /* the same as indices of tasks, filled in */
};

struct data_cfg {
    struct source_cfg train, eval;
    struct text_cfg holdout; /* chooses the rows of train that settings.holdout is measured on */
    struct valid_cfg valid;
    struct join_cfg *joins;
    size_t n_joins;
    struct counter_cfg *counters;
    size_t n_counters;
    enum eval_counters eval_counters;
    /* From a checkpoint: what the counters go on from (data/counters/snapshots.h); or NULL. */
    const struct counter_past *counter_past;
    struct text_cfg user; /* column of the user whose events a request may bring */
    struct slot_cfg slot;
    struct negatives_cfg negatives;
    struct values_cfg values;         /* of all sources, requests and expressions */
    struct text_cfg group;            /* column for per-user metrics */
    struct text_cfg time;             /* when a row happened, for event logs and eviction */
    struct list_cfg optional_columns; /* that all files may lack */
    double bad_rows_max;              /* absolute count, or a share when bad_rows_is_share */
    bool bad_rows_is_share;
    const char *cache;       /* folder of prepared files */
    bool verify;             /* read raw files whole to see whether they have changed */
    uint64_t join_memory;    /* bytes that side tables may take */
    size_t dictionary_limit; /* distinct keys per table beyond which codes are not stored */
    bool shuffle;            /* false: training rows come as the files have them */
    size_t shuffle_window;   /* rows permuted together, 65,536 */
    bool one_pass;           /* rows are trained on as they are parsed, not prepared */
};

#endif
