/* Reports the passes of a job that follows a log: lines in the log, a line of the kind "pass"
 * in metrics.jsonl and TensorBoard, and the series of passes in metrics.prom. The page
 * docs/spec/follow-rules.md lists their contents. Only the leader reports, and a file that cannot
 * be written is a warning. */
#ifndef MTPS_WORKER_REPORT_PASS_REPORT_H
#define MTPS_WORKER_REPORT_PASS_REPORT_H

#include "common/store/records.h"
#include "worker/guard/guard.h"
#include "worker/report/prometheus.h"
#include "worker/report/report.h"

struct pass_summary {
    uint64_t pass, step; /* the pass's number, and the step after it */
    uint64_t rows, bad_rows;
    const char *file;   /* the pass's first file */
    uint64_t backlog;   /* the log's files that are complete, but not learnt yet */
    double time, lag_s; /* when the pass ended, and how old its newest file was by then */
    bool replayed;      /* the pass is repeated from the journal, so lag_s does not apply */
    bool accepted;      /* the pass was first set aside, and is now learnt after all */
    struct event_tallies events;
    json_t *calibrated; /* the pass's scores before and after calibration, or NULL */
    const struct verdict *verdict;
    const struct review *review; /* the guard's review of the model after this pass, or after the last learnt one */
    uint64_t version;            /* the newest version that has been published; 0: none */
};

struct pass_report;
/* Opens the report of passes, which borrows the arguments. */
enum status pass_report_open(struct report *report, struct prometheus *prometheus, const struct settings *s,
                             struct pass_report **out, struct error *err) MUST_USE;
void pass_report_close(struct pass_report *r);

/* Gives a newly opened report the job's last pass, with its time and the guard's review. The pass and its time are
 * used only if an earlier start of the job has left no Prometheus metrics. */
void pass_report_resume(struct pass_report *r, uint64_t pass, double time, const struct review *review);
void pass_report_add(struct pass_report *r, const struct pass_summary *p);
/* Reports a version that was published between passes, as after a rollback. It does nothing if that version was the
 * last one reported. */
void pass_report_version(struct pass_report *r, uint64_t step, uint64_t version);

#endif
