#include "cli/compare/compare_plots.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "cli/compare/compare_svg.h"
#include "cli/compare/compare_write.h"

/* Sizes in pixels. */
enum {
    BAR_WIDTH = 720,
    BAR_LABEL = 244,
    BAR_VALUE = 150,
    BAR_ROW = 24,
    BAR_TOP = 8,
    BAR_BOTTOM = 26,
    CURVE_WIDTH = 440,
    CURVE_HEIGHT = 260,
    CURVE_LEFT = 62,
    CURVE_TOP = 24,
    CURVE_BOTTOM = 30,
    MAX_POINTS = 200, /* of a curve */
    THIN_RUNS = 60,   /* more runs than these: no thin lines */
    FILE_TITLE = 26, /* above the bars of a task */
    FILE_GAP = 10,
    FILE_COLUMNS = 2, /* of curves */
    LEGEND_GAP = 40,
    LEGEND_CHAR = 7,
    LABEL_CHARS = 28,
    COLOUR = 32
};

static const char *colour_of(const struct compare *c, size_t cell, char *out)
{
    return svg_colour(cell, c->n_cells, out, COLOUR);
}

/* ---- error bars ---- */

/* Height of the bars of all cells. */
static double bars_height(const struct compare *c)
{
    return BAR_TOP + BAR_ROW * (double)c->n_cells + BAR_BOTTOM;
}

static void bar_range(const struct compare *c, const struct cell_metric *m,
                      const double *x, double *low, double *high)
{
    *low = INFINITY;
    *high = -INFINITY;
    for (size_t i = 0; i < c->n_runs; i++) {
        *low = fmin(*low, x[i]);
        *high = fmax(*high, x[i]);
    }
    for (size_t i = 0; i < c->n_cells; i++) {
        double sd = isnan(m[i].sample.sd) ? 0 : m[i].sample.sd;
        *low = fmin(*low, m[i].sample.mean - sd);
        *high = fmax(*high, m[i].sample.mean + sd);
    }
}

static void put_bar(const struct compare *c, size_t i, const struct cell_metric *m,
                    const double *x, const struct svg_axis *axis, struct buffer *out)
{
    char colour[COLOUR], mean[32], sd[32];
    double y = BAR_TOP + BAR_ROW * ((double)i + 0.5),
           at = svg_place(axis, m->sample.mean);
    buffer_printf(out, "<g style=\"--c:%s\"><title>", colour_of(c, i, colour));
    svg_text(out, c->cells[i].label);
    buffer_printf(out, "</title><text x=\"%d\" y=\"%.1f\" text-anchor=\"end\">",
                  BAR_LABEL - 10, y + 4);
    svg_text_cut(out, c->cells[i].label, LABEL_CHARS);
    buffer_puts(out, "</text>");
    for (size_t k = 0; k < c->n_seeds; k++)
        if (!isnan(x[k]))
            buffer_printf(out,
                          "<circle class=\"seed\" cx=\"%.1f\" cy=\"%.1f\" r=\"2.5\"/>",
                          svg_place(axis, x[k]), y);
    if (m->sample.n && !isnan(m->sample.sd))
        buffer_printf(
            out, "<line class=\"bar\" x1=\"%.1f\" x2=\"%.1f\" y1=\"%.1f\" y2=\"%.1f\"/>",
            svg_place(axis, m->sample.mean - m->sample.sd),
            svg_place(axis, m->sample.mean + m->sample.sd), y, y);
    if (m->sample.n) {
        buffer_printf(out, "<circle class=\"mean\" cx=\"%.1f\" cy=\"%.1f\" r=\"4.5\"/>",
                      at, y);
        compare_number(m->sample.mean, mean, sizeof mean);
        compare_number(m->sample.sd, sd, sizeof sd);
        buffer_printf(out, "<text class=\"value%s\" x=\"%d\" y=\"%.1f\">%s%s%s</text>",
                      m->best ? " best" : "", BAR_WIDTH - BAR_VALUE + 12, y + 4, mean,
                      *sd ? " ± " : "", sd);
    }
    buffer_puts(out, "</g>\n");
}

/* Mean, standard deviation and every seed of a metric: a row per cell. */
static enum status plot_bars(const struct compare *c, enum compare_on on, const char *task,
                             const char *metric, struct buffer *out, struct error *err)
{
    struct cell_metric *m = arena_take(c->arena, c->n_cells, sizeof *m);
    double *x = arena_take(c->arena, c->n_runs, sizeof *x), low, high;
    if (!m || !x) return mem_error(err, "plot", c->n_runs * sizeof *x);
    TRY(compare_metric(c, on, task, metric, m, err));
    compare_values(c, on, task, metric, x);
    bar_range(c, m, x, &low, &high);
    if (!isfinite(low) || !isfinite(high)) return ST_OK;
    double bottom = BAR_TOP + BAR_ROW * (double)c->n_cells, pad = 0.04 * (high - low);
    struct svg_axis axis =
        svg_axis_make(low - pad, high + pad, BAR_LABEL, BAR_WIDTH - BAR_VALUE, 5);
    const char *title =
        arena_printf(c->arena, "%s %s: mean, standard deviation and each seed", task, metric);
    if (!title) return mem_error(err, "plot", 1);
    svg_open(out, BAR_WIDTH, bars_height(c), title);
    svg_axis_below(out, &axis, BAR_TOP, bottom);
    if (c->n_cells > 1 && m[0].sample.n)
        buffer_printf(
            out,
            "<line class=\"first\" x1=\"%.1f\" x2=\"%.1f\" y1=\"%d\" y2=\"%.1f\"/>\n",
            svg_place(&axis, m[0].sample.mean), svg_place(&axis, m[0].sample.mean),
            BAR_TOP, bottom);
    for (size_t i = 0; i < c->n_cells; i++)
        put_bar(c, i, &m[i], x + i * c->n_seeds, &axis, out);
    svg_close(out);
    return ST_OK;
}

static enum status put_task(const struct compare *c, const struct task_metrics *t,
                            double top, struct buffer *out, struct error *err)
{
    buffer_printf(
        out,
        "<g transform=\"translate(0 %.0f)\"><text class=\"title\" x=\"%d\" y=\"18\">",
        top, BAR_LABEL);
    svg_text_cut(out, t->task, LABEL_CHARS);
    buffer_puts(out, " ");
    svg_text(out, compare_main_metric(c, t));
    buffer_printf(out, "</text>\n<g transform=\"translate(0 %d)\">", FILE_TITLE);
    TRY(plot_bars(c, c->on[0], t->task, compare_main_metric(c, t), out, err));
    buffer_puts(out, "</g></g>\n");
    return ST_OK;
}

enum status plot_bars_file(const struct compare *c, struct buffer *out, struct error *err)
{
    struct task_metrics *tasks;
    size_t n, drawn = 0;
    TRY(compare_tasks(c, c->on[0], &tasks, &n, err));
    for (size_t i = 0; i < n; i++) drawn += tasks[i].n > 0;
    double each = FILE_TITLE + bars_height(c), top = 0;
    svg_open_file(out, BAR_WIDTH, each * (double)drawn + FILE_GAP, c->name);
    for (size_t i = 0; i < n; i++) {
        if (!tasks[i].n) continue;
        TRY(put_task(c, &tasks[i], top, out, err));
        top += each;
    }
    svg_close(out);
    return out->failed ? mem_error(err, "compare.svg", out->n) : ST_OK;
}

/* ---- curves ---- */

/* Names a value in metrics.jsonl: ("valid", {"tasks", "click", "auc"}). */
struct plot_path {
    const char *kind;
    const char *key[3]; /* NULL ends */
};

struct point {
    double step, value;
};

struct curve {
    struct point *v;
    size_t n;
};

static bool read_point(const json_t *line, const struct plot_path *path,
                       struct point *out)
{
    const char *kind = json_string_value(json_object_get(line, "kind"));
    if (!kind || strcmp(kind, path->kind) != 0) return false;
    const json_t *value = line;
    for (size_t i = 0; i < 3 && path->key[i]; i++)
        value = json_object_get(value, path->key[i]);
    *out = (struct point){json_number_value(json_object_get(line, "step")),
                          json_number_value(value)};
    return json_is_number(value);
}

static enum status read_curve(const struct compare *c, const struct compare_run *r,
                              const struct plot_path *path, struct curve *out,
                              struct error *err)
{
    size_t n = json_array_size(r->lines);
    *out = (struct curve){arena_take(c->arena, n + 1, sizeof *out->v), 0};
    if (!out->v) return mem_error(err, "curve", n * sizeof *out->v);
    for (size_t i = 0; i < n; i++)
        if (read_point(json_array_get(r->lines, i), path, &out->v[out->n])) out->n++;
    return ST_OK;
}

static int by_step(const void *a, const void *b)
{
    double x = ((const struct point *)a)->step, y = ((const struct point *)b)->step;
    return (x > y) - (x < y);
}

/* Between two points by a straight line. The step lies inside of the curve. */
static double value_at(const struct curve *curve, double step)
{
    size_t low = 0, high = curve->n - 1; /* v[low].step <= step <= v[high].step */
    while (high - low > 1) {
        size_t mid = low + (high - low) / 2;
        *(curve->v[mid].step <= step ? &low : &high) = mid;
    }
    const struct point *a = &curve->v[low], *b = &curve->v[high];
    if (step <= a->step || b->step <= a->step) return a->value;
    return a->value + (b->value - a->value) * (step - a->step) / (b->step - a->step);
}

/* The mean over the seeds, at the steps of any of them, as far as all of them
 * reach: seeds may end an epoch at other steps, or stop early. */
static enum status mean_curve(const struct compare *c, const struct curve *seeds,
                              struct curve *out, struct error *err)
{
    size_t n = 0, kept = 0;
    double first = -INFINITY, last = INFINITY;
    for (size_t k = 0; k < c->n_seeds; k++) n += seeds[k].n;
    *out = (struct curve){arena_take(c->arena, n + 1, sizeof *out->v), 0};
    if (!out->v) return mem_error(err, "curve", n * sizeof *out->v);
    for (size_t k = 0; k < c->n_seeds; k++) {
        if (!seeds[k].n) continue;
        memcpy(out->v + kept, seeds[k].v, seeds[k].n * sizeof *out->v);
        kept += seeds[k].n;
        first = fmax(first, seeds[k].v[0].step);
        last = fmin(last, seeds[k].v[seeds[k].n - 1].step);
    }
    qsort(out->v, n, sizeof *out->v, by_step);
    for (size_t i = 0; i < n; i++) {
        double step = out->v[i].step, sum = 0;
        size_t m = 0;
        bool again = out->n && out->v[out->n - 1].step == step;
        if (again || step < first || step > last) continue;
        for (size_t k = 0; k < c->n_seeds; k++)
            if (seeds[k].n && ++m) sum += value_at(&seeds[k], step);
        out->v[out->n++] = (struct point){step, sum / (double)m};
    }
    return ST_OK;
}

static void widen(const struct curve *curve, double low[2], double high[2])
{
    for (size_t i = 0; i < curve->n; i++) {
        const double xy[] = {curve->v[i].step, curve->v[i].value};
        for (size_t k = 0; k < 2; k++) {
            low[k] = fmin(low[k], xy[k]);
            high[k] = fmax(high[k], xy[k]);
        }
    }
}

static void put_line(const struct curve *curve, const char *class,
                     const struct svg_axis *x, const struct svg_axis *y,
                     struct buffer *out)
{
    if (curve->n < 2) return;
    size_t stride = (curve->n + MAX_POINTS - 1) / MAX_POINTS;
    buffer_printf(out, "<polyline class=\"%s\" points=\"", class);
    for (size_t i = 0; i < curve->n; i++)
        if (i % stride == 0 || i + 1 == curve->n)
            buffer_printf(out, "%.1f,%.1f ", svg_place(x, curve->v[i].step),
                          svg_place(y, curve->v[i].value));
    buffer_puts(out, "\"/>");
}

static void put_curves(const struct compare *c, const struct curve *seeds,
                       const struct curve *means, const char *title, struct buffer *out)
{
    double low[2] = {INFINITY, INFINITY}, high[2] = {-INFINITY, -INFINITY};
    bool thin = c->n_seeds > 1 && c->n_runs <= THIN_RUNS;
    for (size_t i = 0; thin && i < c->n_runs; i++) widen(&seeds[i], low, high);
    for (size_t i = 0; i < c->n_cells; i++) widen(&means[i], low, high);
    double bottom = CURVE_HEIGHT - CURVE_BOTTOM, pad = 0.03 * (high[1] - low[1]);
    struct svg_axis x = svg_axis_make(low[0], high[0], CURVE_LEFT, CURVE_WIDTH - 16, 5);
    struct svg_axis y = svg_axis_make(low[1] - pad, high[1] + pad, bottom, CURVE_TOP, 5);
    svg_open(out, CURVE_WIDTH, CURVE_HEIGHT, title);
    buffer_printf(out, "<text class=\"title\" x=\"%d\" y=\"14\">", CURVE_LEFT);
    svg_text_cut(out, title, 60);
    buffer_puts(out, "</text>\n");
    svg_axis_below(out, &x, CURVE_TOP, bottom);
    svg_axis_left(out, &y, CURVE_LEFT, CURVE_WIDTH - 16);
    for (size_t i = 0; i < c->n_cells; i++) {
        char colour[COLOUR];
        buffer_printf(out, "<g style=\"--c:%s\"><title>", colour_of(c, i, colour));
        svg_text(out, c->cells[i].label);
        buffer_puts(out, "</title>");
        for (size_t k = 0; thin && k < c->n_seeds; k++)
            put_line(&seeds[i * c->n_seeds + k], "thin", &x, &y, out);
        put_line(&means[i], "curve", &x, &y, out);
        buffer_puts(out, "</g>\n");
    }
    svg_close(out);
}

/* A value over steps: the mean of a cell's seeds, and each seed as a thin line. */
static enum status plot_curves(const struct compare *c, const struct plot_path *path,
                               const char *title, struct buffer *out, struct error *err)
{
    struct curve *seeds = arena_take(c->arena, c->n_runs, sizeof *seeds);
    struct curve *means = arena_take(c->arena, c->n_cells, sizeof *means);
    if (!seeds || !means) return mem_error(err, "curves", c->n_runs * sizeof *seeds);
    size_t longest = 0;
    for (size_t i = 0; i < c->n_runs; i++)
        TRY(read_curve(c, &c->runs[i], path, &seeds[i], err));
    for (size_t i = 0; i < c->n_cells; i++) {
        TRY(mean_curve(c, seeds + i * c->n_seeds, &means[i], err));
        if (means[i].n > longest) longest = means[i].n;
    }
    if (longest > 1) put_curves(c, seeds, means, title, out);
    return ST_OK;
}

/* Which colour is which cell, in lines of the picture's width; gives their height. */
static double put_legend(const struct compare *c, struct buffer *out)
{
    double x = CURVE_LEFT, y = FILE_TITLE - 8;
    for (size_t i = 0; i < c->n_cells; i++) {
        char colour[COLOUR];
        size_t chars = strlen(c->cells[i].label);
        double width =
            LEGEND_GAP + LEGEND_CHAR * (double)(chars < LABEL_CHARS ? chars : LABEL_CHARS);
        if (i && x + width > FILE_COLUMNS * CURVE_WIDTH) {
            x = CURVE_LEFT;
            y += FILE_TITLE;
        }
        buffer_printf(out,
                      "<g style=\"--c:%s\"><rect class=\"mean\" x=\"%.0f\" y=\"%.0f\" "
                      "width=\"10\" height=\"10\"/></g><text x=\"%.0f\" y=\"%.0f\">",
                      colour_of(c, i, colour), x, y - 9, x + 15, y);
        svg_text_cut(out, c->cells[i].label, LABEL_CHARS);
        buffer_puts(out, "</text>\n");
        x += width;
    }
    return y + 8;
}

/* *n: place of the next one, which grows when there is something to draw. */
static enum status put_task_curves(const struct compare *c, const struct task_metrics *t,
                                   double top, size_t *n, struct buffer *out,
                                   struct error *err)
{
    const char *metric = compare_main_metric(c, t);
    const struct plot_path path = {"valid", {"tasks", t->task, metric}};
    const char *title = arena_printf(c->arena, "%s: %s over steps", t->task, metric);
    struct buffer one = {0};
    if (!title) return mem_error(err, "curves", 1);
    enum status st = plot_curves(c, &path, title, &one, err);
    if (st == ST_OK && one.n) {
        buffer_printf(out, "<g transform=\"translate(%zu %.0f)\">",
                      *n % FILE_COLUMNS * CURVE_WIDTH,
                      top + (double)(*n / FILE_COLUMNS) * CURVE_HEIGHT);
        buffer_puts(out, one.text);
        buffer_puts(out, "</g>\n");
        ++*n;
    }
    if (one.failed) st = mem_error(err, "curves", one.n);
    buffer_close(&one);
    return st;
}

enum status plot_curves_file(const struct compare *c, struct buffer *out, struct error *err)
{
    struct task_metrics *tasks;
    size_t n, drawn = 0;
    struct buffer body = {0};
    TRY(compare_tasks(c, c->on[0], &tasks, &n, err));
    double top = put_legend(c, &body);
    enum status st = ST_OK;
    for (size_t i = 0; i < n && st == ST_OK; i++)
        if (tasks[i].n) st = put_task_curves(c, &tasks[i], top, &drawn, &body, err);
    size_t rows = (drawn + FILE_COLUMNS - 1) / FILE_COLUMNS;
    if (st == ST_OK && body.failed) st = mem_error(err, "curves.svg", body.n);
    if (st == ST_OK && drawn) {
        svg_open_file(out, FILE_COLUMNS * CURVE_WIDTH, top + (double)rows * CURVE_HEIGHT, c->name);
        buffer_puts(out, body.text);
        svg_close(out);
        if (out->failed) st = mem_error(err, "curves.svg", out->n);
    }
    buffer_close(&body);
    return st;
}
