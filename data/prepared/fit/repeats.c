/* Each worker collects the embedding keys in its share of the sampled rows. They exchange these, and each counts the
 * distinct keys of the whole sample. */
#include "data/prepared/fit/repeats.h"

#include "common/base/partition.h"
#include "data/feature/fit_impl.h"
#include "data/feature/number_lists.h"
#include "data/prepared/read/cursor.h"

/* The sample is drawn from so many stretches of so many rows, whatever the data's size. */
enum { N_PLACES = 32, PLACE_ROWS = 2048 };

struct sampling {
    const struct schema *schema;
    const struct fit *fit;
    struct buffer found; /* pairs of an id feature and a key */
    /* The sample is drawn from stretches of consecutive rows. The current one has `span` rows, of which `wanted`
     * evenly spaced ones are sampled. So far, `seen` of its rows have been visited, and `taken` of them sampled. */
    uint64_t span, wanted, seen, taken;
};

static void take_row(struct sampling *s, const struct page *p, size_t row)
{
    const struct schema_plan *plan = s->schema->plan;
    for (size_t id = 0; id < s->schema->n_ids; id++) {
        const struct feature_plan *f = &plan->features[plan->ids[id]];
        const struct column *c = &p->columns[layout_column(p->layout, plan->ids[id])];
        if (f->store == STORE_NUMBER) continue;
        struct range cells = {row, row + 1};
        if (f->store == STORE_MULTI) {
            const uint32_t *starts = page_starts(p, f->at) + row;
            cells = (struct range){starts[0], starts[1]};
        }
        for (size_t i = cells.first; i < cells.end; i++) {
            uint64_t pair[] = {id, column_key(c, i)};
            number_list_to_keys(s->fit, plan->ids[id], &pair[1], 1);
            pack(&s->found, pair, sizeof pair);
        }
    }
}

static enum status take_rows(void *arg, const struct page_slice *slice, UNUSED struct error *err)
{
    struct sampling *s = arg;
    for (size_t i = 0; i < slice->n; i++, s->seen++) {
        if (s->taken == s->wanted || s->seen != s->taken * s->span / s->wanted) continue;
        take_row(s, slice->page, slice->rows[i]);
        s->taken++;
    }
    return ST_OK;
}

static enum status read_places(const struct dataset *d, struct sampling *s, size_t n, struct error *err)
{
    const struct team *team = d->spec.team;
    struct range own = partition_part(N_PLACES, team_self(team), team_size(team));
    struct cursor *c;
    TRY(cursor_open(d, &c, err));
    enum status st = ST_OK;
    for (size_t place = own.first; place < own.end && st == ST_OK; place++) {
        struct range picks = partition_part(n, place, N_PLACES);
        if (picks.first == picks.end) continue;
        uint64_t first = partition_part(dataset_rows(d), picks.first, n).first;
        uint64_t rows = partition_part(dataset_rows(d), picks.end, n).first - first;
        s->wanted = picks.end - picks.first;
        s->span = s->wanted > PLACE_ROWS ? s->wanted : PLACE_ROWS;
        if (s->span > rows) s->span = rows;
        s->seen = s->taken = 0;
        st = cursor_walk(c, NULL, first, first + s->span, take_rows, s, err);
    }
    cursor_close(c);
    return st;
}

static enum status count_keys(const struct sampling *s, size_t n, double *share, struct error *err)
{
    const struct schema *schema = s->schema;
    struct unpacker u = unpacker_of(&s->found);
    struct key_set pairs = {0};
    bool ok = true;
    for (size_t id = 0; id < schema->n_ids; id++) share[id] = 0;
    for (const uint64_t *pair; ok && (pair = unpack(&u, 2, sizeof *pair));) {
        size_t known = pairs.n;
        ok = key_set_add(&pairs, hash_pair(pair[0], pair[1])) != SET_NONE;
        share[pair[0]] += (double)(pairs.n - known);
    }
    key_set_close(&pairs);
    for (size_t id = 0; id < schema->n_ids; id++) {
        size_t f = schema->plan->ids[id], buckets = schema->features[f].cfg->bucketize + 1;
        /* The distinct keys of a bucketized number are not counted in the sample. All its buckets, including that
         * for a missing value, are assumed to occur, up to one for each of the n rows. */
        if (schema->plan->features[f].store == STORE_NUMBER) share[id] = (double)(buckets < n ? buckets : n);
        share[id] /= (double)n;
    }
    return ok ? ST_OK : mem_error(err, "statistics", s->found.n);
}

enum status repeats_measure(const struct dataset *d, size_t lane_rows, struct fit *fit, struct error *err)
{
    const struct team *team = d->spec.team;
    struct sampling s = {.schema = d->spec.schema, .fit = fit};
    size_t n = dataset_rows(d) < lane_rows ? dataset_rows(d) : lane_rows;
    enum status st = team_agree(team, read_places(d, &s, n, err), err);
    if (st == ST_OK) st = team_concatenate(team, &s.found, err);
    if (st == ST_OK) st = team_agree(team, count_keys(&s, n, fit->distinct_share, err), err);
    buffer_close(&s.found);
    return st;
}
