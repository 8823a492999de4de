/* Packs rows for sending to other workers, and reads prepared rows in the order of the files. */
#include "data/prepared/pass/feed.h"

#include "common/base/partition.h"
#include "data/prepared/read/cursor.h"

void slice_pack(const struct page_slice *s, struct page_writer *writer, struct buffer *out)
{
    /* Usually the whole page is packed with the list of the wanted rows. If they are at most half of it, they are
     * copied to a smaller page instead. */
    bool own_page = writer && s->n <= s->page->n_rows / 2;
    pack_u64(out, s->first_row);
    pack_u64(out, s->n);
    uint32_t *rows = pack_space(out, s->n * sizeof *rows);
    for (uint32_t i = 0; rows && i < s->n; i++) rows[i] = own_page ? i : s->rows[i];
    pack(out, s->offsets, s->n * sizeof *s->offsets);
    if (!own_page) {
        pack_text(out, s->page->bytes.s, s->page->bytes.n);
        return;
    }
    /* The page's length precedes it, and is filled in afterwards. */
    pack_u64(out, 0);
    size_t start = out->n;
    page_write_slice(writer, s, out);
    uint64_t length = out->n - start;
    if (!out->failed) memcpy(out->text + start - sizeof length, &length, sizeof length);
}

struct text slice_unpack(struct unpacker *u, struct page_slice *out)
{
    out->first_row = unpack_u64(u);
    out->n = unpack_u64(u);
    out->rows = unpack(u, out->n, sizeof *out->rows);
    out->offsets = unpack(u, out->n, sizeof *out->offsets);
    return unpack_text(u);
}

struct step_shapes feed_shapes(const struct dataset *d, size_t batch_size, size_t n_lanes)
{
    size_t window = d->spec.schema->settings->train.window_rows;
    return (struct step_shapes){.now = {.batch_size = batch_size, .lanes = n_lanes, .window_rows = window}};
}

enum { LEAST_STEPS = 3 }; /* the fewest steps of a pass, if their rows fit into the shuffle buffers */

struct in_order {
    struct feed feed;
    struct feed_spec spec;
    struct cursor *cursor;
    uint64_t pass_rows;
    struct pass next;
    struct pass_part part;
};

static enum status add_slice(void *arg, const struct page_slice *s, struct error *err)
{
    struct buffer *slices = arg;
    slice_pack(s, NULL, slices);
    return packed_status(slices, "training rows", err);
}

static enum status read_share(struct feed *feed, struct error *err)
{
    struct in_order *f = (struct in_order *)feed;
    const struct team *team = f->spec.d->spec.team;
    uint64_t step = f->next.start.first_step, all = dataset_rows(f->spec.d);
    const struct epoch_part part = step_shapes_part(&f->spec.shapes, all, step);
    uint64_t left = epoch_part_left(&part, step), first = all - left;
    f->next.n_rows = left < f->pass_rows ? left : f->pass_rows;
    f->next.n_steps = step_shapes_steps(&f->spec.shapes, step, f->next.n_rows);
    struct range own = partition_part(f->next.n_rows, team_self(team), team_size(team));
    f->part.position = own.first;
    buffer_clear(&f->part.slices);
    return cursor_walk(f->cursor, NULL, first + own.first, first + own.end, add_slice, &f->part.slices, err);
}

static enum status finish_pass(struct feed *feed, struct pass *out, UNUSED struct error *err)
{
    struct in_order *f = (struct in_order *)feed;
    *out = f->next;
    f->next.start.first_step += out->n_steps;
    return ST_OK;
}

static void close_feed(struct feed *feed)
{
    struct in_order *f = (struct in_order *)feed;
    cursor_close(f->cursor);
    buffer_close(&f->part.slices);
    mem_free(f);
}

enum status feed_in_order(const struct feed_spec *spec, uint64_t step, struct feed **out, struct error *err)
{
    struct in_order *f = mem_zeroed(1, sizeof *f);
    if (!f) return mem_error(err, "stream", sizeof *f);
    size_t window = spec->d->spec.schema->settings->data.shuffle_window;
    f->feed = (struct feed){.read = read_share, .finish = finish_pass, .close = close_feed};
    f->spec = *spec;
    const struct step_shape *cut = &spec->shapes.now;
    uint64_t steps = window / cut->batch_size;
    /* A pass gets at least LEAST_STEPS steps if they fit into memory. The next pass is read and sent to the workers
     * meanwhile, and with fewer steps training would have to wait for it. */
    if (steps < LEAST_STEPS && cut->lanes * cut->window_rows / cut->batch_size >= LEAST_STEPS) steps = LEAST_STEPS;
    f->pass_rows = (steps ? steps : 1) * cut->batch_size;
    f->next = (struct pass){.start.first_step = step, .parts = &f->part, .n_parts = 1};
    enum status st = cursor_open(spec->d, &f->cursor, err);
    if (st == ST_OK)
        *out = &f->feed;
    else
        close_feed(&f->feed);
    return st;
}
