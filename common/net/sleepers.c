#include "common/net/sleepers.h"

#include <math.h>

#include "common/net/transport_impl.h"

static const double MAX_NAP_S = 0.25;
/* When a rank is lost, a sleeping rank waits so many seconds longer than the working ranks need to notice that, so
 * that they can report it and end the job first. */
static const double GRACE_S = 10;

/* How many of the first n ranks are on this host. */
static int ranks_on(int n, const int *host, int wanted)
{
    int count = 0;
    for (int r = 0; r < n; r++) count += host[r] == wanted;
    return count;
}

int sleepers_choose(int size, const int *host, int *keeper)
{
    int least = size, count = 0;
    for (int r = 0; r < size; r++) {
        const int n = ranks_on(size, host, host[r]);
        if (n < least) least = n;
    }
    for (int r = 0; r < size; r++) {
        int last = size - 1;
        while (host[last] != host[r]) last--;
        const bool works = ranks_on(r + 1, host, host[r]) * least <= ranks_on(size, host, host[r]);
        keeper[r] = works || r == last ? 0 : last;
        count += keeper[r] != 0;
    }
    return count;
}

/* Records for each sleeping rank which rank exchanges heartbeats with it; NULL wakes all ranks. The timeouts between
 * ranks start anew. */
static void set_keepers(struct transport *t, const int *keeper)
{
    pthread_mutex_lock(&t->mutex);
    for (int r = 0; r < t->size; r++) {
        t->keeper[r] = keeper ? keeper[r] : 0;
        t->peers[r].sign = t->now;
    }
    if (t->ops->choose_peers) t->ops->choose_peers(t);
    pthread_mutex_unlock(&t->mutex);
}

void sleepers_begin(struct transport *t, const int *keeper)
{
    /* A sleeping rank stops its progress thread. That thread would report the rank's periodic wake-ups as progress,
     * and so hide a hang of the job. */
    if (keeper[t->rank]) transport_stop_progress(t);
    for (int r = 0; r < t->size; r++)
        if (keeper[r]) transport_name(t, r, "a sleeping process");
    set_keepers(t, keeper);
}

int sleepers_keeper(const struct transport *t, int rank)
{
    return t->keeper[rank];
}

int sleepers_count(const struct transport *t)
{
    int count = 0;
    for (int r = 0; r < t->size; r++) count += t->keeper[r] != 0;
    return count;
}

/* Fails if this sleeping rank has heard no heartbeat from its keeper, a working rank of its host, for too long. A
 * sleeping rank cannot hear whether others have reported the loss already. To avoid repeated errors, it waits until
 * the working ranks have had time to report it. Unless it is its host's first sleeping rank, it then waits for that
 * one too. */
static enum status check_keeper(const struct transport *t, struct error *err)
{
    const int keeper = t->keeper[t->rank];
    const double since = t->peers[keeper].sign;
    const double grace = ranks_on(t->rank, t->keeper, keeper) ? 2 * GRACE_S : GRACE_S;
    if (t->now - since <= 1.5 * t->deadline + grace) return ST_OK;
    return transport_peer_lost(t, keeper, "the end of the job", since, err);
}

/* This uses the transport without locking it, because a sleeping rank has stopped the background thread that would
 * otherwise use it too. */
enum status sleepers_nap(struct transport *t, int *code, struct error *err)
{
    const int keeper = t->keeper[t->rank];
    /* Sleeps on the sockets, and pauses for 10 ms more if that ends early. A socket with bytes that nobody reads
     * would end every sleep at once, and this rank would spin. */
    if (t->ops->sleep(t, fmin(MAX_NAP_S, t->deadline / 16))) nanosleep(&(struct timespec){.tv_nsec = 10000000}, NULL);
    transport_poll(t);
    if (!t->ops->ready(t, keeper, CHANNEL_GROUP)) return check_keeper(t, err);
    struct message m;
    TRY(transport_recv_on(t, keeper, CHANNEL_GROUP, "the end of the job", &m, err));
    *code = m.data[0];
    set_keepers(t, NULL);
    return ST_OK;
}

enum status sleepers_end(struct transport *t, int code, struct error *err)
{
    if (!sleepers_count(t)) return ST_OK;
    /* Waits for all working ranks before waking the sleeping ones. A woken rank expects heartbeats from the leader,
     * which may be too busy to send any until it reaches this barrier. */
    TRY(transport_barrier(t, "the end of the job", err));
    const unsigned char byte = (unsigned char)code;
    for (int r = 0; r < t->size; r++)
        if (transport_keeps(t, r)) TRY(transport_send_on(t, r, CHANNEL_GROUP, &(struct piece){&byte, 1}, 1, err));
    set_keepers(t, NULL);
    return transport_flush(t, err);
}
