/* Finds the items that each user has seen, as indices in the catalogue, for evaluating retrieval. They are those in
 * the stored histories of retrieve.seen, and those of the user's earlier evaluated rows. The latter count because,
 * in serving, a request would bring them as events. */
#ifndef MTPS_DATA_PREPARED_ITEMS_SEEN_PLACES_H
#define MTPS_DATA_PREPARED_ITEMS_SEEN_PLACES_H

#include "data/prepared/retrieval/catalogue.h"
#include "data/prepared/retrieval/histories.h"

/* An item of an evaluated row. */
struct sighting {
    uint64_t group;
    double time; /* the row's time; NaN if it has none */
    uint32_t place;
};

/* The seen items of all users, or other groups of retrieve.seen, as indices in the catalogue. A zeroed struct has
 * none. */
struct seen_places {
    const struct counter_histories *histories;
    uint32_t *by_code;        /* the catalogue index of each id of the histories, or SET_NONE */
    struct sighting *earlier; /* [n_earlier] the evaluated rows' items, sorted by user (or group) and time */
    size_t n_earlier, max_earlier;
    struct key_set evaluated; /* the pairs of a group and an item's catalogue index that evaluated rows have */
};

/* Finds the index in the catalogue of each id of the histories, which are borrowed. Close the result also after a
 * failure. */
enum status seen_places_open(const struct counter_histories *h, const struct catalogue *c, struct seen_places *out,
                             struct error *err) MUST_USE;
void seen_places_close(struct seen_places *s);

/* Adds the user and the item of one row of the evaluated files. `is_selected` says whether the row itself is
 * evaluated. Call seen_places_sort() after the last row. */
enum status seen_places_add(struct seen_places *s, struct sighting row, bool is_selected, struct error *err) MUST_USE;
void seen_places_sort(struct seen_places *s);

/* Writes to `out` the catalogue indices of the items that a user has seen before `moment`, and returns their number.
 * `group` identifies the user, or whatever else retrieve.seen groups by. `moment` is a time, or a MOMENT_ constant
 * of histories.h. The indices come in any order and may repeat. This and seen_places_most() are thread-safe. */
size_t seen_places_of(const struct seen_places *s, uint64_t group, double moment, uint32_t *out);
/* Returns an upper bound on the result of seen_places_of(). */
size_t seen_places_most(const struct seen_places *s, uint64_t group, double moment);

#endif
