#include "data/upgrade/retrieval.h"

#include "common/config/seen.h"
#include "data/counters/arithmetic/key.h"
#include "data/prepared/rows/packed.h"

static uint64_t format_of(struct text bytes)
{
    return unpack_u64(&(struct unpacker){bytes.s, bytes.n, false});
}

/* ---- the catalogue ---- */

bool upgrade_catalogue_lacks_latest_rows(struct text bytes)
{
    return format_of(bytes) == 1;
}

/* Converts one catalogue to format 3. Format 1 ends after the cells, and format 2 lacks the latest rows' users. */
static void convert_catalogue(struct unpacker *u, uint64_t format, struct buffer *out)
{
    u->bad |= unpack_u64(u) != format;
    const char *start = u->at;
    const uint64_t n_columns = unpack_u64(u);
    for (uint64_t k = 0; k < n_columns && !u->bad; k++) unpack_text(u);
    const uint64_t n_items = unpack_u64(u);
    unpack(u, n_items, 2 * sizeof(uint64_t));
    unpack(u, n_items * n_columns, sizeof(uint32_t));
    unpack_text(u);
    if (format == 2) {
        unpack(u, n_items, sizeof(double));
        for (uint64_t n_spellings = unpack_u64(u); n_spellings && !u->bad; n_spellings--) {
            unpack_u64(u);
            unpack_text(u);
        }
        unpack_text(u);
    }
    if (u->bad) return;
    pack_u64(out, 3);
    pack(out, start, (size_t)(u->at - start));
    if (format == 1) {
        const struct {
            uint64_t n_spellings, latest_bytes, user_bytes, n_erased;
            double eval_time;
            uint64_t n_rests;
        } end = {.eval_time = INFINITY};
        for (size_t i = 0; i < n_items; i++) pack(out, &(double){-INFINITY}, sizeof(double));
        pack(out, &end, sizeof end);
        return;
    }
    pack_text(out, NULL, 0);
    start = u->at;
    unpack(u, unpack_u64(u), sizeof(uint64_t)); /* the erased items */
    unpack(u, 2, sizeof(uint64_t));             /* the time of data.eval, and the number of rests */
    pack(out, start, (size_t)(u->at - start));
}

enum status upgrade_catalogue(struct text *bytes, struct buffer *room, struct error *err)
{
    struct unpacker u = {bytes->s, bytes->n, false};
    const uint64_t format = format_of(*bytes);
    if (format != 1 && format != 2) return ST_OK;
    while (u.left && !u.bad) convert_catalogue(&u, format, room);
    if (!u.bad) *bytes = (struct text){room->text, room->n};
    return packed_status(room, "the catalogue", err);
}

/* ---- histories ---- */

bool upgrade_histories_lack_seen_items(struct text bytes)
{
    return format_of(bytes) == 1;
}

/* Converts one counter's histories to format 2, in which each group ends with its number of moments. The groups get
 * new keys, because keys include the counter's name, and the histories may come from another counter. */
static bool convert_histories(const struct counter_cfg *cfg, struct text stored, struct buffer *out)
{
    struct unpacker u = {stored.s, stored.n, false};
    for (uint64_t n_ids = unpack_u64(&u); n_ids && !u.bad; n_ids--) unpack_text(&u);
    pack(out, stored.s, stored.n - u.left);
    while (u.left && !u.bad) {
        uint64_t key = counter_key_begin(cfg->name);
        u.bad |= !unpack_u64(&u);
        const char *start = u.at;
        unpack_u64(&u); /* the turn */
        const uint64_t n_codes = unpack_u64(&u);
        for (size_t k = 0; k < cfg->of.n; k++) key = counter_key_add_part(key, unpack_u64(&u));
        unpack(&u, n_codes, sizeof(uint32_t));
        pack_u64(out, key);
        pack(out, start, (size_t)(u.at - start));
        pack_u64(out, 0);
    }
    return !u.bad;
}

enum status upgrade_histories(const struct histories *h, const struct counter_histories *c, struct text *bytes,
                              struct buffer *room, struct error *err)
{
    struct unpacker u = {bytes->s, bytes->n, false};
    if (unpack_u64(&u) != 1) return ST_OK;
    const struct counter_cfg *source = counter_is_seen_items(c->cfg) && h->longest_list ? h->longest_list : c->cfg;
    pack_u64(room, 2);
    while (u.left && !u.bad) {
        const uint64_t definition = unpack_u64(&u);
        const struct text stored = unpack_text(&u);
        const bool continues = c->earlier_definition && c->earlier_definition == definition;
        if (u.bad || (!continues && counter_definition(source) != definition)) continue;
        struct buffer converted = {0};
        u.bad = !convert_histories(c->cfg, stored, &converted);
        pack_u64(room, counter_definition(c->cfg));
        pack_text(room, converted.text, converted.n);
        room->failed |= converted.failed;
        buffer_close(&converted);
    }
    if (!u.bad) *bytes = (struct text){room->text, room->n};
    return packed_status(room, "the histories of a list counter", err);
}
