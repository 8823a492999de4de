/* Stored states of counters, snapshots and sets of rows: bytes that pass the check can be used, and
 * lead to states that pass it too. The bytes are tried for every kind of counter. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/prior.h"
#include "data/counters/arithmetic/rows.h"
#include "data/counters/snapshots.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/counter_kinds.h"

enum { KEY = 7, NOW = 1700000000 };

static void read_value(const struct counter_value *v)
{
    struct text items = v->items;
    for (size_t i = 0; i < v->n_items; i++) FUZZ_CHECK(counter_items_next(&items).n > 0);
    FUZZ_CHECK(items.n == 0);
}

static void use_state(const struct counter_cfg *cfg, struct text state)
{
    const struct counter_event event = {NOW, NOW, 1, {"id", cfg->last ? 2 : 0}};
    const struct counter_addition add = {&event, 1, NULL, INFINITY};
    struct counter_walk walk = {0};
    struct counter_value value;
    struct buffer next = {0};
    FUZZ_CHECK(!isnan(counter_state_expiry(cfg, state)));
    FUZZ_CHECK(counter_state_cut(&walk, cfg, state, (struct counter_cut){NOW, NOW}, &next,
                                 NULL) == ST_OK);
    buffer_clear(&next);
    counter_walk_begin(&walk, cfg, state, &event, 1);
    FUZZ_CHECK(counter_walk_value(&walk, NOW + 1, 0, &value, NULL) == ST_OK);
    read_value(&value);
    FUZZ_CHECK(counter_state_add(&walk, cfg, state, &add, &next, NULL) == ST_OK);
    /* Sums may overflow, but a list has nothing that could. */
    if (cfg->last)
        FUZZ_CHECK(isinf(walk.sum) ||
                   counter_state_is_valid(cfg, KEY, (struct text){next.text, next.n}));
    buffer_close(&next);
    counter_walk_close(&walk);
}

static void use_prior(struct text state)
{
    struct counter_first_events first = {0};
    struct buffer next = {0};
    counter_first_events_merge(&first, state);
    counter_first_events_add(&first, NOW, 1);
    FUZZ_CHECK(counter_first_events_save(&first, &next, NULL) == ST_OK);
    counter_first_events_close(&first);
    buffer_close(&next);
}

static enum status take_values(UNUSED void *arg, UNUSED const struct counter_record *row,
                               const struct counter_value *values,
                               UNUSED struct error *err)
{
    read_value(values);
    return ST_OK;
}

static void use_bytes(const struct counter_cfg *cfg, struct text bytes)
{
    const struct text no_prior = {0};
    const struct counter_rows_spec spec = {
        .family = {&cfg, 1}, .priors = &no_prior, .take_values = take_values};
    if (counter_state_is_valid(cfg, KEY, bytes)) use_state(cfg, bytes);
    if (counter_learns_prior(cfg) &&
        counter_state_is_valid(cfg, counter_prior_key(cfg), bytes)) {
        FUZZ_CHECK(!isinf(counter_prior(cfg, bytes, NOW)));
        use_prior(bytes);
    }
    if (counter_rows_are_valid(spec.family, bytes))
        FUZZ_CHECK(counter_rows_run(&spec, bytes, NULL) == ST_OK);
}

static void use_marks(const struct counter_cfg *cfg, const struct counter_snapshot *s)
{
    struct buffer own = {0};
    struct counter_marks marks;
    FUZZ_CHECK(counter_marks_unite(&own, s->marks.columns, s, &marks, NULL) == ST_OK);
    for (size_t i = 0; i < s->n; i++) {
        struct counter_kept kept = counter_kept_begin(cfg, s, s->keys[i], marks.columns);
        struct counter_mark mark;
        for (struct counter_event e; counter_kept_next(&kept, &e, &mark);)
            FUZZ_CHECK(mark.event == counter_event_fingerprint(s->keys[i], &e));
    }
    buffer_close(&own);
}

static void use_snapshots(struct counter_cfg cfg, struct text bytes)
{
    const struct data_cfg data = {.counters = &cfg, .n_counters = 1};
    const uint64_t part = KEY;
    const struct erased_parts erased = {"user", &part, 1};
    struct buffer kept = {0};
    if (!counter_past_is_valid(&data, bytes)) return;
    const struct counter_snapshots found = counter_past_find(bytes, &cfg);
    for (const struct counter_snapshot *s = found.v; s < found.v + found.n; s++)
        for (size_t i = 0; i < s->n; i++)
            use_bytes(&cfg, counter_snapshot_find(s, s->keys[i]));
    for (size_t k = 0; k < found.n; k++) use_marks(&cfg, &found.v[k]);
    FUZZ_CHECK(counter_past_erase(&data, bytes, erased, &kept, NULL) == ST_OK);
    FUZZ_CHECK(counter_past_is_valid(&data, (struct text){kept.text, kept.n}));
    buffer_close(&kept);
}

/* The bytes also get a counter's definition, which a fuzzer could not guess. */
static void use_as_snapshots(struct counter_cfg cfg, const uint8_t *data, size_t n)
{
    char *bytes = fuzz_text(data, n);
    uint64_t definition = counter_definition(&cfg);
    if (n >= sizeof definition) memcpy(bytes, &definition, sizeof definition);
    use_snapshots(cfg, (struct text){bytes, n});
    free(bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    char *aligned = fuzz_text(data, n);
    for (size_t kind = 0; kind < N_COUNTER_KINDS; kind++) {
        const struct counter_cfg cfg = counter_of_kind(kind);
        use_bytes(&cfg, (struct text){aligned, n});
        use_as_snapshots(cfg, data, n);
    }
    free(aligned);
    return 0;
}
