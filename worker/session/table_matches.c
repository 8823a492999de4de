/* Compares the share of rows that find their key in each side table with that in training (table_matches.h). It
 * first uses the counts for whole files from parsing. Only if those look wrong does it read a sample of the rows
 * again. */
#include "worker/session/table_matches.h"

#include "common/base/log.h"
#include "common/store/ckpt/ckpt.h"
#include "data/feature/side_gaps.h"
#include "data/prepared/read/cursor.h"
#include "data/raw/join/join_warnings.h"

enum { MOST_PLACES = 128 }; /* places in the data that are sampled, each with up to PAGE_ROWS rows */

struct counting {
    struct skew_profile profile; /* only used to tell whether a feature's value is missing */
    struct side_gaps gaps;
};

static bool is_missing(const struct skew_profile *p, const struct page *page, uint32_t row, size_t feature)
{
    const struct feature_plan *plan = &p->schema->plan->features[feature];
    const struct column *c = &page->columns[layout_column(page->layout, feature)];
    if (plan->store == STORE_NUMBER) return skew_is_blank_number(p, feature, column_number(c, row));
    if (plan->store == STORE_MULTI) {
        const uint32_t *starts = page_starts(page, plan->at) + row;
        return starts[0] == starts[1];
    }
    const uint64_t key = column_key(c, row);
    return (plan->store == STORE_ONE_HOT && key == LEVEL_MISSING) || skew_is_blank_key(p, feature, key);
}

static enum status count_slice(void *counting, const struct page_slice *slice, UNUSED struct error *err)
{
    struct counting *c = counting;
    const struct schema *s = c->profile.schema;
    for (size_t i = 0; i < slice->n; i++) {
        bool has_value = false;
        for (size_t f = 0; f < s->n_features && !has_value; f++)
            has_value =
                side_gaps_show_in(s, f, c->gaps.join) && !is_missing(&c->profile, slice->page, slice->rows[i], f);
        c->gaps.lacking += !has_value;
    }
    c->gaps.rows += slice->n;
    return ST_OK;
}

/* Returns the share of the selected rows that lack all features of a join's side table. It is NaN if the rows cannot
 * be read, which their next reader reports. */
static double sample_share(const struct dataset *d, size_t join)
{
    struct counting c = {.gaps.join = join};
    struct cursor *cursor = NULL;
    struct error ignored;
    enum status st = skew_open(dataset_schema(d), &c.profile, &ignored);
    if (st == ST_OK) st = cursor_open(d, &cursor, &ignored);
    for (size_t place = 0; st == ST_OK && place < MOST_PLACES; place++) {
        struct range r = partition_part(dataset_rows(d), place, MOST_PLACES);
        if (r.end - r.first > PAGE_ROWS) r.end = r.first + PAGE_ROWS;
        if (r.first < r.end) st = cursor_walk(cursor, NULL, r.first, r.end, count_slice, &c, &ignored);
    }
    cursor_close(cursor);
    skew_close(&c.profile);
    return st == ST_OK && c.gaps.rows ? (double)c.gaps.lacking / (double)c.gaps.rows : (double)NAN;
}

static const struct named_array *find_state(void *ckpt, const char *name)
{
    return ckpt_find_state(ckpt, name);
}

void table_matches_warn(const struct session *s, const struct dataset *d, const char *what, struct ckpt *ckpt)
{
    if (!d || session_follows(s)) return; /* the guard judges the passes of a followed job */
    const uint64_t *matched = dataset_report(d)->joined, parsed = dataset_report(d)->summary.rows;
    const struct fit_source stored = {find_state, ckpt};
    for (size_t j = 0; j < s->schema->settings->data.n_joins; j++) {
        if (matched[j] == JOIN_UNREAD || s->schema->settings->data.joins[j].events.given ||
            join_hardly_matches(matched[j], parsed))
            continue;
        struct side_gaps g = {j, dataset_rows(d), parsed - matched[j], .in_training = 0};
        if (!side_gaps_have_grown(g)) continue;
        g.in_training = ckpt ? side_gaps_stored_share(s->schema, j, &stored) : sample_share(s->train, j);
        if (g.rows < parsed && side_gaps_have_grown(g)) {
            const double selected = round(sample_share(d, j) * (double)g.rows);
            g.lacking = isnan(selected) ? 0 : (uint64_t)fmin(selected, (double)g.lacking);
        }
        char text[SIDE_GAPS_TEXT];
        if (side_gaps_warning(s->schema, g, text, sizeof text)) log_line(LOG_WARN, "data", "%s: %s", what, text);
    }
}
