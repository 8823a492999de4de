/* Decides which passes form one period, and how many rows a period usually has. It may use only
 * what the journal records, so that a replay has the same periods. */
#include "worker/guard/periods.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/text/duration.h"
#include "common/math/fmath.h"

static const double MINUTE = 60, HOUR = 3600, DAY = 24 * 3600;
static const double LEAST_SHORTFALL = 0.5; /* least reported -log(rows / expected rows); 0.5 is 40 % missing */
enum { LEAST_PERIODS = 3, LEAST_ROWS = 30, REMEMBERED = 72 };

static size_t n_kept(const struct periods *p)
{
    return p->n < PERIODS_KEPT ? p->n : PERIODS_KEPT;
}

/* Returns the period that lies `ago` periods before the current one. */
static struct period *period_ago(struct periods *p, size_t ago)
{
    return &p->v[(p->n - 1 - ago) % PERIODS_KEPT];
}

/* ---- which passes belong together ---- */

/* Returns a hash that is equal for the files that one job of Spark, Hive or Flink writes: those of a partition such
 * as hour=4, or files whose names differ only in the number of the part. Folders without a digit, such as
 * country=de, do not divide time. The result is 0 for a file that stands alone. */
static uint64_t name_writing(const char *path)
{
    static const char digits[] = "0123456789";
    uint64_t folder = 1;
    bool in_partition = false;
    for (size_t n; path[n = strcspn(path, "/")]; path += n + 1) {
        if (strcspn(path, digits) >= n) continue;
        folder = hash_bytes(path, n, folder);
        in_partition = strcspn(path, "=") < n;
    }
    if (in_partition) return folder;
    if (strncmp(path, "part", strlen("part")) != 0) return 0;
    path += strcspn(path, digits);
    path += strspn(path, digits);
    return hash_bytes(path, strlen(path), folder);
}

/* For a log without data.time: whether a pass belongs to the current period, judging by when its file was written.
 * That time misleads if many files were written in one burst, which may be a copy of many hours of the log. So it is
 * trusted only if the period began after a pause, or if the file came at least a minute after the previous one.
 * Otherwise the file's path must show that the same batch job or partition wrote it. */
static bool is_written_with(const struct periods *p, const struct pass_origin *from)
{
    if (from->written >= p->end || from->written < p->end - 2 * HOUR) return false;
    if (p->follows_pause || from->written - p->written >= MINUTE) return true;
    return p->writing && p->writing == name_writing(from->path);
}

/* Whether a pass belongs to the current period. A pass of late rows does too. But one that is over a day earlier
 * begins a new period. Otherwise a period whose clock was wrongly far ahead would take in all later passes. */
static bool is_in_open_period(struct periods *p, const struct pass_origin *from)
{
    if (!p->n) return false;
    /* A pass that continues a delivery stays in the current period, unless all its rows are later than that period.
     * The comparison is negated because `earliest` is NaN without data.time. */
    if (from->continues && !(from->earliest >= p->end)) return true;
    const struct period *open = period_ago(p, 0);
    if (isnan(from->earliest) != isnan(open->earliest)) return false;
    if (isnan(from->earliest)) return is_written_with(p, from);
    double time = fmax((from->earliest + from->latest) / 2, from->latest - HOUR / 2);
    return time < p->end && time > open->earliest - DAY;
}

/* ---- how many rows are usual ---- */

/* Finds the newest finished period that overlaps these times. Returns how many periods ago it is, or 0. */
static size_t find_period(struct periods *p, double from, double to)
{
    for (size_t ago = 1; ago < n_kept(p); ago++)
        if (period_ago(p, ago)->earliest <= to && period_ago(p, ago)->latest >= from) return ago;
    return 0;
}

/* Finds the period at the same time of day, `days` days before the current one. Returns how many periods ago it is,
 * or 0 if there is none. Without data.time, each period is assumed to be an hour. */
static size_t days_before(struct periods *p, size_t days)
{
    const struct period *open = period_ago(p, 0);
    double middle = (open->earliest + open->latest) / 2 - (double)days * DAY;
    size_t ago = isnan(middle) ? 24 * days : find_period(p, middle - HOUR / 4, middle + HOUR / 4);
    return ago + 1 < n_kept(p) ? ago : 0;
}

/* Returns how many rows the current period should have: the lowest of the forecasts from the same time a day and a
 * week before. Each gives two forecasts: its own number of rows, and the previous period's rows times the change
 * that was seen then. The second adapts to a weekend or a lasting loss of traffic. */
static double expected_rows(struct periods *p)
{
    double previous = period_ago(p, 1)->rows, lowest = HUGE_VAL;
    for (size_t days = 1; days <= 7; days += 6) {
        size_t ago = days_before(p, days);
        if (!ago) continue;
        double then = period_ago(p, ago)->rows;
        lowest = fmin(lowest, then * fmin(previous / period_ago(p, ago + 1)->rows, 1));
    }
    return lowest < HUGE_VAL ? lowest : fmin(previous, period_ago(p, 2)->rows);
}

/* Reports missing rows if the current period has far fewer than expected. Each period is checked only once. The
 * threshold grows with how far this log's periods usually fall below their forecasts. */
static void check_row_count(struct periods *p, const char *which, struct period_news *news)
{
    if (p->counted == p->n || p->n < LEAST_PERIODS) return;
    p->counted = p->n;
    double rows = period_ago(p, 0)->rows, expected = expected_rows(p);
    double n = fmin((double)p->n, REMEMBERED), shortfall = fmath_log(expected / rows);
    double limit = 4 * sqrt(p->shortfall + 0.25 / n + 1 / expected);
    double capped = fmax(fmin(shortfall, limit), 0);
    p->shortfall += (capped * capped - p->shortfall) / n;
    if (shortfall < fmax(limit, LEAST_SHORTFALL) || expected < LEAST_ROWS) return;
    news->rule = "missing_rows";
    snprintf(news->why, sizeof news->why, "%s has %.0f rows, but about %.0f are usual; files may be missing", which,
             rows, expected);
}

/* Whether the log was also silent at these times of the day or the week before. */
static bool is_usual_silence(struct periods *p, double from, double to)
{
    double oldest = period_ago(p, n_kept(p) - 1)->earliest, margin = (to - from) / 4;
    for (double lag = DAY; lag <= 7 * DAY; lag += 6 * DAY)
        if (from - lag > oldest && !find_period(p, from + margin - lag, to - margin - lag)) return true;
    return false;
}

/* Reports an unusually long time without rows before the current period. A gap does not count if rows for it have
 * arrived earlier, out of order, or if the log is usually silent then. */
static void find_gap(struct periods *p, struct period_news *news)
{
    char text[DURATION_SIZE];
    if (p->n <= LEAST_PERIODS) return;
    const struct period *last = period_ago(p, 1);
    double from = last->latest, to = period_ago(p, 0)->earliest;
    double usual = fmax(last->earliest - period_ago(p, 2)->latest, 0);
    bool is_long = to - from > usual + fmax(last->latest - last->earliest, HOUR) / 2;
    /* A log with few rows has gaps in time by chance. */
    if (!is_long || last->rows < LEAST_ROWS) return;
    bool is_explained = find_period(p, from + 1, to) || is_usual_silence(p, from, to);
    if (is_explained) return;
    news->rule = "time_gap";
    snprintf(news->why, sizeof news->why, "the log has no rows for the %s before it; files may be missing",
             duration_text(round(to - from), text));
}

static double begun_ago(const struct periods *p, size_t ago)
{
    return p->begun[(p->n - 1 - ago) % PERIODS_KEPT];
}

/* Counts the periods of the log that are missing just before the current one. It finds the last earlier period that
 * has at least a tenth as many rows as the current one, and counts how many periods would fit between the two. For
 * the length of a period, it takes the starts of that earlier period and of the two before it, and uses the shorter
 * distance between them, since the longer one may include another gap. */
static uint32_t count_missing(struct periods *p)
{
    size_t ago = 1;
    while (ago < n_kept(p) && 10 * period_ago(p, ago)->rows < period_ago(p, 0)->rows) ago++;
    if (ago + 2 >= n_kept(p)) return 0;
    double step = fmin(begun_ago(p, ago) - begun_ago(p, ago + 1), begun_ago(p, ago + 1) - begun_ago(p, ago + 2));
    double steps = round((begun_ago(p, 0) - begun_ago(p, ago)) / fmax(step, HOUR));
    return (uint32_t)fmin(fmax(steps, (double)ago), PERIODS_KEPT) - 1;
}

struct period_news periods_add(struct periods *p, const struct pass_origin *from, double rows)
{
    struct period_news news = {.begins = !is_in_open_period(p, from)};
    if (news.begins) {
        check_row_count(p, "the period before it", &news);
        p->follows_pause = p->n && from->written - p->written >= 5 * MINUTE;
        p->begun[p->n % PERIODS_KEPT] = isnan(from->earliest) ? from->written : from->earliest;
        p->v[p->n++ % PERIODS_KEPT] = (struct period){from->earliest, from->latest, 0, 0};
        p->end =
            isnan(from->earliest) ? from->written + HOUR - MINUTE : fmax(from->earliest + HOUR - MINUTE, from->latest);
        find_gap(p, &news);
    }
    struct period *open = period_ago(p, 0);
    open->latest = fmax(open->latest, from->latest);
    open->rows += rows;
    open->passes++;
    p->written = from->written;
    p->writing = name_writing(from->path);
    news.gap = count_missing(p);
    /* The check for missing rows normally runs when the next period begins. To report sooner, it already runs once
     * the current period has as many passes as each of the two before it. */
    if (p->n < LEAST_PERIODS || from->has_more) return news;
    bool has_usual_passes = open->passes >= period_ago(p, 1)->passes && open->passes >= period_ago(p, 2)->passes;
    if (has_usual_passes) check_row_count(p, "its period", &news);
    return news;
}
