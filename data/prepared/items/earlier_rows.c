#include "data/prepared/items/earlier_rows.h"

#include "common/base/mem.h"

#define WHAT "the counts of the earlier catalogue"

static size_t bytes_of(const struct earlier_rows *e)
{
    return (catalogue_size(e->catalogue) + 1) * sizeof *e->repeated;
}

enum status earlier_rows_open(struct earlier_rows *e, struct error *err)
{
    e->repeated = mem_zeroed(bytes_of(e), 1);
    return e->repeated ? ST_OK : mem_error(err, WHAT, bytes_of(e));
}

void earlier_rows_close(struct earlier_rows *e)
{
    mem_free(e->repeated);
    mem_free(e->learnt);
    e->repeated = NULL;
    e->learnt = NULL;
}

/* Whether the run that the hot start began from has already counted this positive row in its catalogue. The
 * catalogue stores only its latest rows individually, so only a row from that period can be looked up. An older row
 * is assumed to be counted, unless it is later than the item's last row in the catalogue. */
static bool is_repeated(const struct earlier_rows *e, const struct positive_row *row, uint32_t place)
{
    const struct latest_rows *latest = catalogue_latest(e->catalogue);
    if (e->learnt && row->part == N_RESTS && e->learnt[row->number / 64] >> row->number % 64 & 1) return true;
    if (isnan(row->time) || !latest->n)
        return e->seen ? histories_have_learnt(e->seen, row->user, row->item) : e->repeats_all;
    if (latest_rows_reach(latest, row->time)) return latest_rows_have(latest, row->time, place);
    return row->time <= catalogue_time(e->catalogue, place);
}

void earlier_rows_note(struct earlier_rows *e, const struct positive_row *row)
{
    uint32_t place = catalogue_find(e->catalogue, row->item);
    if (place == SET_NONE || !is_repeated(e, row, place)) return;
    e->repeated[place].in[row->part]++;
}

static void add_own(void *earlier_rows, void *total)
{
    const struct earlier_rows *e = earlier_rows;
    struct repeated_rows *sums = total;
    for (size_t i = 0; i < catalogue_size(e->catalogue); i++)
        for (size_t k = 0; k <= N_RESTS; k++) sums[i].in[k] += e->repeated[i].in[k];
}

/* Lowers an item's count in the catalogue by n, but by no more than *most, the amount that may still be subtracted.
 * *most is lowered by as much. */
static void subtract(struct catalogue *from, struct text id, uint64_t n, uint64_t *most)
{
    uint32_t place = from ? catalogue_find(from, id) : SET_NONE;
    if (place == SET_NONE) return;
    if (n > *most) n = *most;
    catalogue_subtract_count(from, place, n);
    *most -= n;
}

enum status earlier_rows_subtract(struct earlier_rows *e, struct catalogue *from, const struct team *team,
                                  struct error *err)
{
    struct repeated_rows *sums = mem_zeroed(bytes_of(e), 1);
    enum status st = team_agree(team, sums ? ST_OK : mem_error(err, WHAT, bytes_of(e)), err);
    if (st == ST_OK) st = team_fold(team, sums, bytes_of(e), add_own, e, err);
    for (size_t i = 0; st == ST_OK && sums && i < catalogue_size(e->catalogue); i++) {
        const struct text id = catalogue_id(e->catalogue, i);
        uint64_t most = catalogue_count(e->catalogue, i);
        subtract(from, id, sums[i].in[N_RESTS], &most);
        for (enum rest_kind k = 0; k < N_RESTS; k++) subtract(catalogue_rest(from, k), id, sums[i].in[k], &most);
    }
    mem_free(sums);
    return st;
}
