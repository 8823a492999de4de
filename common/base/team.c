/* Collective operations, built on messages between two processes of a team. */
#include "common/base/team.h"

#include <stdint.h>
#include <string.h>

#include "common/base/mem.h"

struct outcome {
    uint32_t status;
    struct error error; /* sent only with a failure */
};

static struct text bytes_of(const struct buffer *b)
{
    return (struct text){b->text, b->n};
}

static enum status buffer_status(const struct buffer *b, struct error *err)
{
    return b->failed ? mem_error(err, "a message between workers", b->n) : ST_OK;
}

static enum status send_outcome(const struct team *t, size_t to, const struct outcome *o, struct error *err)
{
    size_t n = o->status == ST_OK ? sizeof o->status : sizeof *o;
    return t->send(t->link, to, (struct text){(const char *)o, n}, err);
}

static enum status receive_outcome(const struct team *t, size_t from, struct outcome *o, struct error *err)
{
    struct text bytes;
    TRY(t->receive(t->link, from, &bytes, err));
    if (bytes.n != sizeof o->status && bytes.n != sizeof *o)
        return error_set(err, ST_PEER, "worker %zu sent a malformed status (%zu bytes)", from, bytes.n);
    memcpy(o, bytes.s, bytes.n);
    return ST_OK;
}

enum status team_agree(const struct team *t, enum status mine, struct error *err)
{
    if (team_size(t) == 1 || mine == ST_PEER) return mine;
    struct outcome first = {.status = mine}, other = {0};
    if (mine != ST_OK && err) first.error = *err;
    if (t->self) {
        TRY(send_outcome(t, 0, &first, err));
        TRY(receive_outcome(t, 0, &first, err));
    } else {
        for (size_t m = 1; m < t->size; m++) {
            TRY(receive_outcome(t, m, &other, err));
            if (first.status == ST_OK && other.status != ST_OK) first = other;
        }
        for (size_t m = 1; m < t->size; m++) TRY(send_outcome(t, m, &first, err));
    }
    TRY(t->flush(t->link, err));
    if (first.status != ST_OK && err) *err = first.error;
    return (enum status)first.status;
}

enum status team_tell(const struct team *t, struct buffer *b, struct error *err)
{
    if (team_size(t) == 1) return buffer_status(b, err);
    if (!t->self) {
        for (size_t m = 1; m < t->size; m++) TRY(t->send(t->link, m, bytes_of(b), err));
    } else {
        struct text bytes;
        TRY(t->receive(t->link, 0, &bytes, err));
        buffer_clear(b);
        buffer_add(b, bytes.s, bytes.n);
    }
    return team_agree(t, buffer_status(b, err), err);
}

/* Receives from every process of the team, also after `take` has failed, and makes all return the same status. */
static enum status take_all(const struct team *t, const struct buffer *own, team_take *take, void *arg,
                            struct error *err)
{
    enum status st = ST_OK;
    for (size_t m = 0; m < team_size(t); m++) {
        struct text bytes = bytes_of(own);
        if (m != team_self(t)) TRY(t->receive(t->link, m, &bytes, err));
        if (st == ST_OK) st = take(arg, m, bytes, err);
    }
    return team_agree(t, st, err);
}

enum status team_gather(const struct team *t, const struct buffer *mine, team_take *take, void *arg, struct error *err)
{
    TRY(team_agree(t, buffer_status(mine, err), err));
    if (!team_self(t)) return take_all(t, mine, take, arg, err);
    TRY(t->send(t->link, 0, bytes_of(mine), err));
    return team_agree(t, ST_OK, err);
}

static enum status append(void *to, size_t from, struct text bytes, UNUSED struct error *err)
{
    if (from) buffer_add(to, bytes.s, bytes.n);
    return ST_OK;
}

enum status team_concatenate(const struct team *t, struct buffer *b, struct error *err)
{
    TRY(team_gather(t, b, append, b, err));
    return team_tell(t, b, err);
}

enum status team_swap(const struct team *t, const struct buffer *out, team_take *take, void *arg, struct error *err)
{
    enum status st = ST_OK;
    for (size_t m = 0; m < team_size(t) && st == ST_OK; m++) st = buffer_status(&out[m], err);
    TRY(team_agree(t, st, err));
    for (size_t k = 1; k < team_size(t); k++) {
        size_t m = (t->self + k) % t->size;
        TRY(t->send(t->link, m, bytes_of(&out[m]), err));
    }
    return take_all(t, &out[team_self(t)], take, arg, err);
}

static enum status receive_state(const struct team *t, size_t from, void *state, size_t n, struct error *err)
{
    struct text bytes;
    TRY(t->receive(t->link, from, &bytes, err));
    if (bytes.n != n) return error_set(err, ST_PEER, "worker %zu sent %zu bytes, expected %zu", from, bytes.n, n);
    memcpy(state, bytes.s, n);
    return ST_OK;
}

enum status team_fold(const struct team *t, void *state, size_t bytes, void (*update)(void *arg, void *state),
                      void *arg, struct error *err)
{
    size_t self = team_self(t), last = team_size(t) - 1;
    const struct text message = {state, bytes};
    if (self > 0) TRY(receive_state(t, self - 1, state, bytes, err));
    update(arg, state);
    if (last == 0) return ST_OK;
    if (self < last) {
        TRY(t->send(t->link, self + 1, message, err));
        TRY(receive_state(t, last, state, bytes, err));
    } else {
        for (size_t m = 0; m < last; m++) TRY(t->send(t->link, m, message, err));
    }
    return t->flush(t->link, err);
}
