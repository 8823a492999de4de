/* Decides when a running job is restarted to use further hosts (join_policy.h). */
#include "cli/launch/join_policy.h"

#include <assert.h>
#include <math.h>

#include "common/base/lane_table.h"

enum { SUSPECT_LOSSES = 2 };
static const double FIRST_PROBE_S = 2, LONGEST_PROBE_S = 30;
static const double PROBATION_S = 60, PROBATION_RESTARTS = 10, CLEARING_S = 3600;
static const double MIN_GAIN = 0.02, MARGIN = 2;

void join_note_used(struct host_record *h, double now)
{
    if (!h->is_used) *h = (struct host_record){.is_used = true, .since = now, .losses = h->losses};
}

void join_note_lost(struct host_record *h, double now)
{
    assert(h->is_used);
    size_t earlier = now - h->since < CLEARING_S ? h->losses : 0;
    *h = (struct host_record){.probed_at = now, .losses = earlier + 1};
}

void join_note_unfit(struct host_record *h, double now)
{
    size_t losses = h->losses < SUSPECT_LOSSES ? SUSPECT_LOSSES : h->losses + 1;
    *h = (struct host_record){.probed_at = now, .losses = losses};
}

void join_note_probe(struct host_record *h, bool answers, double now)
{
    assert(!h->is_used);
    if (answers && !h->answers) h->since = now;
    h->answers = answers;
    h->silences = answers ? 0 : h->silences + 1;
    h->probed_at = now;
}

/* Each probe costs a login to the host, so the pause between probes grows while their result stays the same. */
bool join_probe_is_due(const struct host_record *h, double now)
{
    double pause_s = h->answers ? (h->probed_at - h->since) / 4 : (double)h->silences * FIRST_PROBE_S / 2;
    return !h->is_used && now - h->probed_at >= fmin(fmax(pause_s, FIRST_PROBE_S), LONGEST_PROBE_S);
}

bool join_is_suspect(const struct host_record *h)
{
    return !h->is_used && h->losses >= SUSPECT_LOSSES;
}

bool join_is_steady(const struct host_record *h, double restart_s)
{
    double needed_s = FIRST_PROBE_S;
    if (join_is_suspect(h))
        needed_s = fmax(PROBATION_S, PROBATION_RESTARTS * restart_s) * exp2((double)(h->losses - SUSPECT_LOSSES));
    return h->answers && h->probed_at - h->since >= needed_s;
}

double join_gain(const struct job_pace *p, size_t added)
{
    assert(p->hosts > 0 && p->workers > 0);
    size_t workers = p->workers + (added * p->workers + p->hosts - 1) / p->hosts;
    if (!p->lanes) return p->busy * (1 - (double)p->workers / (double)workers);
    size_t now = lane_table_most(lane_table_even(p->workers), p->lanes);
    size_t then = lane_table_most(lane_table_even(workers), p->lanes);
    return p->busy * (1 - (double)then / (double)now);
}

bool join_pays(const struct job_pace *p, size_t added)
{
    double gain = join_gain(p, added);
    return gain >= MIN_GAIN && gain * p->left_s > MARGIN * p->restart_s;
}
