/* Decides how long a delivery waits for its late labels in an event log. A delivery whose times are far ahead of the
 * log's clock is the hard case. If its times are wrong, no events will come; if the traffic has only paused, they
 * will. So it waits, unless other evidence shows that its times are wrong. */
#include "data/prepared/follow/joins/patience.h"

#include <math.h>

/* Returns the present time of the training log. Before its first delivery, that is the event log's watermark. */
static double present(const struct waiting_rows *w)
{
    double now = log_clock_now(w->clock);
    return isnan(now) ? w->watermark : now;
}

/* Whether the rows' times are far ahead of both the log's clock and the host's. The host's clock is ignored if the
 * log is ahead of it too. */
static bool is_ahead_of_host(const struct waiting_rows *w, double seconds)
{
    return w->rows.first > present(w) + log_clock_reach(w->clock) && w->rows.first > w->time_of_day + seconds &&
           present(w) <= w->time_of_day + seconds;
}

/* Whether the rows' times are wrong: the event log has advanced, but is still far behind them. In a
 * real pause of the traffic it would have stood still. Rows whose time agrees with the host's clock are
 * always believed. */
static bool has_log_gone_on_elsewhere(const struct waiting_rows *w)
{
    double reach = log_clock_reach(w->clock);
    return w->watermark > present(w) + w->cfg->wait + reach && w->watermark < w->rows.first - reach &&
           fabs(w->rows.last - w->time_of_day) > reach;
}

double patience_end(const struct waiting_rows *w)
{
    const struct events_cfg *cfg = w->cfg;
    double reach = log_clock_reach(w->clock), longest = cfg->wait + cfg->delay;
    if (isnan(w->rows.last) || w->watermark > w->rows.last + cfg->wait) return -INFINITY;
    if (is_ahead_of_host(w, FUTURE_S) || has_log_gone_on_elsewhere(w)) return -INFINITY;
    if (is_ahead_of_host(w, reach)) return w->since + cfg->timeout;
    /* The rows wait for events.timeout after the time at which their last events are due (`expected`). For old rows,
     * as in a backfill, that time is long past. The timeout then counts from the start of the wait, or from the
     * event log's last advance, so that it does not expire while that log is catching up. */
    double expected = w->now + (w->rows.last + longest - w->time_of_day);
    double stalled = fmax(w->since, fmax(expected, w->advanced_at));
    return fmin(stalled, w->since + longest) + cfg->timeout;
}
