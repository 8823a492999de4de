/* What runs left: metrics and times from JSON files, curves from metrics.jsonl. */
#include <stdio.h>

#include "cli/compare/compare.h"
#include "common/store/file.h"
#include "worker/curves.h"

static enum status load_json(const char *path, json_t **out, struct error *err)
{
    json_error_t why;
    if (!path) return mem_error(err, "metrics", 1);
    *out = json_load_file(path, 0, &why);
    if (*out && json_is_object(*out)) return ST_OK;
    json_decref(*out);
    *out = NULL;
    error_set(err, ST_NOINPUT, "%s: %s", path, *why.text ? why.text : "not a JSON object");
    return error_hint(err, ST_NOINPUT, "remove the file; its run is then done again");
}

static enum status read_eval(struct compare *c, struct compare_run *r, enum compare_on on,
                             const char *file, json_t **whole, struct error *err)
{
    json_t *doc;
    const char *path = compare_run_file(c, r, file);
    TRY(load_json(path, &doc, err));
    json_t *eval = json_object_get(doc, "eval");
    json_decref(r->metrics[on]);
    r->metrics[on] = json_is_object(eval) ? json_incref(eval) : NULL;
    if (whole)
        *whole = doc;
    else
        json_decref(doc);
    return ST_OK;
}

bool compare_measures(const struct compare *c, enum compare_on on)
{
    for (size_t i = 0; i < c->n_on; i++)
        if (c->on[i] == on) return true;
    return on == ON_VALID && c->args->halving;
}

enum status compare_read_run(struct compare *c, struct compare_run *r, struct error *err)
{
    json_t *result;
    TRY(read_eval(c, r, ON_EVAL, "result.json", &result, err));
    /* The speed of the steps alone: preparation and evaluation are not in it, and
     * a run in several parts has it too. */
    double speed = json_number_value(json_object_get(result, "samples_per_s"));
    double rows = json_number_value(json_object_get(result, "rows"));
    r->train_s = speed > 0 ? rows / speed : 0;
    r->steps = (uint64_t)json_integer_value(json_object_get(result, "steps"));
    json_decref(result);
    for (enum compare_on on = 0; on < N_ON; on++) {
        char name[32];
        if (on == ON_EVAL || !compare_measures(c, on)) continue;
        snprintf(name, sizeof name, "eval-%s.json", compare_on_names[on]);
        TRY(read_eval(c, r, on, name, NULL, err));
    }
    if (r->metrics[c->on[0]]) return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: no metrics on %s", r->dir,
                     compare_on_names[c->on[0]]);
}

enum status compare_read(struct compare *c, struct error *err)
{
    for (size_t i = 0; i < c->n_runs; i++) {
        struct compare_run *r = &c->runs[i];
        if (r->state == RUN_DONE) TRY(compare_read_run(c, r, err));
        json_decref(r->lines);
        r->lines = NULL;
        TRY(curves_read(r->dir, &r->lines, err));
    }
    return ST_OK;
}
