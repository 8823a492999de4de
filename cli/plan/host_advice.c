#include "cli/plan/host_advice.h"

#include "common/base/smaller.h"

enum {
    MOST_HOSTS = 4096,
    EXACT_HOSTS = 64 /* the search tries each number of hosts up to this; above, it skips some */
};

/* Tries the numbers of hosts from `hosts` up or down to `last`, until the job fits into memory. It does nothing once
 * out->fits is set. */
static enum status search(const struct host_advice_spec *spec, size_t hosts, size_t last, struct host_advice *out,
                          struct error *err)
{
    while (!out->fits) {
        uint64_t bytes;
        TRY(spec->need(spec->arg, hosts, &bytes, err));
        *out = (struct host_advice){hosts, bytes <= spec->memory};
        if (hosts == last) break;
        const size_t step = 1 + hosts / EXACT_HOSTS;
        hosts = hosts < last ? smaller(hosts + step, last) : hosts - smaller(step, hosts - last);
    }
    return ST_OK;
}

enum status host_advice(const struct host_advice_spec *spec, struct host_advice *out, struct error *err)
{
    uint64_t alone, given;
    *out = (struct host_advice){0};
    TRY(search(spec, spec->fastest, spec->given, out, err));
    TRY(search(spec, spec->fastest, 1, out, err));
    if (spec->given < MOST_HOSTS) TRY(search(spec, spec->given + 1, MOST_HOSTS, out, err));
    if (out->fits) return ST_OK;
    TRY(spec->need(spec->arg, 1, &alone, err));
    TRY(spec->need(spec->arg, spec->given, &given, err));
    out->hosts = alone <= given ? 1 : spec->given;
    return ST_OK;
}
