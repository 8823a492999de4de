/* The catalogue of a retrieval task: the items that can be recommended.
 *
 * An item has its id, the number of its positive training rows, and a value (*cell*) for each of the item's columns
 * (data/feature/item_columns.h). Cells are the raw texts of the files, so they suit any features, and a checkpoint
 * can compute its items' vectors without the data. A cell for a column of the log comes from the item's latest
 * training row, by time and then by the order of the files. Other cells come from side tables.
 *
 * If the log has times, the rows that were not trained on go into two further catalogues, the *rests* (enum
 * rest_kind). These have newer cells and more recent positive rows for the same items. Training uses neither. The
 * evaluation on data.eval uses the first, which has the rows before the test, and a bundle uses both.
 *
 * An item's index (*place*) follows the order in which the items first occur in the training rows or the side table.
 * So it does not depend on workers or threads.
 *
 * Any number of threads may read a catalogue that nobody changes. */
#ifndef MTPS_DATA_PREPARED_RETRIEVAL_CATALOGUE_H
#define MTPS_DATA_PREPARED_RETRIEVAL_CATALOGUE_H

#include "common/base/containers/buffer.h"
#include "common/base/containers/sets.h"
#include "common/base/status.h"
#include "common/base/text/text.h"
#include "data/prepared/retrieval/latest_rows.h"

/* The array of a checkpoint, of type DTYPE_U8, that has the bytes of catalogue_pack(). */
#define CATALOGUE_ARRAY "catalogue"

enum rest_kind {
    REST_BEFORE_EVAL, /* validation rows, and other unlearnt rows older than all of data.eval */
    REST_FROM_EVAL,
    N_RESTS
};

struct catalogue;
/* Creates an empty catalogue. The names of the columns are copied, and the first is that of the id. */
enum status catalogue_create(const char *const *columns, size_t n, struct catalogue **out, struct error *err) MUST_USE;
void catalogue_destroy(struct catalogue *c);

/* ---- reading ---- */

size_t catalogue_size(const struct catalogue *c);
const char *const *catalogue_columns(const struct catalogue *c, size_t *n);
/* The index of the column with this name, or SIZE_MAX. */
size_t catalogue_column(const struct catalogue *c, const char *name);

/* The index in the catalogue (the *place*) of the item with this id, or SET_NONE. */
uint32_t catalogue_find(const struct catalogue *c, struct text id);
/* Returns an item's id as a feature hashes it, which is never empty. Texts are valid until the catalogue changes. */
struct text catalogue_id(const struct catalogue *c, size_t place);
/* Returns the text that the item at index `place` has in a column; its s is NULL if it is missing. The first column
 * has the id as the files spell it. */
struct text catalogue_cell(const struct catalogue *c, size_t place, size_t column);
uint64_t catalogue_count(const struct catalogue *c, size_t place);
/* The time of the row that the item's column values come from, or -INFINITY. */
double catalogue_time(const struct catalogue *c, size_t place);
/* Whether the item has had rows. False for an item of catalogue_list() until rows of it, positive or not, are
 * merged. */
bool catalogue_has_rows(const struct catalogue *c, size_t place);
/* The training step at which the item last had a row, as given to catalogue_merge(). */
uint64_t catalogue_step(const struct catalogue *c, size_t place);
/* The latest catalogue_time() of any item. It is -INFINITY if there is none, or if `c` is NULL. */
double catalogue_last_time(const struct catalogue *c);
/* Returns the time of data.eval's first row, if the data is split by time so that all items' training rows are
 * earlier; otherwise NaN. */
double catalogue_split_time(const struct catalogue *c);
const struct latest_rows *catalogue_view_latest(const struct catalogue *c);

/* Returns the hashes (side_table_erased_mark()) of the items that `mtps forget` has erased, in the order of erasing.
 * A side table does not bring these items back, and catalogue_merge() passes the hashes on. */
const struct key_set *catalogue_erased(const struct catalogue *c);

/* ---- changing ---- */

enum status catalogue_add_erased(struct catalogue *c, uint64_t mark, struct error *err) MUST_USE;

/* Returns the catalogue's latest positive rows. They are sorted, and whoever changes them leaves them so. */
struct latest_rows *catalogue_latest(struct catalogue *c);
/* Returns one of the catalogues of rows that were not learnt, or NULL if `c` has none. */
struct catalogue *catalogue_rest(const struct catalogue *c, enum rest_kind kind);
/* Gives the catalogue its two catalogues of unlearnt rows (enum rest_kind), unless it has them. */
enum status catalogue_make_rests(struct catalogue *c, struct error *err) MUST_USE;
void catalogue_drop_rests(struct catalogue *c);
/* Notes the time of the first row of data.eval. */
void catalogue_set_eval_time(struct catalogue *c, double time);

/* Finds or adds an item, and gives its index in the catalogue. A new one has no column value but its id. */
enum status catalogue_add(struct catalogue *c, struct text id, uint32_t *place, struct error *err) MUST_USE;
/* Finds or adds an item that a side table lists and no row has, and gives its index in the catalogue. */
enum status catalogue_list(struct catalogue *c, struct text id, uint32_t *place, struct error *err) MUST_USE;
void catalogue_add_count(struct catalogue *c, size_t place, uint64_t n);
/* Lowers an item's count of positive rows by n. The count must be at least n. */
void catalogue_subtract_count(struct catalogue *c, size_t place, uint64_t n);
/* Returns whether a row with this time is the item's latest so far, and if so stores the time. The caller should
 * then take the item's column values from that row. Pass -INFINITY for a row without a time. */
bool catalogue_take_time(struct catalogue *c, size_t place, double time);
/* Caps the time that is stored for each item's latest row at `time`. An item takes its column values only from later
 * rows, so a wrong time in the future would otherwise freeze them. With -INFINITY, the catalogue forgets all times. */
void catalogue_limit_time(struct catalogue *c, double time);
/* Sets an item's value in a column to a copy of the text, which must not lie in this catalogue. */
enum status catalogue_set_cell(struct catalogue *c, size_t place, size_t column, struct text cell,
                               struct error *err) MUST_USE;

struct catalogue_merging {
    bool adds_items; /* add the items that the target catalogue lacks, instead of skipping them */
    bool keeps_steps;
    uint64_t step; /* stored as the step of each merged item's last row, unless keeps_steps */
};
/* Merges a catalogue of later rows into `to`: adds its items' counts and its latest positive rows, and takes the
 * items' column values unless `to` has later ones. Columns are matched by name. The catalogues of unlearnt rows in
 * `from` are ignored. */
enum status catalogue_merge(struct catalogue *to, const struct catalogue *from, struct catalogue_merging how,
                            struct error *err) MUST_USE;

/* Copies a catalogue, and adds what the rows that were not trained on tell of its items: later column values, and
 * counts. It merges the catalogues of those rows (enum rest_kind) up to and including `last`, but adds no new items
 * from them. */
enum status catalogue_with_rests(const struct catalogue *c, enum rest_kind last, struct catalogue **out,
                                 struct error *err) MUST_USE;

/* Removes the items for which `leaves` is true, but not from the catalogues of unlearnt rows. The others keep their
 * order. */
typedef bool catalogue_leaves(void *arg, const struct catalogue *c, size_t place);
enum status catalogue_remove(struct catalogue *c, catalogue_leaves *leaves, void *arg, struct error *err) MUST_USE;

/* A catalogue records which users its latest positive rows belong to, so that popularity can discount a user's
 * repeats (latest_users.h). catalogue_forget_users() removes the users for whom `leaves` is true from that record,
 * also in the catalogues of unlearnt rows. Their rows could then no longer be discounted, so they are subtracted
 * from the items' counts. `user` is hash_id() of an id. */
typedef bool catalogue_user_leaves(void *arg, uint64_t user);
enum status catalogue_forget_users(struct catalogue *c, catalogue_user_leaves *leaves, void *arg,
                                   struct error *err) MUST_USE;

/* Removes the items that a side table no longer lists. An item may only be sold out for a while, so the counts and
 * latest rows of the last CATALOGUE_UNLISTED removed items are remembered. catalogue_merge() copies that memory too,
 * and catalogue_remove() also removes items from it. */
enum { CATALOGUE_UNLISTED = 1 << 18 };
enum status catalogue_unlist(struct catalogue *c, catalogue_leaves *leaves, void *arg, struct error *err) MUST_USE;
/* Restores the remembered counts and latest rows of items that catalogue_unlist() has removed, if they are in the
 * catalogue again. With `all`, it first puts every such item back into the catalogue. */
enum status catalogue_relist(struct catalogue *c, bool all, struct error *err) MUST_USE;

/* ---- as bytes ---- */

/* Appends the catalogue's bytes. Equal catalogues give equal bytes, which have nothing of removed items or replaced
 * values. */
void catalogue_pack(const struct catalogue *c, struct buffer *out);
/* Makes a catalogue from packed bytes, which are aligned to 8 and are copied. ST_DATA if they are damaged. */
enum status catalogue_unpack(struct text bytes, struct catalogue **out, struct error *err) MUST_USE;

#endif
