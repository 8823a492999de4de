/* Decides whether a running job is restarted to take further hosts in. These functions read no
 * clock; all times are seconds. */
#ifndef MTPS_CLI_LAUNCH_JOIN_POLICY_H
#define MTPS_CLI_LAUNCH_JOIN_POLICY_H

#include <stdbool.h>
#include <stddef.h>

/* What launch remembers of a host. It starts as zeros. */
struct host_record {
    bool is_used;     /* the job uses the host, or has chosen it for its next attempt */
    bool answers;     /* the host is not used, and its last probe has succeeded */
    double since;     /* when the job began to use the host, or else when it began to answer probes */
    double probed_at; /* when the host was last probed */
    size_t silences;  /* probes that have failed in a row */
    size_t losses;    /* how often the host has dropped out of the job; counted anew after an hour without that */
};

void join_note_used(struct host_record *h, double now);
void join_note_lost(struct host_record *h, double now);
/* Notes that the job was restarted for this host, and could not start with it. */
void join_note_unfit(struct host_record *h, double now);
void join_note_probe(struct host_record *h, bool answers, double now);

bool join_probe_is_due(const struct host_record *h, double now);
/* Whether the host has dropped out of the job so often that it may rejoin only after answering probes for a long
 * time (join_is_steady()). */
bool join_is_suspect(const struct host_record *h);
/* Whether the host has answered probes for long enough to join the job. Two probes suffice, unless it has dropped
 * out of the job twice. It must then have answered for ten times restart_s, and at least a minute. That time doubles
 * with each further dropout. */
bool join_is_steady(const struct host_record *h, double restart_s);

struct job_pace {
    size_t hosts, workers;
    size_t lanes;     /* the equal parts of the job's batch; 0: unknown */
    double busy;      /* the share of its time in which the busiest worker computes */
    double left_s;    /* the training time that is left, at the present speed */
    double restart_s; /* the time to save, stop, start and load */
};

/* Returns the share of a step's time that so many further hosts would save. */
double join_gain(const struct job_pace *p, size_t added);
/* Whether restarting the job with `added` more hosts is worth it. The time saved in the rest of the run must be over
 * twice the time of the restart, a margin for the rough estimates. */
bool join_pays(const struct job_pace *p, size_t added);

#endif
