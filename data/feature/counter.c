/* A counter's value follows from the entry of the row's group and the row's time. */
#include "data/feature/counter.h"

#include <math.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

enum { NUMBER_TEXT = 48 };

uint64_t counter_key_begin(const char *name)
{
    return hash_bytes(name, strlen(name), 0);
}

uint64_t counter_key_add(uint64_t key, const struct values_cfg *values,
                         const struct value *v)
{
    char text[NUMBER_TEXT], id[VALUES_ID];
    struct text t = values_id_by(values, value_id_text(v, text), id);
    key = hash_pair(key, hash_bytes(t.s, t.n, 0));
    return key ? key : 1;
}

enum status counter_time(const struct values_cfg *values, const struct value *v,
                         double *out, struct error *err)
{
    struct values_cfg normalized = values ? *values : (struct values_cfg){0};
    double number;
    normalized.reading = READ_NORMALIZED;
    enum values_result parsed =
        v->kind == VALUE_MISSING   ? VALUES_NONE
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

static bool restarts(const struct counter_cfg *cfg, const struct counter_entry *e,
                     double time)
{
    return !e->n || (cfg->gap > 0 && time - e->last > cfg->gap);
}

double counter_value(const struct counter_cfg *cfg, const struct counter_entry *e,
                     double time)
{
    if (restarts(cfg, e, time)) return cfg->gives == COUNTER_ROWS ? 0 : (double)NAN;
    if (time == e->last) return e->value;
    if (cfg->gives == COUNTER_ROWS) return (double)e->n;
    return time > e->last ? round((time - e->last) * 1e6) / 1e6 : 0;
}

void counter_add(const struct counter_cfg *cfg, struct counter_entry *e, double time)
{
    uint64_t before = restarts(cfg, e, time) ? 0 : e->n;
    if (!before || time > e->last) {
        e->value = counter_value(cfg, e, time);
        e->last = time;
    }
    e->n = before + 1;
}
