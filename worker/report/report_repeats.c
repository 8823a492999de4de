#include "worker/report/report_repeats.h"

#include <math.h>
#include <string.h>

static const char SHARE[] = "repeats";

struct contest_names {
    const char *feed, *rival,
        *error; /* the metric names, without their K: the model's recall, the baseline's, and the error */
    const char *title, *rival_title;
};

enum { N_CONTESTS = 2 };
static const struct contest_names NAMES[N_CONTESTS] = {
    {"buy_again.recall@", "buy_again.own_items.recall@", "buy_again.error@", "\"buy again\" (all targets)",
     "own items"},
    {"discover.recall@", "discover.lately.recall@", "discover.error@", "\"discover\" (new targets)", "popular lately"}};

static void set_at_k(json_t *metrics, const char *prefix, size_t k, double value)
{
    char name[2 * TOP_NAME_BYTES];
    snprintf(name, sizeof name, "%s%zu", prefix, k);
    if (isfinite(value)) json_object_set_new(metrics, name, json_real(value));
}

void report_repeats_add(json_t *metrics, const struct metric_result *m)
{
    const struct metric_repeats *r = &m->retrieval.repeats;
    const struct metric_contest contests[N_CONTESTS] = {r->buy_again, r->discover};
    if (r->share == 0) return;
    json_object_set_new(metrics, SHARE, json_real(r->share));
    for (size_t i = 0; i < N_CONTESTS; i++) {
        set_at_k(metrics, NAMES[i].feed, m->top[0].k, contests[i].feed);
        set_at_k(metrics, NAMES[i].rival, m->top[0].k, contests[i].rival);
        set_at_k(metrics, NAMES[i].error, m->top[0].k, contests[i].error);
    }
}

static bool begins(const char *name, const char *prefix)
{
    return !strncmp(name, prefix, strlen(prefix));
}

bool report_repeats_has(const char *name)
{
    for (const struct contest_names *c = NAMES; c < NAMES + N_CONTESTS; c++)
        if (begins(name, c->feed) || begins(name, c->rival) || begins(name, c->error)) return true;
    return !strcmp(name, SHARE);
}

struct found_metric {
    double value; /* the metric's value; NaN if it was not found */
    const char *k;
};

static struct found_metric find(json_t *metrics, const char *prefix)
{
    const char *name;
    json_t *value;
    json_object_foreach (metrics, name, value) {
        if (begins(name, prefix)) return (struct found_metric){json_number_value(value), name + strlen(prefix)};
    }
    return (struct found_metric){NAN, ""};
}

static void print_contest(json_t *metrics, const struct contest_names *c, FILE *out)
{
    double feed = find(metrics, c->feed).value, rival = find(metrics, c->rival).value;
    double error = find(metrics, c->error).value;
    if (isnan(feed)) return;
    fprintf(out, "  %-25s  feed %.4f  %14s %.4f  difference %+.4f", c->title, feed, c->rival_title, rival,
            feed - rival);
    if (!isnan(error)) fprintf(out, " +- %.4f", error);
    fputc('\n', out);
}

void report_repeats_print(json_t *tasks, FILE *out)
{
    const char *task;
    json_t *metrics;
    json_object_foreach (tasks, task, metrics) {
        const json_t *share = json_object_get(metrics, SHARE);
        if (!share) continue;
        fprintf(out, "Repeats are %.0f %% of the targets of %s. The recall at %s is:\n", 100 * json_number_value(share),
                task, find(metrics, NAMES[0].feed).k);
        for (size_t i = 0; i < N_CONTESTS; i++) print_contest(metrics, &NAMES[i], out);
    }
}
