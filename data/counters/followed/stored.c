/* Saves and loads the committed counts. The head is a struct stored_head and a struct
 * stored_counter for each counter. The groups are a copy of their log (group_log.h). */
#include <string.h>

#include "data/counters/arithmetic/key.h"
#include "data/counters/followed/parts.h"
#include "data/upgrade/counters.h"

#define HEAD_MARK "counts3"

struct stored_head {
    char mark[8];
    uint64_t n_counters;
    uint64_t oldest, sweep; /* in the log of group states: the oldest live one, the next to test for expiry */
};

struct stored_counter {
    uint64_t definition;
    struct counter_times times;
};

enum status followed_counts_save(struct followed_counts *c, struct buffer *head, struct text *groups, struct error *err)
{
    struct group_log *l = &c->committed.groups;
    const struct stored_head stored = {HEAD_MARK, c->data->n_counters, l->places[PLACE_OLDEST], l->places[PLACE_SWEEP]};
    buffer_add(head, &stored, sizeof stored);
    for (size_t i = 0; i < c->data->n_counters; i++) {
        const struct stored_counter counter = {c->definitions[i], c->committed.times[i]};
        buffer_add(head, &counter, sizeof counter);
    }
    group_log_mirror(l, &c->saved);
    *groups = (struct text){c->saved.text, c->saved.n};
    return head->failed || c->saved.failed ? mem_error(err, "counters", l->size) : ST_OK;
}

/* ---- loading ---- */

void followed_counts_continue(struct followed_counts *c, size_t counter, const struct counter_cfg *earlier)
{
    c->loaded_definitions[counter] = earlier ? counter_definition(earlier) : 0;
}

/* Matches the n counters that a checkpoint stores with the configured ones, and loads the clocks of those that
 * match. Each stored group state carries a number that says which counter it belongs to, and which of the group's
 * n_roles states it is (group_record.owner). `owners` gets the new number for each stored one, or GROUP_DROPPED if
 * the counter is no longer configured. */
static void match_counters(struct followed_counts *c, const char *stored, size_t n, size_t n_roles, uint16_t *owners)
{
    for (size_t k = 0; k < n; k++) {
        struct stored_counter counter;
        size_t i = 0;
        memcpy(&counter, stored + k * sizeof counter, sizeof counter);
        while (i < c->data->n_counters && c->loaded_definitions[i] != counter.definition) i++;
        bool is_kept = i < c->data->n_counters;
        if (is_kept) c->committed.times[i] = counter.times;
        for (enum state_role role = 0; role < n_roles; role++)
            owners[k * n_roles + role] = is_kept ? (uint16_t)followed_owner(i, role) : GROUP_DROPPED;
    }
}

static enum status check_states(const struct followed_counts *c, struct error *err)
{
    uint64_t at = 0;
    for (const struct group_record *r; (r = group_log_next(&c->committed.groups, &at));) {
        uint64_t key = followed_group_of(r);
        if (!counter_state_is_valid(&c->data->counters[followed_counter_of(r)], key, group_record_bytes(r)))
            return followed_damaged(err);
    }
    return ST_OK;
}

bool followed_has_mark(struct text head, const char *mark)
{
    return head.n >= sizeof(struct stored_head) && !memcmp(head.s, mark, sizeof HEAD_MARK);
}

enum status followed_load_log(struct followed_counts *c, struct text head, struct text groups, size_t n_roles,
                              struct error *err)
{
    struct stored_head stored;
    memcpy(&stored, head.s, sizeof stored);
    size_t n = (head.n - sizeof stored) / sizeof(struct stored_counter);
    if (stored.n_counters != n) return followed_damaged(err);
    uint16_t *owners = mem_array(n * n_roles + 1, sizeof *owners);
    if (!owners) return mem_error(err, "counters", n);
    match_counters(c, head.s + sizeof stored, n, n_roles, owners);
    const uint64_t places[GROUP_PLACES] = {[PLACE_OLDEST] = stored.oldest, [PLACE_SWEEP] = stored.sweep};
    enum status st = group_log_load(&c->committed.groups, groups, owners, n * n_roles, places, err);
    mem_free(owners);
    return st;
}

enum status followed_counts_load(struct followed_counts *c, struct text head, struct text groups, struct error *err)
{
    TRY(followed_has_mark(head, HEAD_MARK) ? followed_load_log(c, head, groups, OWNERS_PER_COUNTER, err)
                                           : upgrade_load_counts(c, head, groups, err));
    return check_states(c, err);
}
