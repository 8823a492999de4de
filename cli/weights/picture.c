#include "cli/weights/picture.h"

#include <stdlib.h>
#include <string.h>

#include "cli/compare/compare_svg.h"
#include "cli/weights/result.h"
#include "common/base/os/file.h"
#include "common/base/smaller.h"

/* Sizes in pixels. */
enum {
    WIDTH = 720,
    HEAD = 76,
    PANEL = 380,
    LEFT = 76,
    RIGHT = WIDTH - 20,
    TOP = 8,
    BOTTOM = PANEL - 48,
    LEGEND_GAP = 36,
    LEGEND_CHAR = 6,
    TITLE_CHARS = 96,
    MOST_DOTS = 500 /* a panel draws only the first so many trials, which are spread evenly */
};

static const char style[] = "<style>\n"
                            ".trial{fill:#4477aa;fill-opacity:.55}\n"
                            ".trial.out{fill:var(--soft);fill-opacity:.3}\n"
                            ".band{fill:#4477aa;fill-opacity:.16}\n"
                            "polyline.front{stroke:#4477aa;stroke-width:2}\n"
                            ".bound{stroke:var(--ink);stroke-dasharray:5 4}\n"
                            ".zero{stroke:var(--soft)}\n"
                            "</style>\n";
static const char valid_colour[] = "#ee7733", eval_colour[] = "#228833";

/* A trial's changes in a panel's metric and in the goal. */
struct point {
    struct change x, y;
};

struct panel {
    const struct search *search;
    size_t measure; /* the metric on the x axis */
    struct svg_axis x, y;
    struct point *front; /* [n_trials] the trials on the Pareto front */
    size_t n_front;
    struct buffer *out;
};

static struct point trial_point(const struct panel *p, size_t trial)
{
    return (struct point){search_change(p->search, trial, p->measure), search_change(p->search, trial, 0)};
}

static struct point outcome_point(const struct panel *p, const struct outcome *outcomes)
{
    return (struct point){outcomes[p->measure].change, outcomes[0].change};
}

static bool exists(struct point at)
{
    return !isnan(at.x.mean) && !isnan(at.y.mean);
}

/* ---- the front: trials that no other beats in both measures ---- */

static int by_descending_x(const void *left, const void *right)
{
    const struct point *a = left, *b = right;
    if (a->x.mean != b->x.mean) return a->x.mean > b->x.mean ? -1 : 1;
    return (a->y.mean < b->y.mean) - (a->y.mean > b->y.mean);
}

/* Mirrors the axes on which less is better. */
static struct point mirrored(const struct panel *p, struct point at)
{
    at.x.mean *= p->search->goal->measures[p->measure].sign;
    at.y.mean *= p->search->goal->measures[0].sign;
    return at;
}

static void find_front(struct panel *p)
{
    size_t n = 0;
    double best = -INFINITY;
    for (size_t t = 0; t < p->search->n_trials; t++)
        if (exists(trial_point(p, t))) p->front[n++] = mirrored(p, trial_point(p, t));
    qsort(p->front, n, sizeof *p->front, by_descending_x);
    p->n_front = 0;
    for (size_t i = 0; i < n; i++) {
        if (p->front[i].y.mean <= best) continue;
        best = p->front[i].y.mean;
        p->front[p->n_front++] = mirrored(p, p->front[i]);
    }
}

/* ---- axes ---- */

struct extent {
    double low, high;
};

static void cover(struct extent *e, double mean, double error)
{
    e->low = fmin(e->low, mean - error);
    e->high = fmax(e->high, mean + error);
}

static void cover_point(struct extent *x, struct extent *y, struct point at)
{
    cover(x, at.x.mean, at.x.error);
    cover(y, at.y.mean, at.y.error);
}

static struct svg_axis axis_of(struct extent e, double from, double to)
{
    enum { TICKS = 6 };
    double pad = 0.05 * (e.high - e.low);
    return svg_axis_make(e.low - pad, e.high + pad, from, to, TICKS);
}

/* Chooses the axes so that they show the Pareto front, the chosen trial and the baseline. Trials far from those are
 * left out. */
static void make_axes(struct panel *p)
{
    const struct search *s = p->search;
    struct extent x = {0}, y = {0};
    for (size_t i = 0; i < p->n_front; i++) cover_point(&x, &y, p->front[i]);
    cover_point(&x, &y, outcome_point(p, s->valid));
    if (s->eval) cover_point(&x, &y, outcome_point(p, s->eval));
    if (goal_is_constraint(s->goal, p->measure)) cover(&x, s->bounds[p->measure], 0);
    p->x = axis_of(x, LEFT, RIGHT);
    p->y = axis_of(y, BOTTOM, TOP);
}

static void put_line(struct buffer *out, const char *kind, double x1, double y1, double x2, double y2)
{
    buffer_printf(out, "<line class=\"%s\" x1=\"%.1f\" y1=\"%.1f\" x2=\"%.1f\" y2=\"%.1f\"/>\n", kind, x1, y1, x2, y2);
}

static void put_axis_name(const struct panel *p, size_t measure, int x, int y, int angle)
{
    buffer_printf(p->out,
                  "<text transform=\"translate(%d %d) rotate(%d)\" "
                  "text-anchor=\"middle\">change in ",
                  x, y, angle);
    svg_text(p->out, p->search->goal->measures[measure].name);
    buffer_puts(p->out, "</text>\n");
}

static void put_axes(const struct panel *p)
{
    double x0 = svg_place(&p->x, 0), y0 = svg_place(&p->y, 0);
    svg_axis_below(p->out, &p->x, TOP, BOTTOM);
    svg_axis_left(p->out, &p->y, LEFT, RIGHT);
    put_line(p->out, "zero", x0, TOP, x0, BOTTOM);
    put_line(p->out, "zero", LEFT, y0, RIGHT, y0);
    put_axis_name(p, p->measure, (LEFT + RIGHT) / 2, PANEL - 14, 0);
    put_axis_name(p, 0, 18, (TOP + BOTTOM) / 2, -90);
    if (!goal_is_constraint(p->search->goal, p->measure)) return;
    double bound = svg_place(&p->x, p->search->bounds[p->measure]);
    put_line(p->out, "bound", bound, TOP, bound, BOTTOM);
}

/* ---- marks ---- */

static void put_front_point(const struct panel *p, size_t i, double errors)
{
    struct point at = p->front[i];
    buffer_printf(p->out, "%.1f,%.1f ", svg_place(&p->x, at.x.mean), svg_place(&p->y, at.y.mean + errors * at.y.error));
}

static void put_front(const struct panel *p)
{
    buffer_puts(p->out, "<polygon class=\"band\" points=\"");
    for (size_t i = 0; i < p->n_front; i++) put_front_point(p, i, 1);
    for (size_t i = p->n_front; i-- > 0;) put_front_point(p, i, -1);
    buffer_puts(p->out, "\"/>\n<polyline class=\"front\" points=\"");
    for (size_t i = 0; i < p->n_front; i++) put_front_point(p, i, 0);
    buffer_puts(p->out, "\"/>\n");
}

static void put_trial(const struct panel *p, size_t trial)
{
    struct point at = trial_point(p, trial);
    double x = svg_place(&p->x, at.x.mean), y = svg_place(&p->y, at.y.mean);
    if (!(x >= LEFT && x <= RIGHT && y >= TOP && y <= BOTTOM)) return;
    buffer_printf(p->out, "<circle class=\"trial%s\" cx=\"%.1f\" cy=\"%.1f\" r=\"2\"><title>",
                  search_is_feasible(p->search, trial) ? "" : " out", x, y);
    result_put_params(p->search, trial, "", p->out); /* names and numbers need no escaping */
    buffer_puts(p->out, "</title></circle>\n");
}

static void put_cross(const struct panel *p, struct point at, const char *colour)
{
    if (!exists(at)) return;
    double x = svg_place(&p->x, at.x.mean), y = svg_place(&p->y, at.y.mean);
    double dx = svg_place(&p->x, at.x.mean + at.x.error) - x;
    double dy = svg_place(&p->y, at.y.mean + at.y.error) - y;
    buffer_printf(p->out, "<g style=\"--c:%s\">", colour);
    put_line(p->out, "bar", x - dx, y, x + dx, y);
    put_line(p->out, "bar", x, y - dy, x, y + dy);
    buffer_printf(p->out, "<circle class=\"mean\" cx=\"%.1f\" cy=\"%.1f\" r=\"4.5\"/></g>\n", x, y);
}

static void put_panel(struct panel *p, size_t top)
{
    const struct search *s = p->search;
    find_front(p);
    make_axes(p);
    buffer_printf(p->out, "<g transform=\"translate(0 %zu)\">\n", top);
    put_axes(p);
    put_front(p);
    for (size_t t = 0; t < smaller(s->n_trials, MOST_DOTS); t++) put_trial(p, t);
    if (s->eval) put_cross(p, outcome_point(p, s->eval), eval_colour);
    put_cross(p, outcome_point(p, s->valid), valid_colour);
    buffer_puts(p->out, "</g>\n");
}

/* ---- the file ---- */

/* Draws an entry of the legend, and returns the x of the next one. */
static int put_legend_entry(struct buffer *out, int x, const char *colour, const char *text)
{
    buffer_printf(out, "<circle cx=\"%d\" cy=\"38\" r=\"4.5\" fill=\"%s\"/>", x + 5, colour);
    buffer_printf(out, "<text x=\"%d\" y=\"42\">%s</text>\n", x + 14, text);
    return x + LEGEND_GAP + (int)strlen(text) * LEGEND_CHAR;
}

static void put_head(const struct search *s, const char *title, struct buffer *out)
{
    buffer_printf(out, "%s<text class=\"title\" x=\"%d\" y=\"20\">", style, LEFT);
    svg_text_cut(out, title, TITLE_CHARS);
    buffer_puts(out, "</text>\n");
    int x = put_legend_entry(out, LEFT, "#4477aa", "feasible trial");
    x = put_legend_entry(out, x, "#aab", "other trial");
    x = put_legend_entry(out, x, valid_colour,
                         s->feasible ? "chosen, on validation rows" : "closest, on validation rows");
    if (s->eval) put_legend_entry(out, x, eval_colour, "the same on evaluation rows");
    buffer_printf(out,
                  "<text class=\"tick\" x=\"%d\" y=\"62\">The line joins the best trade-offs. "
                  "Its band and the bars are one standard error.%s</text>\n",
                  LEFT, s->goal->n_constraints ? " The dashed line is the bound." : "");
}

static void put_picture(const struct search *s, const char *title, struct point *scratch, struct buffer *out)
{
    size_t n_tried = s->goal->n_tried, n_panels = n_tried > 1 ? n_tried - 1 : 1;
    svg_open_file(out, WIDTH, (double)(HEAD + n_panels * PANEL), title);
    put_head(s, title, out);
    for (size_t i = 0; i < n_panels; i++) {
        struct panel p = {.search = s, .measure = n_tried > 1 ? i + 1 : 0, .front = scratch, .out = out};
        put_panel(&p, HEAD + i * PANEL);
    }
    svg_close(out);
}

enum status picture_write(const struct search *s, const char *path, struct error *err)
{
    const struct goal *g = s->goal;
    struct buffer title = {0}, svg = {0};
    struct point *scratch = mem_array(s->n_trials, sizeof *scratch);
    buffer_printf(&title, "%s with ", g->settings->ranking.scores.key[g->score]);
    result_put_params(s, s->chosen, "", &title);
    buffer_printf(&title, ", against %s%s", g->baseline_name,
                  g->baseline_is_task ? "" : " with the configured weights");
    bool ready = scratch && !title.failed;
    if (ready) put_picture(s, title.text, scratch, &svg);
    enum status st = ready && !svg.failed ? file_write_atomic(path, svg.text, svg.n, err) : mem_error(err, path, svg.n);
    buffer_close(&svg);
    buffer_close(&title);
    mem_free(scratch);
    return st;
}
