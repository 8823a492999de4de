/* Reads a job's pace: the time that is left from status.json, and the rest from the end of metrics.jsonl. */
#include "cli/launch/job_pace.h"

#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/shared_file.h"
#include "common/store/run_dir.h"
#include "common/store/run_log.h"

enum { TAIL_BYTES = 1 << 20 };

struct reading {
    /* Gets the figures from metrics.jsonl. NULL if they are ignored, since they may date from before the job's last
     * restart. */
    struct job_pace *pace;
    double save_s;
};

static double number_of(const json_t *object, const char *key)
{
    return json_number_value(json_object_get(object, key));
}

static void read_line(void *arg, const struct run_log_line *line)
{
    struct reading *r = arg;
    const json_t *workers = json_object_get(line->json, "workers");
    if (!strcmp(line->kind, "checkpoint")) r->save_s = number_of(line->json, "seconds");
    if (!r->pace || !json_array_size(workers)) return;
    struct job_pace *p = r->pace;
    p->workers = json_array_size(workers);
    p->lanes = 0;
    p->busy = 0;
    for (size_t i = 0; i < p->workers; i++) {
        const json_t *worker = json_array_get(workers, i);
        p->lanes += (size_t)json_integer_value(json_object_get(worker, "lanes"));
        p->busy = fmax(p->busy, fmin(number_of(worker, "busy"), 1));
    }
}

static json_t *load_status(const char *dir)
{
    char path[PATH_MAX];
    run_dir_path(path, dir, RUN_STATUS);
    shared_file_refresh(path);
    return json_load_file(path, 0, NULL);
}

static bool read_training(const char *dir, const json_t *status, uint64_t until, struct job_pace *pace)
{
    const char *state = json_string_value(json_object_get(status, "state"));
    if (!state || (strcmp(state, "running") && strcmp(state, "idle"))) return false;
    double step = number_of(status, "step"), total = number_of(status, "total_steps");
    struct reading r = {.pace = total > 0 ? pace : NULL};
    run_log_read(dir, RUN_LOG_METRICS, TAIL_BYTES, read_line, &r);
    pace->restart_s += 2 * r.save_s;
    if (total > 0) pace->left_s = number_of(status, "left_s");
    if (until && (double)until < total && step < total) pace->left_s *= fmax((double)until - step, 0) / (total - step);
    return true;
}

bool job_pace_read(const char *run_dir, uint64_t until, struct job_pace *pace)
{
    /* The subfolders of a run directory for the trainings that may precede the main one. */
    static const char *const earlier[] = {"pretrain", "holdout"};
    json_t *own = load_status(run_dir);
    bool trains = read_training(run_dir, own, until, pace);
    for (size_t i = 0; !trains && i < sizeof earlier / sizeof *earlier; i++) {
        char dir[PATH_MAX];
        snprintf(dir, sizeof dir, "%s/%s", run_dir, earlier[i]);
        json_t *status = load_status(dir);
        trains = number_of(status, "pid") == number_of(own, "pid") && read_training(dir, status, 0, pace);
        json_decref(status);
    }
    json_decref(own);
    return trains;
}
