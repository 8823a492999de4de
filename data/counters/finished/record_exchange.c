/* A message is a word that tells whether its sender is done, and then the records. */
#include "data/counters/finished/record_exchange.h"

#include <string.h>

#include "common/base/mem.h"

/* The most bytes that a process sends in one round of the exchange. A process that works alone gains nothing from
 * large rounds, so its rounds fit the processor's cache. */
enum { MOST_ROUND_BYTES = 1 << 20, MOST_ROUND_BYTES_ALONE = 1 << 16 };

static void empty_buffers(struct record_exchange *x)
{
    const uint64_t done = 0;
    for (size_t m = 0; m < team_size(x->team); m++) {
        buffer_clear(&x->out[m]);
        buffer_add(&x->out[m], &done, sizeof done);
    }
    x->round_bytes = 0;
}

enum status record_exchange_begin(struct record_exchange *x, struct error *err)
{
    size_t members = team_size(x->team);
    uint64_t most = members > 1 ? MOST_ROUND_BYTES : MOST_ROUND_BYTES_ALONE;
    x->most_round_bytes = x->memory / members; /* divided, since all processes may send to the same receiver */
    if (x->most_round_bytes > most) x->most_round_bytes = most;
    x->out = mem_zeroed(members, sizeof *x->out);
    if (!x->out) return mem_error(err, "records", members * sizeof *x->out);
    empty_buffers(x);
    return ST_OK;
}

struct buffer *record_exchange_to(struct record_exchange *x, size_t member)
{
    x->filled = &x->out[member];
    x->filled_from = x->filled->n;
    return x->filled;
}

static enum status take_message(void *arg, size_t from, struct text bytes, struct error *err)
{
    struct record_exchange *x = arg;
    uint64_t done;
    memcpy(&done, bytes.s, sizeof done);
    x->all_done &= done != 0;
    return x->take(x->arg, from, (struct text){bytes.s + sizeof done, bytes.n - sizeof done}, err);
}

/* Swaps the buffers of all processes once. A round fails in all processes or in none, so no further round follows a
 * failure. */
static enum status run_round(struct record_exchange *x, enum status mine, uint64_t done, struct error *err)
{
    enum status st = team_agree(x->team, mine, err);
    for (size_t m = 0; st == ST_OK && m < team_size(x->team); m++)
        if (!x->out[m].failed) memcpy(x->out[m].text, &done, sizeof done);
    x->all_done = true;
    if (st == ST_OK) st = team_swap(x->team, x->out, take_message, x, err);
    if (st == ST_OK) empty_buffers(x);
    x->has_failed = st != ST_OK;
    return st;
}

enum status record_exchange_sent(struct record_exchange *x, struct error *err)
{
    if (x->filled->failed) return mem_error(err, "records", x->filled->n);
    x->round_bytes += x->filled->n - x->filled_from;
    return x->round_bytes > x->most_round_bytes ? run_round(x, ST_OK, false, err) : ST_OK;
}

enum status record_exchange_end(struct record_exchange *x, enum status mine, struct error *err)
{
    enum status st = mine;
    while (!x->has_failed && !x->all_done) st = run_round(x, st, true, err);
    for (size_t m = 0; x->out && m < team_size(x->team); m++) buffer_close(&x->out[m]);
    mem_free(x->out);
    x->out = NULL;
    return st;
}
