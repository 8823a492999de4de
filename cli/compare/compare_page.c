/* Collects the data of compare.html: compare.json and the curves of all runs. The page itself
 * is in cli/report. */
#include <string.h>

#include "cli/compare/compare_verdict.h"
#include "cli/compare/compare_write.h"

/* Returns a line of a run's metrics with only the members that the page draws. `gates` keeps the gates, which the
 * page shows for the last line alone. */
static json_t *short_line(const json_t *line, bool gates)
{
    static const char *const keys[] = {"kind", "step", "loss", "tasks", "gates"};
    json_t *out = json_object();
    for (size_t i = 0; i < sizeof keys / sizeof *keys - !gates; i++) {
        json_t *value = json_object_get(line, keys[i]);
        if (value) json_object_set(out, keys[i], value);
    }
    return out;
}

static json_t *lines_of(const struct compare_run *r)
{
    json_t *out = json_array();
    size_t last = json_array_size(r->lines);
    while (last-- > 0 && !json_object_get(json_array_get(r->lines, last), "gates")) continue;
    for (size_t i = 0; i < json_array_size(r->lines); i++)
        json_array_append_new(out, short_line(json_array_get(r->lines, i), i == last));
    for (size_t i = 0; i < json_array_size(r->traced); i++) {
        json_t *point = short_line(json_array_get(r->traced, i), false);
        json_object_set_new(point, "kind", json_string("curve"));
        json_array_append_new(out, point);
    }
    return out;
}

/* Returns the verdict as {"text": …, "tasks": [{"task": …, "metric": …, "worse": [CELL…]}…]}. */
static json_t *verdict_json(const struct compare *c, const struct compare_verdict *v)
{
    json_t *tasks = json_array();
    for (const struct task_verdict *t = v->tasks; t < v->tasks + v->n_tasks; t++) {
        json_t *worse = json_array();
        for (size_t i = 0; i < c->n_cells; i++)
            if (t->worse[i]) json_array_append_new(worse, json_integer((json_int_t)i));
        json_array_append_new(tasks,
                              json_pack("{s:s, s:s, s:o}", "task", t->task, "metric", t->metric, "worse", worse));
    }
    return json_pack("{s:s?, s:o}", "text", compare_verdict_text(c, v), "tasks", tasks);
}

enum status compare_page(const struct compare *c, const json_t *doc, json_t **out, struct error *err)
{
    struct compare_verdict verdict;
    TRY(compare_judge(c, c->on[0], &verdict, err));
    json_t *lines = json_array(), *study = json_copy((json_t *)doc);
    for (size_t i = 0; i < c->n_runs; i++) json_array_append_new(lines, lines_of(&c->runs[i]));
    json_object_set_new(study, "lines", lines);
    json_object_set_new(study, "verdict", verdict_json(c, &verdict));
    *out = json_pack("{s:[], s:o}", "runs", "compare", study);
    return *out ? ST_OK : mem_error(err, "compare.html", c->n_runs);
}
