/* Hashes counters' settings and the values of `of`, and reads the times of rows. */
#include "data/counters/arithmetic/key.h"

#include <math.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/text/raw_text.h"
#include "common/config/seen.h"
#include "common/upgrade/config.h"
#include "data/feature/values/values.h"

enum { NUMBER_TEXT = 48 };

static uint64_t hash_text(const char *text, uint64_t seed)
{
    return text ? hash_bytes(text, strlen(text) + 1, seed) : hash_mix(seed + 1);
}

uint64_t counter_definition(const struct counter_cfg *cfg)
{
    uint64_t h = hash_bytes(&cfg->gap, sizeof cfg->gap, counter_key_begin(cfg->name));
    h = hash_text(cfg->time.text, h + cfg->gives);
    for (size_t k = 0; k < cfg->of.n; k++) h = hash_text(cfg->of.v[k], h);
    if (counter_is_plain(cfg)) return h;
    const char *const texts[] = {cfg->where.text, cfg->sum.text, cfg->mean.text, cfg->value.text};
    size_t last = counter_is_seen_items(cfg) ? UPGRADE_SEEN_ITEMS_LAST : cfg->last;
    const double numbers[] = {(double)last, cfg->smooth,    cfg->prior, cfg->prior_from_log,
                              cfg->window,  cfg->half_life, cfg->delay};
    for (size_t k = 0; k < sizeof texts / sizeof *texts; k++) h = hash_text(texts[k], h);
    if (cfg->once_per.text) h = hash_text(cfg->once_per.text, h);
    return hash_bytes(numbers, sizeof numbers, h);
}

uint64_t counter_part_of_id(struct text id)
{
    return hash_bytes(id.s, id.n, 0);
}

uint64_t counter_part(const struct values_cfg *values, const struct value *v)
{
    char text[NUMBER_TEXT], id[VALUES_ID];
    return counter_part_of_id(values_id_by(values, value_id_text(v, text), id));
}

uint64_t counter_key_begin(const char *name)
{
    return hash_bytes(name, strlen(name), 0);
}

uint64_t counter_key_add(uint64_t key, const struct values_cfg *values, const struct value *v)
{
    return counter_key_add_part(key, counter_part(values, v));
}

enum status counter_time(const struct values_cfg *values, const struct value *v, double *out, struct error *err)
{
    struct values_cfg normalized = values ? *values : (struct values_cfg){0};
    double number;
    normalized.reading = READ_NORMALIZED;
    enum values_result parsed = v->kind == VALUE_MISSING   ? VALUES_NONE
                                : v->kind == VALUE_STRING  ? values_time(&normalized, v->s, out)
                                : value_number(v, &number) ? values_time_of_number(number, out)
                                                           : VALUES_INVALID;
    if (parsed == VALUES_OK) return ST_OK;
    *out = NAN;
    if (parsed == VALUES_NONE) return ST_OK;
    char text[NUMBER_TEXT], shown[160];
    raw_text_print(value_id_text(v, text), 40, shown, sizeof shown);
    return error_set(err, ST_DATA, "'%s': %s", shown, values_why(parsed, true));
}
