/* Writes the versions of a running job into a folder (docs/internals/bundle-format.md). A version is a
 * small file with the dense parameters, which names the parts that hold its embedding rows
 * and side tables. Each version adds one part with the rows and the states of
 * counters that changed. With publish.project, a version is one file that holds everything.
 *
 * For each version call version_writer_describe(), version_writer_prepare(),
 * version_writer_take_catalogue(), version_writer_list_counters() and version_writer_write(), in
 * this order and from one thread at a time. */
#ifndef MTPS_SERVE_PUBLISH_VERSION_WRITER_H
#define MTPS_SERVE_PUBLISH_VERSION_WRITER_H

#include "common/store/ckpt/ckpt_erasure.h"
#include "serve/publish/served.h"
#include "serve/publish/side_parts.h"

struct version_writer;
/* `place` is a folder or an address, and `copy` the local folder for an address (destination.h).
 * build, the id of this program, is borrowed. */
enum status version_writer_open(const char *place, const char *copy, const char *build,
                                struct version_writer **out, struct error *err) MUST_USE;
void version_writer_close(struct version_writer *w);
/* The highest version in the folder, whoever wrote it; 0: none. Any thread. */
uint64_t version_writer_newest(const struct version_writer *w);
/* What the folder serves now. It is read again only if its number has changed. */
const struct served_version *version_writer_served(struct version_writer *w);

/* Takes a copy of the model's configuration and of the columns of its training data. If
 * they have changed, the next version is a full one. */
enum status version_writer_describe(struct version_writer *w,
                                    const struct settings *settings,
                                    const struct raw_columns *columns,
                                    struct error *err) MUST_USE;
/* ST_USAGE if publish.project is set, but the described model does not allow it. */
enum status version_writer_check(const struct version_writer *w,
                                 const struct model *model, struct error *err) MUST_USE;
/* What describing and checking would refuse, without a writer or a folder. */
enum status version_writer_try(const struct settings *settings,
                               const struct raw_columns *columns,
                               const struct model *model, struct error *err) MUST_USE;
/* Stores the side tables. *needs_all: the version must have every embedding row. */
enum status version_writer_prepare(struct version_writer *w,
                                   const struct side_source *sides, bool *needs_all,
                                   struct error *err) MUST_USE;
/* Copies the catalogue of a retrieval task for the next version. NULL: there is none. */
enum status version_writer_take_catalogue(struct version_writer *w,
                                          const struct catalogue *catalogue,
                                          struct error *err) MUST_USE;
/* Where the states of counters come from. */
struct counter_source {
    struct followed_counts *counts; /* of a followed job; else NULL, and ... */
    const struct data_cfg *data;    /* ... they are computed from its files */
    struct histories *histories;    /* of the lists without times */
};
/* With publish.with_counters, copies all states or those that have changed since the last call.
 * Close *out also after a failure. */
enum status version_writer_list_counters(const struct version_writer *w,
                                         struct counter_source source, bool all,
                                         struct state_lists *out,
                                         struct error *err) MUST_USE;
/* Between versions: gives the results of finished merges their names. */
void version_writer_tidy(struct version_writer *w);
/* Call it if changed rows or states were taken but not written. */
void version_writer_forget_rows(struct version_writer *w);

struct version_contents {
    uint64_t number, step;
    char job[SERVED_JOB];
    bool is_tried_again;  /* if it fails, so it need not wait long for a store */
    const bool *withheld; /* [n_tasks] or NULL */
    /* If this is set, the model is only compared with the served one, and gets no number. */
    const struct served_comparison *comparison;
    struct dense_arrays dense;
    bool has_all;           /* the rows replace all earlier ones */
    const uint64_t *counts; /* [n_tables] of these rows */
    row_feed *feed;
    void *arg;
    struct state_lists *counters; /* has_all holds for them too */
};
/* *bytes: what it has written. After a failure, the folder has no new version, and the next
 * one makes up for it. */
enum status version_writer_write(struct version_writer *w,
                                 const struct version_contents *v, uint64_t *bytes,
                                 struct error *err) MUST_USE;

#endif
