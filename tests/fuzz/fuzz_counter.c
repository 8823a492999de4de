/* Stored states of counters, snapshots and sets of rows: bytes that pass the check can be used, and
 * lead to states that pass it too. The bytes are tried for every kind of counter. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/prior.h"
#include "data/counters/arithmetic/rows.h"
#include "data/counters/arithmetic/group_code.h"
#include "data/counters/stored/group_table.h"
#include "data/counters/stored/rewrite.h"
#include "data/upgrade/fit_states.h"
#include "serve/infer/packed_states.h"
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
    FUZZ_CHECK(counter_state_cut(&walk, cfg, state, (struct counter_cut){NOW, NOW}, &next, NULL) == ST_OK);
    buffer_clear(&next);
    counter_walk_begin(&walk, cfg, state, &event, 1);
    FUZZ_CHECK(counter_walk_value(&walk, NOW + 1, 0, &value, NULL) == ST_OK);
    read_value(&value);
    FUZZ_CHECK(counter_state_add(&walk, cfg, state, &add, &next, NULL) == ST_OK);
    /* Sums may overflow, but a list has nothing that could. */
    if (cfg->last) FUZZ_CHECK(isinf(walk.sum) || counter_state_is_valid(cfg, KEY, (struct text){next.text, next.n}));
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
                               const struct counter_value *values, UNUSED struct error *err)
{
    read_value(values);
    return ST_OK;
}

static void use_bytes(const struct counter_cfg *cfg, struct text bytes)
{
    const struct text no_prior = {0};
    const struct counter_rows_spec spec = {.family = {&cfg, 1}, .priors = &no_prior, .take_values = take_values};
    if (counter_state_is_valid(cfg, KEY, bytes)) use_state(cfg, bytes);
    if (counter_learns_prior(cfg) && counter_state_is_valid(cfg, counter_prior_key(cfg), bytes)) {
        FUZZ_CHECK(!isinf(counter_prior(cfg, bytes, NOW)));
        use_prior(bytes);
    }
    if (counter_rows_are_valid(spec.family, bytes)) FUZZ_CHECK(counter_rows_run(&spec, bytes, NULL) == ST_OK);
}

/* One temporary file, which each use writes from its start. */
static struct state_writer *empty_writer(void)
{
    static struct state_writer writer;
    if (!writer.folder)
        FUZZ_CHECK(state_writer_open(state_files_temporary_folder(&(struct data_cfg){0}), false, &writer, NULL) ==
                   ST_OK);
    writer.sum = (struct file_sum){0};
    return &writer;
}

/* Returns whether the blocks, which the writer has, could be read. */
static bool use_past(const struct data_cfg *data, struct text past, struct state_writer *writer)
{
    const struct counter_cfg *cfg = data->counters;
    const uint64_t part = KEY;
    struct state_file file = {.bytes = writer->sum.bytes, .fd = writer->file.fd};
    const struct state_files files = {&file, 1, 1};
    const struct counter_snapshots found = counter_past_find(past, cfg);
    const struct past_erasure erasure = {data, past, &files, {"user", &part, 1}};
    struct buffer kept = {0};
    struct group_table t = {0};
    enum status st = ST_OK;
    for (const struct counter_snapshot *s = found.v; st == ST_OK && s < found.v + found.n; s++) {
        use_prior(s->prior);
        group_table_begin(&t, (struct counter_family){&cfg, 1}, s->is_by_key);
        st = group_table_load(&t, &(struct group_loading){&files, s, ALL_POSITIONS, true, NULL}, NULL);
        for (size_t i = 0; i < t.hashes.n; i++) use_state(cfg, group_table_get(&t, i, 0).state);
    }
    if (st == ST_OK && t.hashes.n) st = counter_past_erase(&erasure, writer, &kept, NULL);
    FUZZ_CHECK(counter_past_is_valid((struct text){kept.text, kept.n}));
    group_table_close(&t);
    buffer_close(&kept);
    return st == ST_OK;
}

static void use_snapshots(struct counter_cfg cfg, struct text bytes)
{
    const struct data_cfg data = {.counters = &cfg, .n_counters = 1};
    const struct text arrays[] = {bytes, {0}};
    struct state_writer *writer = empty_writer();
    struct buffer past = {0};
    if (counter_past_is_valid(bytes)) use_past(&data, bytes, writer);
    if (upgrade_counter_past(&data, arrays, 0, writer, &past, NULL) == ST_OK)
        FUZZ_CHECK(use_past(&data, (struct text){past.text, past.n}, writer));
    buffer_close(&past);
}

/* The block gets its checksum. */
static bool use_as_block(struct counter_cfg cfg, struct text bytes)
{
    const struct data_cfg data = {.counters = &cfg, .n_counters = 1};
    struct state_writer *writer = empty_writer();
    struct snapshot_block block = {.last = UINT32_MAX};
    const struct counter_snapshot s = {.blocks = &block, .n_blocks = 1};
    struct buffer past = {0};
    FUZZ_CHECK(state_writer_add(writer, bytes, &block, NULL) == ST_OK);
    counter_past_hand_on(&s, &cfg, &past);
    bool is_read = use_past(&data, (struct text){past.text, past.n}, writer);
    buffer_close(&past);
    return is_read;
}

/* The bytes are the groups of a bundle, whose first is looked up. */
static bool use_as_packed(const struct counter_cfg *cfg, struct text bytes)
{
    const uint64_t directory[] = {0, bytes.n};
    const struct packed_family family = {
        .family = {&cfg, 1}, .groups = bytes, .directory = directory, .path = "bundle"};
    const struct counter_states states = {.cfg = cfg, .packed = &family};
    struct state_finder finder = {0};
    uint64_t keys[] = {1, UINT64_MAX};
    struct text found[2];
    counter_states_sample(&states, keys, 1);
    const bool is_read = state_finder_find(&finder, &states, keys, 2, found, NULL) == ST_OK;
    if (is_read) use_state(cfg, found[0]);
    state_finder_close(&finder);
    return is_read;
}

/* Any words come back from their code, and are then accepted just if they are a state. */
static void use_as_words(struct counter_cfg cfg, struct text bytes)
{
    const uint64_t name[] = {KEY, KEY + 1};
    const struct marked_state state = {.state = {bytes.s, bytes.n / 8 * 8}};
    struct buffer block = {0}, room = {0};
    struct group_decoder decoder;
    struct marked_state back;
    struct coded_group group;
    group_code_add(name, cfg.of.n, &state, 1, &block);
    const struct text coded = {block.text, block.n};
    struct text rest = coded;
    FUZZ_CHECK(group_code_next(&rest, cfg.of.n, &group) && !rest.n);
    FUZZ_CHECK(group.hash == group_hash(0, name, cfg.of.n));
    group_decoder_begin(&decoder);
    group_decoder_enter(&decoder, &group, cfg.of.n);
    FUZZ_CHECK(group_decoder_state(&decoder, (void *)buffer_extend(&room, 8 * coded.n), &back));
    FUZZ_CHECK(back.state.n == state.state.n && !memcmp(back.state.s, bytes.s, back.state.n));
    FUZZ_CHECK(use_as_block(cfg, coded) == counter_state_is_valid(&cfg, KEY, state.state));
    FUZZ_CHECK(use_as_packed(&cfg, coded) == counter_state_is_valid(&cfg, KEY, state.state));
    buffer_close(&block);
    buffer_close(&room);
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
        use_as_block(cfg, (struct text){aligned, n});
        use_as_packed(&cfg, (struct text){aligned, n});
        use_as_words(cfg, (struct text){aligned, n});
    }
    free(aligned);
    return 0;
}
