/* A message is a word that tells whether its sender is done, and then the records. */
#include "data/raw/join/record_exchange.h"

#include <string.h>

#include "common/base/mem.h"

enum { MOST_ROUND_BYTES = 1 << 20 }; /* larger rounds are no faster */

struct record_exchange {
    const struct record_exchange_spec *spec;
    struct buffer *out; /* [members] */
    uint64_t round_bytes;
    bool done, all_done;
};

void record_exchange_send(struct record_exchange *x, size_t member, const void *record)
{
    buffer_add(&x->out[member], record, x->spec->size);
    x->round_bytes += x->spec->size;
}

static enum status fill_buffers(struct record_exchange *x, struct error *err)
{
    const struct record_exchange_spec *spec = x->spec;
    size_t members = team_size(spec->team);
    uint64_t limit = spec->memory / members, done = 0; /* all may send to one member */
    if (limit > MOST_ROUND_BYTES) limit = MOST_ROUND_BYTES;
    for (size_t m = 0; m < members; m++) {
        buffer_clear(&x->out[m]);
        buffer_add(&x->out[m], &done, sizeof done);
    }
    for (x->round_bytes = 0; !x->done && x->round_bytes <= limit;)
        TRY(spec->produce(spec->arg, x, &x->done, err));
    done = x->done;
    for (size_t m = 0; m < members; m++)
        if (!x->out[m].failed) memcpy(x->out[m].text, &done, sizeof done);
    return ST_OK;
}

static enum status take_records(void *arg, UNUSED size_t from, struct text bytes,
                                struct error *err)
{
    struct record_exchange *x = arg;
    uint64_t done;
    memcpy(&done, bytes.s, sizeof done);
    x->all_done &= done != 0;
    for (size_t at = sizeof done; at < bytes.n; at += x->spec->size)
        TRY(x->spec->consume(x->spec->arg, bytes.s + at, err));
    return ST_OK;
}

enum status record_exchange_run(const struct record_exchange_spec *spec,
                                struct error *err)
{
    size_t members = team_size(spec->team);
    struct record_exchange x = {.spec = spec, .out = mem_zeroed(members, sizeof *x.out)};
    if (!x.out)
        return team_agree(spec->team, mem_error(err, "records", members * sizeof *x.out),
                          err);
    enum status st = ST_OK;
    while (st == ST_OK && !x.all_done) {
        st = team_agree(spec->team, fill_buffers(&x, err), err);
        x.all_done = true;
        if (st == ST_OK) st = team_swap(spec->team, x.out, take_records, &x, err);
    }
    for (size_t m = 0; m < members; m++) buffer_close(&x.out[m]);
    mem_free(x.out);
    return st;
}
