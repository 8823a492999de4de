#include "worker/retrieval/session_trends.h"

#include "common/base/log.h"
#include "common/base/mem.h"
#include "data/prepared/items/collect.h"
#include "data/prepared/items/item_rows.h"
#include "data/prepared/retrieval/popularity.h"

/* Whether training corrects for items that are rising or falling in popularity. Without shuffling it need not,
 * because the model then learns the newest rows last. The trends are computed from the catalogue's list of recent
 * positive rows, so a run that began without that list stays without the correction when it resumes. */
static bool has_trends(const struct session *s)
{
    const struct settings *settings = s->spec.settings;
    return s->catalogue && settings->retrieve->bias && settings->data.shuffle && catalogue_latest(s->catalogue)->n;
}

static enum status take_trends(struct session *s, struct catalogue *rows, double *half_life, struct error *err)
{
    const size_t n = catalogue_size(rows);
    float *trends = mem_array(n, sizeof *trends);
    if (!trends) return mem_error(err, "the trends of the items", n * sizeof *trends);
    enum status st = popularity_trends(rows, trends, half_life, err);
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        uint32_t place = catalogue_find(s->catalogue, catalogue_id(rows, i));
        if (place != SET_NONE) s->items->pool.trend[place] = trends[i];
    }
    mem_free(trends);
    return st;
}

/* Makes a catalogue with the session's items and none of their rows. */
static enum status list_items(const struct session *s, struct catalogue **out, struct error *err)
{
    size_t n_columns;
    const char *const *columns = catalogue_columns(s->catalogue, &n_columns);
    uint32_t place;
    TRY(catalogue_create(columns, n_columns, out, err));
    bool is_table = s->spec.settings->retrieve->catalogue == CATALOGUE_TABLE;
    for (size_t i = 0; is_table && i < catalogue_size(s->catalogue); i++)
        TRY(catalogue_list(*out, catalogue_id(s->catalogue, i), &place, err));
    return ST_OK;
}

/* Computes the items' trends in popularity from only the rows being learnt: those of `pass`, or the training data if
 * it is NULL. It counts them in a temporary catalogue, because the session's catalogue also includes the rows of
 * earlier runs and passes. */
static enum status take_from_rows(struct session *s, const struct dataset *pass, double *half_life, struct error *err)
{
    struct collection own = {.skips_learnt = true};
    enum status st = team_agree(s->team, list_items(s, &own.catalogue, err), err);
    if (st == ST_OK) st = pass ? collect_pass(pass, &own, err) : collect_log(s->train, NULL, NULL, &own, err);
    if (st == ST_OK) st = team_agree(s->team, take_trends(s, own.catalogue, half_life, err), err);
    catalogue_destroy(own.catalogue);
    return st;
}

static void log_half_life(double half_life)
{
    const struct unit {
        const char *name;
        double seconds;
    } units[] = {{"d", 86400}, {"h", 3600}, {"min", 60}, {"s", 1}}, *u = units;
    while (u->seconds > 1 && half_life < 2 * u->seconds) u++;
    log_line(
        LOG_DETAIL, "data",
        "the items' popularity fades with a half-life of about %.0f %s, so the model learns that of the newest rows",
        half_life / u->seconds, u->name);
}

enum status session_trends_of_log(struct session *s, struct error *err)
{
    double half_life = 0;
    if (!has_trends(s)) return ST_OK;
    if (s->spec.settings->hot_start.given)
        TRY(take_from_rows(s, NULL, &half_life, err));
    else
        TRY(team_agree(s->team, take_trends(s, s->catalogue, &half_life, err), err));
    if (half_life > 0 && !team_self(s->team)) log_half_life(half_life);
    return ST_OK;
}

enum status session_trends_of_pass(struct session *s, const struct dataset *pass, struct error *err)
{
    double half_life;
    return has_trends(s) ? take_from_rows(s, pass, &half_life, err) : ST_OK;
}
