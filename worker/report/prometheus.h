/* RUN/metrics.prom, the state of a followed job for the textfile collector of Prometheus' node
 * exporter. docs/spec/follow-rules.md lists its series, and launch/alerts.yaml has the alerts on them.
 *
 * The values outlast the process, in RUN/metrics.json, so that the next start of a job from cron
 * does not erase what an alert is about. Only the leader's main thread calls these functions. */
#ifndef MTPS_WORKER_REPORT_PROMETHEUS_H
#define MTPS_WORKER_REPORT_PROMETHEUS_H

#include "worker/publish/publisher.h"

struct prometheus;
/* Opens a job's metrics, and borrows the arguments. The publisher, which may be NULL, tells the newest version. */
enum status prometheus_open(const struct settings *s, const struct publisher *publisher, struct prometheus **out,
                            struct error *err) MUST_USE;
void prometheus_close(struct prometheus *p);

enum prometheus_family {
    PROM_PASS,
    PROM_PASS_TIME,
    PROM_LAG,
    PROM_BACKLOG,
    PROM_LEARNT,
    PROM_SET_ASIDE,
    PROM_ROWS,
    PROM_SET_ASIDE_IN_A_ROW,
    PROM_HELD_IN_A_ROW,
    /* The families from here to PROM_WITHHELD have a series for each task. */
    PROM_AUC,
    PROM_GAUC,
    PROM_LOGLOSS,
    PROM_PCOC,
    PROM_MAE,
    PROM_RECALL,
    PROM_POPULAR_RECALL,
    PROM_LATELY_RECALL,
    PROM_RMSE,
    PROM_LABEL_MEAN,
    PROM_WITHHELD,
    /* prometheus_write() sets the remaining families. */
    PROM_VERSION,
    PROM_NOTICES,
    PROM_NOTICE_TIME,
    PROM_WAITING_SINCE,
    PROM_HEARTBEAT,
    N_PROM_FAMILIES
};

/* Sets the value of a series. `label` is the task, or "" for a family with one series. A value that is not finite is
 * left out. */
void prometheus_set(struct prometheus *p, enum prometheus_family family, const char *label, double value);
/* Read and increase the value of a family with one series. */
double prometheus_get(const struct prometheus *p, enum prometheus_family family);
void prometheus_add(struct prometheus *p, enum prometheus_family family, double amount);
/* Removes the series of all tasks. */
void prometheus_clear_tasks(struct prometheus *p);

/* Writes the file if a value has changed, or a heartbeat is due. Call it at least every few seconds. A file that
 * cannot be written is a warning. */
void prometheus_write(struct prometheus *p);

#endif
