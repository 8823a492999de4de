/* Forgets, visits and erases the committed group states of a followed job's counters. Which groups are forgotten
 * depends only on their order in the log of changes (group_log.h), so a job that resumes or replays forgets the same
 * ones. */
#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/notice.h"
#include "common/base/order.h"
#include "common/config/column_name.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/prior.h"
#include "data/counters/followed/parts.h"

/* How many groups are checked for expiry for each committed row. A row adds at most one group, so checking two gets
 * through all groups faster than new ones come. */
enum { SWEPT_PER_ROW = 2 };
enum { NOTICES_APART_S = 3600 };

static const struct counter_cfg *cfg_of(const struct followed_counts *c, const struct group_record *r)
{
    return &c->data->counters[followed_counter_of(r)];
}

static enum status remove_group(struct followed_counts *c, const struct group_record *r, struct error *err)
{
    return group_log_put(&c->committed.groups, r->key, r->owner, (struct text){0}, err);
}

static const struct group_record *next_group(const struct group_log *l, uint64_t *at)
{
    const struct group_record *r = group_log_next(l, at);
    while (r && !r->size) r = group_log_next(l, at);
    return r;
}

/* Makes a copy of the counter state in `r` the current state of the counter's group, such as a user, that has this
 * key. That group then counts as the most recently seen. */
static enum status put_copy(struct followed_counts *c, const struct group_record *r, uint64_t key, struct error *err)
{
    char *copy = mem_array(r->size, 1);
    if (!copy) return mem_error(err, "counters", r->size);
    memcpy(copy, r + 1, r->size);
    enum status st = group_log_put(&c->committed.groups, key, followed_owner(followed_counter_of(r), ROLE_OWN),
                                   (struct text){copy, r->size}, err);
    mem_free(copy);
    return st;
}

/* ---- forgetting ---- */

/* Whether a group's state has expired and can be forgotten. It is kept for one more `gap` or `window` after it stops
 * mattering, so that rows which arrive late by less than that still find it. */
static bool has_expired(const struct followed_counts *c, const struct group_record *r)
{
    const struct counter_cfg *cfg = cfg_of(c, r);
    const struct counter_times *times = &c->committed.times[followed_counter_of(r)];
    if (followed_role_of(r) >= ROLE_FIRST_ERA) return followed_is_beyond_past(c, times);
    double expiry = counter_state_expiry(cfg, group_record_bytes(r));
    return expiry + fmax(cfg->gap, cfg->window) < times->present;
}

/* When the log's times jump backwards, a counter state that is now too new is put aside (wrong_times.c). This
 * restores the state in `r` once the log has reached its time again. Training would do that at the next row of the
 * state's group, such as a user. It is done here without waiting for such a row, so that published versions have the
 * state that training would use. */
static enum status unpark_if_due(struct followed_counts *c, const struct group_record *r, struct error *err)
{
    const struct group_record parked = *r;
    double present = c->committed.times[followed_counter_of(r)].present;
    bool is_due = counter_state_folded(group_record_bytes(r)) <= present;
    if (!is_due) return ST_OK;
    TRY(put_copy(c, r, followed_group_of(&parked), err));
    return remove_group(c, &parked, err);
}

static enum status sweep(struct followed_counts *c, uint64_t n_groups, struct error *err)
{
    struct group_log *l = &c->committed.groups;
    for (; n_groups > 0; n_groups--) {
        const struct group_record *r = next_group(l, &l->places[PLACE_SWEEP]);
        if (!r) {
            l->places[PLACE_SWEEP] = 0;
            break;
        }
        if (followed_role_of(r) == ROLE_PARKED)
            TRY(unpark_if_due(c, r, err));
        else if (has_expired(c, r))
            TRY(remove_group(c, r, err));
    }
    return ST_OK;
}

static bool is_prior(const struct followed_counts *c, const struct group_record *r)
{
    const struct counter_cfg *cfg = cfg_of(c, r);
    return counter_learns_prior(cfg) && r->key == counter_prior_key(cfg);
}

static void report_full(struct followed_counts *c)
{
    if (clock_seconds() < c->said_full + NOTICES_APART_S) return;
    c->said_full = clock_seconds();
    notice(NOTICE_COUNTERS_FULL, "the counters have more groups than fit into data.join_memory, so those seen least "
                                 "recently start again from zero; set a `gap` or `window`, or raise the limit");
}

static enum status forget_oldest(struct followed_counts *c, struct error *err)
{
    struct group_log *l = &c->committed.groups;
    if (group_log_memory(l) <= c->data->join_memory) return ST_OK;
    report_full(c);
    for (uint64_t n = l->n_groups; n > 0 && group_log_memory(l) > c->data->join_memory; n--) {
        const struct group_record *r = next_group(l, &l->places[PLACE_OLDEST]);
        if (!r) return followed_damaged(err);
        TRY(is_prior(c, r) ? put_copy(c, r, r->key, err) : remove_group(c, r, err));
    }
    return ST_OK;
}

enum status followed_forget(struct followed_counts *c, uint64_t n_rows, struct error *err)
{
    TRY(sweep(c, SWEPT_PER_ROW * n_rows, err));
    TRY(forget_oldest(c, err));
    return group_log_tidy(&c->committed.groups, err);
}

/* ---- visiting ---- */

uint64_t followed_counts_groups(const struct followed_counts *c)
{
    return c->committed.groups.n_groups;
}

double followed_counts_until(const struct followed_counts *c, size_t counter)
{
    assert(counter < c->data->n_counters);
    return c->committed.times[counter].until;
}

enum status followed_counts_visit(const struct followed_counts *c, size_t counter, bool only_changed,
                                  followed_counts_visitor *visit, void *arg, struct error *err)
{
    const struct group_log *l = &c->committed.groups;
    assert(!only_changed || l->keeps_removals);
    uint64_t at = only_changed ? l->places[PLACE_CHANGES] : 0;
    for (const struct group_record *r; (r = group_log_next(l, &at));)
        if (r->owner == followed_owner(counter, ROLE_OWN) && (r->size || only_changed))
            TRY(visit(arg, r->key, group_record_bytes(r), err));
    return ST_OK;
}

void followed_counts_restart_changes(struct followed_counts *c)
{
    struct group_log *l = &c->committed.groups;
    l->keeps_removals = true;
    l->places[PLACE_CHANGES] = l->size;
}

bool followed_counts_know_changes(const struct followed_counts *c)
{
    return c->committed.groups.keeps_removals;
}

/* ---- erasing ---- */

struct erasure {
    const char *column;
    const uint64_t *sorted_parts;
    size_t n;
    /* The keys of the groups to erase, for the counters that are grouped by `column` alone. */
    struct key_set keys;
};

static enum status list_keys(const struct data_cfg *data, struct erasure *e, struct error *err)
{
    for (size_t i = 0; i < data->n_counters; i++) {
        const struct counter_cfg *cfg = &data->counters[i];
        if (cfg->of.n != 1 || !spells_column(cfg->of.v[0], e->column)) continue;
        uint64_t seed = counter_key_begin(cfg->name);
        for (size_t k = 0; k < e->n; k++)
            if (key_set_add(&e->keys, counter_key_add_part(seed, e->sorted_parts[k])) == SET_NONE)
                return mem_error(err, "the groups to erase", e->n);
    }
    return ST_OK;
}

static bool is_erased(const struct followed_counts *c, const struct erasure *e, const struct group_record *r)
{
    const struct counter_cfg *cfg = cfg_of(c, r);
    uint64_t key = followed_group_of(r);
    if (cfg->of.n == 1) return key_set_find(&e->keys, key) != SET_NONE;
    const uint64_t *parts = counter_state_parts(cfg, group_record_bytes(r));
    for (size_t k = 0; parts && k < cfg->of.n; k++)
        if (spells_column(cfg->of.v[k], e->column) &&
            bsearch(&parts[k], e->sorted_parts, e->n, sizeof *parts, order_u64))
            return true;
    return false;
}

static enum status erase_in_group(struct followed_counts *c, const struct erasure *e, const struct group_record *r,
                                  struct error *err)
{
    const struct erased_parts erased = {e->column, e->sorted_parts, e->n};
    struct buffer rest = {0};
    if (!counter_state_erase(cfg_of(c, r), group_record_bytes(r), erased, &rest)) return ST_OK;
    enum status st = rest.failed
                         ? mem_error(err, "counters", r->size)
                         : group_log_put(&c->committed.groups, r->key, r->owner, (struct text){rest.text, rest.n}, err);
    buffer_close(&rest);
    return st;
}

enum status followed_counts_erase(struct followed_counts *c, const char *column, const uint64_t *sorted_parts, size_t n,
                                  uint64_t *n_groups, struct error *err)
{
    struct group_log *l = &c->committed.groups;
    struct erasure e = {column, sorted_parts, n, {0}};
    assert(!l->keeps_removals);
    *n_groups = 0;
    if (!n) return ST_OK;
    enum status st = list_keys(c->data, &e, err);
    uint64_t at = 0;
    for (const struct group_record *r; st == ST_OK && (r = next_group(l, &at));) {
        if (!is_erased(c, &e, r)) {
            st = erase_in_group(c, &e, r, err);
            continue;
        }
        *n_groups += followed_role_of(r) == ROLE_OWN;
        st = remove_group(c, r, err);
    }
    key_set_close(&e.keys);
    TRY(st);
    return group_log_compact(l, err);
}
