#include "worker/learnt/task_rows.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/config/decisions.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/read/label_uses.h"

enum { LABELS, SCORES, SKIPPED, N_COLUMNS };

static const struct {
    const char *decision, *reason;
} COLUMNS[N_COLUMNS] = {
    [LABELS] = {"rows.labels.*", "the task learns the labels of these rows"},
    [SCORES] = {"rows.scores.*", "the task learns the source's scores of these rows"},
    [SKIPPED] = {"rows.skipped_by.*", "the task has learnt these rows, or they have no usable label"},
};

enum status task_rows_count(const struct session *s, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    if (!s->train || !s->train->uses) return ST_OK;
    struct label_counts_by_use *counts = arena_take(settings->arena, settings->n_tasks, sizeof *counts);
    TRY(team_agree(s->team, arena_status(settings->arena, "the rows of the tasks", err), err));
    if (!s->is_idle) TRY(label_uses_count(s->train, s->fit, counts, err));
    for (size_t k = 0; k < settings->n_tasks; k++) {
        const struct label_counts_by_use n =
            settings->tasks[k].weight > 0 ? counts[k] : (struct label_counts_by_use){0};
        const uint64_t figures[N_COLUMNS] = {n.n_labels, n.n_scores, s->train->uses->n_rows - n.n_labels - n.n_scores};
        for (size_t i = 0; i < N_COLUMNS; i++) {
            const struct decision d = {COLUMNS[i].decision, DECIDED_COUNT(figures[i]), .key = "hot_start.relearn",
                                       .of = settings->tasks[k].name};
            decisions_put(settings, d, "%s", COLUMNS[i].reason);
        }
    }
    return ST_OK;
}

static bool find_figures(const struct settings *s, size_t task, uint64_t out[N_COLUMNS])
{
    for (size_t i = 0; i < N_COLUMNS; i++) {
        char name[TASK_ROWS_LINE];
        snprintf(name, sizeof name, "%.*s%s", (int)strlen(COLUMNS[i].decision) - 1, COLUMNS[i].decision,
                 s->tasks[task].name);
        const struct decision *d = decisions_find(s, name);
        if (!d || d->type != DECISION_COUNT) return false;
        out[i] = d->count;
    }
    return true;
}

bool task_rows_has_only_scores(const struct settings *s, size_t task)
{
    uint64_t n[N_COLUMNS];
    return find_figures(s, task, n) && n[SCORES] && !n[LABELS];
}

bool task_rows_line(const struct settings *s, size_t task, char out[TASK_ROWS_LINE])
{
    uint64_t n[N_COLUMNS];
    if (!find_figures(s, task, n)) return false;
    snprintf(out, TASK_ROWS_LINE,
             "task %.300s: %" PRIu64 " rows with labels, %" PRIu64 " with the source's scores, %" PRIu64 " skipped",
             s->tasks[task].name, n[LABELS], n[SCORES], n[SKIPPED]);
    return true;
}

void task_rows_add_json(const struct settings *s, json_t *doc)
{
    json_t *table = json_object();
    uint64_t n[N_COLUMNS];
    for (size_t k = 0; k < s->n_tasks && find_figures(s, k, n); k++)
        json_object_set_new(table, s->tasks[k].name,
                            json_pack("{s:I, s:I, s:I}", "labels", (json_int_t)n[LABELS], "scores",
                                      (json_int_t)n[SCORES], "skipped", (json_int_t)n[SKIPPED]));
    if (json_object_size(table)) json_object_set(doc, "task_rows", table);
    json_decref(table);
}
