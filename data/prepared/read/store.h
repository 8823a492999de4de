/* Rows in memory, transformed and ready for batches. Batches take rows in any order, so each
 * row is one record of 32-bit words, in which a key takes two:
 *
 *   keys[S'] levels[O] dense[D] labels[K] (weights[K]) (durations[K]) (group) row number
 *   (factor of the weights) bounds[M + 1] lists[M]
 *
 * S' counts the single-valued id features, bucketized ones too, in the configuration's
 * order. List m takes the words [bounds[m], bounds[m + 1]) of its record: first its keys, then
 * their weights if it has any. No record depends on another, so threads can fill a store
 * together. */
#ifndef MTPS_DATA_PREPARED_READ_STORE_H
#define MTPS_DATA_PREPARED_READ_STORE_H

#include <pthread.h>

#include "data/feature/fit.h"
#include "data/prepared/rows/page.h"

enum { KEY_WORDS = 2 };

/* The layout of a *record*, the 32-bit words in which memory holds one transformed row, for a schema and its
 * statistics. Stores and threads share one. */
struct record {
    const struct schema *schema;
    const struct fit *fit;
    /* The word at which each kind of value begins in a stored row. A kind without words begins where the next does. */
    size_t levels, dense, labels, weights, durations, group, row, factor, bounds, lists;
    float negative_weight;      /* the weight factor of negative rows; if it is 1, no row stores a factor */
    size_t *id_word;            /* [n_ids] the word of a stored row with the feature's key or, for a list, its offset */
    uint64_t **bucket_keys;     /* [n_ids] the key of each bucket, and last that of a missing number */
    struct key_set *level_keys; /* [O] the keys of each one-hot feature's levels */
    /* [n_ids] For each id feature that is a history in a log without times, such as a user's items: the histories of
     * all users. A stored row then holds no ids for the feature, only the keys by which its user's history is looked
     * up (struct list_reference). The entry is NULL for other features. */
    const struct counter_histories **histories;
    const struct label_uses *uses; /* replaces labels in the records of a hot start's training; or NULL */
    struct arena arena;
};

/* Computes the layout of the transformed rows in memory. Close it also after a failure. */
enum status record_open(const struct schema *s, const struct fit *fit, float negative_weight, struct record *out,
                        struct error *err) MUST_USE;
void record_close(struct record *r);

static inline size_t record_item_words(const struct schema_feature *list)
{
    return KEY_WORDS + (list->weighted ? 1 : 0);
}

/* The memory blocks of destroyed stores of rows, kept for later stores because the kernel would have to clear new
 * memory. A zeroed one is empty. The stores that share it are filled and destroyed one at a time. */
struct store_spares {
    struct store_block *v;
    size_t n, capacity;
};
/* Frees the spare blocks. The struct can then be used again. */
void store_spares_close(struct store_spares *s);

struct store {
    const struct record *record;
    size_t n;        /* rows */
    uint32_t **rows; /* [n] the words of each row, laid out as `record` says */
    size_t max_rows;
    struct store_writer *writers;
    size_t n_writers;
    /* Guards the memory blocks from which rows are allocated. The blocks are kept for the next rows. */
    pthread_mutex_t lock;
    struct store_block *blocks;
    size_t n_blocks, max_blocks, block, used_words; /* `block` is the one from which rows are being allocated */
    size_t max_words;                               /* the total capacity of `blocks`, in 32-bit words */
    struct store_spares *spares;                    /* reusable memory; borrowed, or NULL; the caller may set it */
};

/* Creates an empty store of transformed rows in memory, which up to n_writers threads fill at the same time. */
enum status store_create(const struct record *r, size_t n_writers, struct store **out, struct error *err) MUST_USE;
void store_destroy(struct store *s);
/* Empties the store, and makes room for n rows. Each of them must be added before a batch is built. */
enum status store_begin(struct store *s, size_t n, struct error *err) MUST_USE;
/* Gives a thread its writer, which adds the rows from index `first` on. */
struct store_writer *store_writer_at(struct store *s, size_t thread, size_t first);
/* Transforms some rows of a page, and adds them to the writer's store. The arguments are those of take_slice. */
enum status store_add(void *writer, const struct page_slice *rows, struct error *err) MUST_USE;

/* Transforms and stores some rows before their positions in the store are known, and writes their addresses to
 * records[rows->n]. Before the first call, pass an estimate of the total number of rows to store_begin(). After the
 * last, pass the true number to store_resize(). */
enum status store_make_records(struct store_writer *w, const struct page_slice *rows, uint32_t **records,
                               struct error *err) MUST_USE;
/* Sets the true number of rows after store_make_records(). The caller then fills s->rows with the addresses. */
enum status store_resize(struct store *s, size_t n, struct error *err) MUST_USE;

#endif
