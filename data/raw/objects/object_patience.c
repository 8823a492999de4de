#include "data/raw/objects/object_patience.h"

#include <math.h>

#include "common/remote/remote.h"

static _Atomic int followers[FOLLOWER_LEAVING + 1];
static _Atomic(bool (*)(void)) stop_test;

void object_follower_change(enum object_follower from, enum object_follower to)
{
    followers[to]++;
    followers[from]--;
}

void object_stop_when(bool (*stopping)(void))
{
    stop_test = stopping;
}

static bool is_stopping(void)
{
    bool (*test)(void) = stop_test;
    return test && test();
}

static bool has_stopped_following(void)
{
    return !followers[FOLLOWER_ACTIVE] || is_stopping();
}

enum status object_request(enum status (*request)(void *arg, struct error *err), void *arg, struct error *err)
{
    const struct remote_patience own = remote_set_patience((struct remote_patience){0});
    const bool follows = own.seconds == 0 && followers[FOLLOWER_ACTIVE] + followers[FOLLOWER_LEAVING] > 0;
    remote_set_patience(follows ? (struct remote_patience){.seconds = INFINITY} : own);
    remote_give_up_when(follows ? has_stopped_following : is_stopping);
    enum status st = request(arg, err);
    remote_give_up_when(NULL);
    remote_set_patience(own);
    if (st == ST_IO && (follows || is_stopping())) return ST_STOPPED;
    /* Credentials that have expired may be renewed, so a followed file is worth another try. */
    return st == ST_USAGE && follows ? ST_NOINPUT : st;
}
