/* The records of the journal (journal.h), and their parts.
 *
 * To add a member, give it a line here and an OPTIONAL row in records.c: older journals lack it,
 * and read as zero. Texts and lists are borrowed from whoever made the struct; record_clone()
 * gives a record memory of its own. */
#ifndef MTPS_STORE_RECORDS_H
#define MTPS_STORE_RECORDS_H

#include "common/base/log_clock.h"
#include "common/store/codec.h"

/* ---- files ---- */

/* Which rows of a data file were read, and the contents that the file had (data/prepared/identity/log_file.h). */
struct file_entry {
    const char *path;
    uint64_t bytes;
    int64_t modified_ns;
    uint64_t hash;
    uint64_t id, head, text_bytes, text_hash, lines; /* identify the file's contents, as in log_file.h */
    uint64_t first_row, rows;
    bool complete; /* the file has no rows after these */
    struct file_range {
        uint64_t begin, first_row;
    } range; /* where the block with the next unread row begins, so that a resume can seek there */
};
struct file_entries {
    struct file_entry *v;
    size_t n;
};

/* ---- joins ---- */

/* The run directory's copy of one file of a side table, and a value that changes when the original does. */
struct file_copy {
    const char *hash;
    uint64_t state;
};
struct file_copies {
    struct file_copy *v;
    size_t n;
};

/* One version of a side table, as the job has loaded it. The run directory keeps a copy of each of its files, which
 * `copies` lists. If that list is empty, it keeps one copy of all of them together, named by `hash`. */
struct side_version {
    const char *hash;
    struct text_list files;
    uint64_t state; /* changes with the names, sizes or times of the side table's original files */
    uint64_t rows;
    bool open_line, folder_done;
    double latest;             /* the time of the side table's newest row; 0 if its rows have no times */
    struct file_copies copies; /* one for each file, or none */
    /* If this version of the side table only adds a few keys to an earlier version, `extends` is the name of that
     * earlier version (side_watch_name()), and `extended_rows` is its number of rows. Otherwise they are NULL and 0. */
    const char *extends;
    uint64_t extended_rows;
};

/* A file of an event log, of which the run directory has a copy. */
struct event_batch {
    const char *hash; /* names the run directory's copy of the file; NULL: there is no copy */
    struct text_list files;
    struct file_entry file;
    uint64_t n;    /* the number of events in the file */
    uint64_t used; /* how many of its events were joined to rows; set only in checkpoints */
    double last;   /* the time of the file's latest event */
    struct time_stretches stretches;
};
struct event_batches {
    struct event_batch *v;
    size_t n;
};

struct side_change {
    const char *id;
    struct side_version version;
};

/* Records that the job has loaded more files (`batches`) of the event log `id`, and now has all events between the
 * times `from` and `until`. `unknown` has the periods whose events are unavailable, so that their rows get no label.
 * Files whose events all lie outside the time span `keep` are unloaded from memory. If `keep` is empty, those before
 * `from` are. */
struct events_change {
    const char *id;
    double from, until;
    struct event_batches batches;
    struct time_spans unknown;
    struct time_span keep;
};

struct delivery_file {
    const char *path;
    uint64_t from; /* the first row of the file that belongs to the delivery */
    uint64_t end;  /* the rows that the file, which may grow, had when the delivery began; 0: unknown */
};
struct delivery_files {
    struct delivery_file *v;
    size_t n;
};
struct delivery_begin {
    struct delivery_files files;
};

/* How many events of one file of an event log were joined to the rows of a delivery. */
struct batch_use {
    const char *hash;
    uint64_t events;
};
struct log_use {
    const char *id;
    struct {
        struct batch_use *v;
        size_t n;
    } batches;
};
struct delivery_end {
    struct {
        struct log_use *v;
        size_t n;
    } used;
};

/* Records one change to a pass's joins, so that a replay joins the same data: a new version of a side table, more
 * files of an event log, or the beginning or end of a delivery. */
struct join_change {
    enum join_change_kind { JOIN_SIDE, JOIN_EVENTS, JOIN_BEGIN, JOIN_END } kind;
    uint64_t at; /* index in the pass's `files` of the first one read after this change */
    union {
        struct side_change side;
        struct events_change events;
        struct delivery_begin begin;
        struct delivery_end end;
    };
};
struct join_changes {
    struct join_change *v;
    size_t n;
};

/* What became of the events of one log during a pass (docs/spec/follow-rules.md). */
struct event_tally {
    const char *log;
    uint64_t read, joined, repeated, expired, waiting, delayed, bad, unknown_rows;
};
struct event_tallies {
    struct event_tally *v;
    size_t n;
};

/* ---- records ---- */

/* Records that a process has started on the run directory. */
struct start_record {
    const char *build;
    uint64_t ranks;
    const char *directory; /* the folder to which the configuration's paths are relative */
    /* The folder to which the process publishes versions. NULL: the same as in the earlier start records. "": the
     * process is a replay, which publishes nothing. */
    const char *publish;
};

/* Records a pass, before its first step. A pass that was left out and is learnt after all gets a second such record,
 * of the kind `accept`. */
struct pass_record {
    uint64_t number;
    uint64_t rows, bad_rows;
    struct file_entries files; /* the files of the pass, and any empty ones that came just before */
    uint64_t part;             /* a delivery may be split into several passes; this is the index among them */
    bool more;                 /* the delivery goes on in the next pass */

    struct join_changes joins;
    struct event_tallies events;
    /* `earliest` and `latest` bound the times of the delivery's rows, without outliers. `clock` is the time that the
     * log had reached before this delivery (common/base/log_clock.h). Each is NaN if it is not known. */
    double earliest, latest, clock;
    struct time_span bulk; /* the span of the rows' times, without late stragglers; zeros if unknown */

    struct text_list new_ids;  /* features whose many unknown ids the guard took for new users or items */
    const char *rule;          /* the rule of the guard that the pass breaks, or NULL */
    const char *aside;         /* why the guard has set the pass aside, or NULL */
    const char *finding;       /* what is wrong with the pass although it is learnt, or NULL */
    struct count_list accepts; /* earlier passes that were left out, and are learnt after this one */

    uint64_t lanes;
    /* The text of the configuration, and the data's columns. They are recorded only in the first pass after the
     * configuration has changed. */
    const char *config;
    struct text_list columns;
};

/* Records that a data file is skipped, and not trained on, and why. */
struct skip_record {
    const char *path, *why;
    struct file_entries files; /* the skipped files, which count as read from now on */
    const char *copy_of; /* if the file is skipped as a duplicate, the existing file with the same text; or NULL */
};

/* Records that a delivery has begun to wait for the late events of an event log, at the time of this record. */
struct wait_record {
    struct delivery_file first; /* the delivery's first file */
    double rows;                /* the timestamp of the delivery's last rows */
    struct file_entries file;   /* the size and hashes of the delivery's first file, or none */
};

/* Records whether the guard has found the model fit to publish after a pass. In the journal, this kind of record is
 * called "gate". */
struct review_record {
    uint64_t pass;
    bool held;                 /* the model is not published */
    const char *why, *waiting; /* why the model is unfit, and why a new task is not served yet; each may be "" */
    struct text_list released; /* tasks that are served from now on */
};

/* A new version of a side table that is published with the model right away, before any pass has been trained with
 * it (worker/follow/early_tables.h). */
struct early_table {
    const char *id;
    struct side_version version;
    uint64_t replaces; /* identifies the table's last trained version, by its side_version.state */
};
struct early_tables {
    struct early_table *v;
    size_t n;
};

/* Records that a number has been assigned to a new published version. This record comes first, and the version is
 * written afterwards. */
struct version_record {
    uint64_t pass; /* the pass that led to the version; 0: none */
    uint64_t number, step;
    struct text_list withheld; /* the tasks that the version does not serve yet */
    const char *job;           /* the job's id, which is stored in its versions; NULL in older journals */
    const char *replaces;      /* the id of the version that was being served, or NULL */
    uint64_t side_tables;      /* a hash of the version's side tables */
    uint64_t ranking;          /* a hash of the named scores; 0 without a retrieval task */
    struct early_tables early;
    bool failed; /* the version could not be written; the record is repeated whenever this changes */
};

/* Weighted sums over rows, of a model's loss and of the loss that it is compared with. */
struct loss_pair {
    double rows, weight, own, other;
    double squares; /* the sum over rows of the squared difference of the two losses */
    double noise;   /* the variance of own - other that is due to chance in the binary labels */
};
struct task_losses {
    const char *task;
    struct loss_pair sums;
};

/* Records the result of comparing the job's model with the version that is being served (worker/follow/contest.h).
 * The model was tested as it was before it learnt the pass `pass`. */
struct contest_record {
    uint64_t pass;
    const char *served;            /* the id of the served version */
    uint64_t side_tables, ranking; /* hashes of the model's side tables and of its named scores */
    bool matches;
    const char *why; /* why the model has failed the comparison with the served version, or "" */
    struct {
        struct task_losses *v;
        size_t n;
    } tasks; /* each task's losses on recent passes */
};

/* Records that the passes from `first` to `last` are dropped. */
struct rollback_record {
    uint64_t first, last;
    bool undoes_config; /* changes of the configuration that took effect with these passes are undone too */
};

/* Records that ids are erased from the model that has learnt the passes before this record (worker/erase/erasure.h).
 * No rollback undoes that. */
struct erasure_record {
    const char *column;
    struct count_list hashes; /* the ids' hashes, ascending; left out when a new journal file repeats the record */
};

/* The first record in each new file of the journal. It repeats what is still needed from the older files, so that
 * those can be deleted. */
struct snapshot_record {
    struct file_entries files; /* how far each data file has been read */
    struct {
        struct newest_record *v;
        size_t n;
    } last;    /* the newest earlier record of each kind; journal_rotate() fills it in */
    bool more; /* `files` continues in the next record; set by the journal */
};

enum record_kind {
    RECORD_START,
    RECORD_STOP, /* the process has ended in good order */
    RECORD_PASS,
    RECORD_ACCEPT,
    RECORD_SKIP,
    RECORD_WAIT,
    RECORD_REVIEW,
    RECORD_CONTEST,
    RECORD_VERSION,
    RECORD_ROLLBACK,
    RECORD_ERASURE,
    RECORD_SNAPSHOT,
    N_RECORD_KINDS
};

struct journal_record {
    uint64_t n; /* the record's number, from 1 */
    enum record_kind kind;
    double time; /* in Unix seconds */
    union {
        struct start_record start;
        struct pass_record pass; /* the record of a pass; RECORD_ACCEPT uses it too */
        struct skip_record skip;
        struct wait_record wait;
        struct review_record review;
        struct contest_record contest;
        struct version_record version;
        struct rollback_record rollback;
        struct erasure_record erasure;
        struct snapshot_record snapshot;
    };
};

struct newest_record {
    const char *kind;
    struct journal_record record;
};

extern const struct codec RECORD_CODEC, PASS_RECORD_CODEC, FILE_ENTRY_CODEC, JOIN_CHANGE_CODEC, SIDE_VERSION_CODEC,
    EVENT_BATCH_CODEC, DELIVERY_FILE_CODEC, TIME_SPAN_CODEC, EVENT_TALLY_CODEC, EARLY_TABLE_CODEC, ERASURE_CODEC;

const char *record_kind_name(enum record_kind kind);
/* A deep copy in one block (mem_free). */
enum status record_clone(const struct journal_record *r, struct journal_record **out, struct error *err) MUST_USE;

/* Where a pass's rows come from: the first file that had any ("" if none), and the number of such files. */
struct pass_source {
    const char *first;
    size_t n_files;
};
struct pass_source pass_record_source(const struct pass_record *p);

#endif
