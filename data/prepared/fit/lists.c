/* Counts, caches and restores the statistics of lists. The cache only saves time: a file
 * of it that cannot be read or has a wrong checksum is counted again. */
#include "data/prepared/fit/lists.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/privacy.h"
#include "common/upgrade/config.h"
#include "data/raw/join/stored_stats.h"

enum { CACHE_VERSION = 2, CHECKSUM = sizeof(uint64_t) };

static char *copy(struct arena *arena, const char *bytes, size_t n)
{
    char *to = arena_take(arena, n + 1, 1);
    return to ? memcpy(to, bytes, n) : NULL;
}

/* ---- counting ---- */

/* Completes `b`, the packed statistics of a side table's lists, from the cache file at `path`. On entry, `b` has
 * only their first part, which describes the table's files, and the rest is appended. False if the cache file cannot
 * be read, or its checksum is wrong. */
static bool recall(const char *path, struct buffer *b)
{
    char *bytes;
    size_t n;
    if (file_read_all(path, &bytes, &n, SIZE_MAX / 2, NULL) != ST_OK) return false;
    bool good = n > b->n + CHECKSUM;
    if (good) {
        uint64_t sum = hash_bytes(bytes, n - CHECKSUM, CACHE_VERSION);
        good = !memcmp(&sum, bytes + n - CHECKSUM, CHECKSUM);
    }
    if (good) buffer_add(b, bytes + b->n, n - b->n);
    mem_free(bytes);
    return good;
}

static enum status find_or_count(const struct data_cfg *data, const struct join_cfg *join, struct buffer *b,
                                 struct error *err)
{
    char path[PATH_MAX + 64];
    struct source_hash key = stored_stats_recipe(join);
    TRY(stored_stats_put_files(join, b, err));
    source_hash_add(&key, b->text, b->n);
    snprintf(path, sizeof path, "%s/%016" PRIx64 "%016" PRIx64 ".lists", data->cache, key.a, key.b);
    if (recall(path, b)) return ST_OK;
    TRY(stored_stats_put_rows(join, data->join_memory, b, err));
    uint64_t sum = hash_bytes(b->text, b->n, CACHE_VERSION);
    buffer_add(b, (const char *)&sum, CHECKSUM);
    struct error why;
    if (!b->failed && privacy_write_file(path, b->text, b->n, ATOMIC_SYNC_ALL, &why) != ST_OK)
        log_line(LOG_DEBUG, "prepare", "cannot cache the list statistics: %s", why.text);
    return ST_OK;
}

enum status lists_count(const struct data_cfg *data, size_t join, struct arena *arena, struct named_array *out,
                        struct error *err)
{
    struct buffer b = {0};
    enum status st = find_or_count(data, &data->joins[join], &b, err);
    if (st == ST_OK) {
        *out = (struct named_array){
            .name = arena_printf(arena, LISTS_PREFIX "%zu", join), .type = DTYPE_U8, .rows = b.n - CHECKSUM};
        if (!b.failed) out->data = copy(arena, b.text, out->rows);
        if (!out->name || !out->data) st = mem_error(err, "statistics of lists", b.n);
    }
    buffer_close(&b);
    return st;
}

/* ---- those of a model ---- */

static enum status find_in_ckpt(void *ckpt, const char *name, struct text *out, struct error *err)
{
    TRY(ckpt_read_state(ckpt, err));
    const struct named_array *a = ckpt_find_state(ckpt, name);
    if (a && a->type == DTYPE_U8) *out = (struct text){a->data, a->rows};
    return ST_OK;
}

struct lists_source lists_of_ckpt(struct ckpt *ckpt)
{
    return (struct lists_source){find_in_ckpt, ckpt, ckpt_meta(ckpt)->build};
}

/* Returns the index that a join had in training, or SIZE_MAX. */
static size_t trained_as(const struct data_cfg *trained, const struct join_cfg *join)
{
    const char *origin = join->source.files.at.file;
    if (origin && !strcmp(origin, "--set")) return SIZE_MAX;
    const struct source_hash now = stored_stats_recipe(join);
    for (size_t j = 0; j < trained->n_joins; j++) {
        if (!trained->joins[j].source.items.given) continue;
        const struct source_hash then = stored_stats_recipe(&trained->joins[j]);
        if (then.a == now.a && then.b == now.b) return j;
    }
    return SIZE_MAX;
}

static enum status attach(struct lists_source from, size_t place, struct arena *arena, struct join_cfg *join,
                          struct error *err)
{
    char name[64];
    struct text bytes = {0};
    snprintf(name, sizeof name, LISTS_PREFIX "%zu", place);
    TRY(from.find(from.arg, name, &bytes, err));
    if (!bytes.s) return ST_OK;
    join->kept = copy(arena, bytes.s, bytes.n);
    join->n_kept = bytes.n;
    return join->kept ? ST_OK : mem_error(err, "statistics of lists", bytes.n);
}

enum status lists_attach(const struct settings *trained, struct lists_source from, struct settings *now,
                         struct error *err)
{
    for (size_t j = 0; j < now->data.n_joins; j++) {
        struct join_cfg *join = &now->data.joins[j];
        upgrade_join(join, from.build);
        if (!join->source.items.given) continue;
        size_t place = trained_as(&trained->data, join);
        if (place != SIZE_MAX)
            TRY(attach(from, place, now->arena, join, err));
        else
            log_line(LOG_WARN, "data",
                     "-c or --set changes the side table %s, so the statistics of its list "
                     "column %s are recomputed and may differ from those used in training",
                     join->source.files.v[0], join->source.items.of);
    }
    return ST_OK;
}
