/* Chooses the embedding rows that a bundle holds a second time, side by side, so that a mapped
 * bundle answers most lookups from few pages (serve/infer/paged.h). Their counts in training
 * stand for how often requests will ask for them. */
#include "common/base/row_filter.h"
#include "serve/export/export_impl.h"

enum {
    ROWS_PER_FREQUENT_ROW = 8, /* at most one in so many rows is copied */
    LEAST_LEAD = 3,            /* copy only if the copied rows' mean count is so many times that of the others */
    LEVEL_BITS = 4,
    LEVELS = 64 << LEVEL_BITS
};

/* A bin of a histogram: the embedding rows whose counts in training are about equal. */
struct count_level {
    uint64_t n_rows, least_count;
    double sum;
};

/* Returns the histogram bin for a row's count. Each count below 32 has a bin of its own, and each doubling above has
 * 16. */
static size_t level_of(uint64_t count)
{
    size_t shift = 0;
    while (count >> shift >= 2 << LEVEL_BITS) shift++;
    return (shift << LEVEL_BITS) + (size_t)(count >> shift);
}

static void add_rows(struct count_level *levels, struct row_filter filter, const struct ckpt_rows *rows)
{
    for (size_t i = 0; i < rows->n; i++) {
        uint64_t count = rows->count[i];
        if (!row_filter_keeps(filter, count, rows->last_step[i])) continue;
        struct count_level *l = &levels[level_of(count)];
        if (!l->n_rows++ || count < l->least_count) l->least_count = count;
        l->sum += (double)count;
    }
}

static enum status read_levels(const struct export *e, size_t table, struct count_level *levels, struct error *err)
{
    const struct row_filter filter = export_filter(e, table);
    struct ckpt_walk *w;
    struct ckpt_rows rows;
    TRY(ckpt_walk_uses(e->ckpt, e->table[table], (struct range){0, N_BUCKETS}, &w, err));
    enum status st = ckpt_walk_next(w, &rows, err);
    for (; st == ST_OK && rows.n; st = ckpt_walk_next(w, &rows, err)) add_rows(levels, filter, &rows);
    ckpt_walk_close(w);
    return st;
}

/* Adds up whole histogram bins from the highest counts down, as long as their rows stay within most_rows. */
static struct count_level top_levels(const struct count_level *levels, uint64_t most_rows)
{
    struct count_level top = {0};
    for (size_t i = LEVELS; i-- > 0 && top.n_rows + levels[i].n_rows <= most_rows;) {
        if (levels[i].n_rows) top.least_count = levels[i].least_count;
        top.n_rows += levels[i].n_rows;
        top.sum += levels[i].sum;
    }
    return top;
}

static enum status choose_rows(struct export *e, size_t table, struct error *err)
{
    struct count_level levels[LEVELS] = {0};
    TRY(read_levels(e, table, levels, err));
    const struct count_level all = top_levels(levels, UINT64_MAX);
    const struct count_level top = top_levels(levels, all.n_rows / ROWS_PER_FREQUENT_ROW);
    if (!top.n_rows) return ST_OK;
    double mean_of_others = (all.sum - top.sum) / (double)(all.n_rows - top.n_rows);
    if (top.sum / (double)top.n_rows < LEAST_LEAD * mean_of_others) return ST_OK;
    e->frequent[table] = top.n_rows;
    e->frequent_count[table] = top.least_count;
    return ST_OK;
}

enum status export_choose_frequent(struct export *e, struct error *err)
{
    e->frequent = mem_zeroed(e->kinds->n + 1, sizeof *e->frequent);
    e->frequent_count = mem_zeroed(e->kinds->n + 1, sizeof *e->frequent_count);
    if (!e->frequent || !e->frequent_count) return mem_error(err, "tables", e->kinds->n);
    /* The second copy of the most frequent embedding rows is left out of a delta, which has few rows anyway. ONNX
     * graphs would not read it, and nor would bundles whose rows are multiplied by the first layer in advance. */
    if (e->base || e->spec->project || e->spec->onnx) return ST_OK;
    for (size_t t = 0; t < e->kinds->n; t++)
        if (table_write_is_large(e->shape.type, e->shape.dim[t], e->kept[t])) TRY(choose_rows(e, t, err));
    return ST_OK;
}
