/* Sorting the examples of one task when every member of a team holds some of them.
 *
 * The examples are split into parts, by ranges of a key or by group. The parts depend on
 * the examples alone, not on the team. Each part is sent to one member, which reduces it to
 * a summary, and the leader joins the summaries in the order of the parts. Every sum
 * therefore has the same operands in the same order for any number of members. */
#ifndef MTPS_MODEL_METRICS_METRIC_PARTS_H
#define MTPS_MODEL_METRICS_METRIC_PARTS_H

#include <stdint.h>
#include <string.h>

#include "common/base/order.h"
#include "common/base/team.h"
#include "common/base/threads.h"

enum {
    METRIC_PART_ROWS = 8192, /* so many rows can be sorted within a core's cache */
    METRIC_MOST_PARTS = 1024
};

/* The 32-bit words by which examples are sorted. */
enum metric_word {
    WORD_SCORE, /* the example's score, as metric_word_of() encodes it */
    WORD_LABEL, /* the example's label, as metric_word_of() encodes it */
    WORD_GROUP,
    WORD_GROUP_HIGH,
    WORD_RANK, /* the example's rank by score, for counting wrongly ordered pairs */
    METRIC_WORDS,
    WORD_SCORE_LOW = WORD_RANK /* shares that word: the low 32 bits of a double score, before ranks exist */
};

struct metric_row {
    uint32_t word[METRIC_WORDS];
    float weight;
};

/* Maps floats to integers with the same order; -0 equals 0. */
static inline uint32_t metric_word_of(float value)
{
    uint32_t bits;
    value += 0.0F;
    memcpy(&bits, &value, sizeof bits);
    return bits >> 31 ? ~bits : bits | UINT32_C(0x80000000);
}

static inline float metric_value_of(uint32_t word)
{
    uint32_t bits = word >> 31 ? word & UINT32_C(0x7fffffff) : ~word;
    float value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

/* Stores a double as the row's score (a *wide* score), in two words that keep its order. Only the metrics of groups
 * take such scores (metric_rank.h). */
static inline void metric_set_wide_score(struct metric_row *row, double score)
{
    const uint64_t bits = order_key_of_double(score);
    row->word[WORD_SCORE] = (uint32_t)(bits >> 32);
    row->word[WORD_SCORE_LOW] = (uint32_t)bits;
}

/* Returns an example's 64-bit sort key, which orders by the word `major` and then by `minor`. To sort by one word
 * alone, pass it twice. */
static inline uint64_t metric_key(const struct metric_row *row, enum metric_word major, enum metric_word minor)
{
    return (uint64_t)row->word[major] << 32 | row->word[minor];
}

/* One worker's share of a task's examples. The shares follow each other in the order of the team's workers. */
struct metric_share {
    const struct team *team;
    struct metric_row *rows; /* [n] */
    size_t n;
    uint64_t first, total;   /* the number of examples at earlier workers, and at all workers */
    uint16_t *part;          /* [n] each example's bucket of the sort, set by metric_split_by_key() or _by_group() */
    uint32_t *order;         /* [n] scratch: the examples' indices, ordered by their bucket */
    struct threads *threads; /* NULL: the caller works alone */
};

/* The memory for sorting one example: the example itself, and its entries in metric_share.part and .order. */
enum { METRIC_SORTED_ROW_BYTES = sizeof(struct metric_row) + sizeof(uint16_t) + sizeof(uint32_t) };

size_t metric_n_threads(const struct metric_share *s);
/* Calls `work` on each of the threads of s, and waits for all. */
void metric_run(const struct metric_share *s, void (*work)(void *arg, size_t thread), void *arg);

size_t metric_n_parts(const struct metric_share *s);
/* Splits the examples into parts (the buckets of a sample sort) by ranges of metric_key(). Equal keys are ordered by
 * position and may span parts, so ties do not unbalance them. Collective. */
enum status metric_split_by_key(struct metric_share *s, enum metric_word major, enum metric_word minor,
                                struct error *err) MUST_USE;
/* Splits the examples into parts that can be sorted separately, with each group (a user or request) in one part.
 * Examples of the group *skipped (or NULL) are in no part. */
void metric_split_by_group(struct metric_share *s, const uint64_t *skipped);

struct metric_part {
    struct metric_row *rows; /* [n] the examples of one bucket of the sort, at first in their original order */
    void *spare;             /* as many bytes as `rows`; metric_sort() overwrites them */
    size_t n;                /* the part's examples; at least 1 */
    uint64_t first;          /* the number of examples in the parts that sort before this one */
};
/* A stable sort by one word. */
void metric_sort(struct metric_part *p, enum metric_word by);

struct metric_reducer {
    size_t summary_bytes; /* the size of what `summarize` writes; a multiple of 8 */
    /* Summarises one part of the examples, at the worker that received it, on any of its threads. The summary is
     * zeroed beforehand. */
    void (*summarize)(const void *arg, struct metric_part *p, void *summary);
    /* Adds the summary of one part of the examples to the total. It runs at the leader, in the order of the parts. */
    void (*join)(void *arg, const void *summary);
    void *arg;
};
/* Sends each non-empty part of the examples to a worker to be summarised, and joins the summaries at the leader. A
 * worker holds only a few parts at a time. Collective. */
enum status metric_reduce(const struct metric_share *s, const struct metric_reducer *reducer,
                          struct error *err) MUST_USE;

#endif
