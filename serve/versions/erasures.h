/* The erased ids that a folder of versions remembers in its file ERASED (docs/spec/bundle-format.md), so that they
 * outlive the runs from which they were erased. The folder may be an address. */
#ifndef MTPS_SERVE_VERSIONS_ERASURES_H
#define MTPS_SERVE_VERSIONS_ERASURES_H

#include "common/base/mem.h"
#include "common/store/ckpt/ckpt_erasure.h"

#define ERASURES_FILE "ERASED"

/* The erased ids of a folder. A zeroed struct has none. */
struct erasures {
    struct erased_ids ids;     /* all erased ids; if there are any, ids.until has the time of each erasure */
    struct erased_ids unswept; /* the erased ids that earlier versions in the folder may still have */
    struct arena arena;
};
void erasures_close(struct erasures *e);

/* Makes *e borrow from the contents of a file. False if they are damaged. */
bool erasures_parse(const uint64_t *words, size_t bytes, struct erasures *e);
/* Reads a folder's erased ids into *e, which has none if there is no such file. ST_DATA if the file is damaged. */
enum status erasures_read(const char *folder, struct erasures *e, struct error *err) MUST_USE;
/* Writes a folder's erased ids. The file is as readable as its folder, whatever the umask. */
enum status erasures_write(const char *folder, const struct erasures *e, struct error *err) MUST_USE;

struct added_erasures {
    struct erased_ids ids;
    double learnt_until; /* the last time in the model's data, or NaN; replaces infinite times in ids.until */
    bool are_fresh;      /* the ids come from a new erasure, so any stored list of their earlier rows is outdated */
};
/* Adds erased ids to `e`. Each id has a time in `until`, up to which its rows are erased; an id that `e` already has
 * keeps the later finite one. In a log without times, an id's earlier rows are listed instead, and the added list
 * replaces the stored one. has_changed may be NULL. */
enum status erasures_add(struct erasures *e, const struct added_erasures *added, bool *has_changed,
                         struct error *err) MUST_USE;

/* Gives the erased ids of `wanted` that are not in `had`. With `by_time`, it also gives the ids whose erasure in
 * `had` covers fewer of their rows than in `wanted`. The result is in the arena. */
enum status erasures_lacking(const struct erased_ids *wanted, const struct erased_ids *had, bool by_time,
                             struct arena *arena, struct erased_ids *out, struct error *err) MUST_USE;

#endif
