/* Collects the sampled rows of a pass as batches. Whether a row is sampled depends only on its
 * number and the size of the pass. */
#include "worker/guard/sample.h"

#include "data/feature/negatives.h"
#include "data/prepared/read/builder.h"

struct sample {
    struct record record;
    struct store *store;
    struct store_writer *writer;
    struct builder *builder;
    struct batch_buffer *buffers[SAMPLE_BATCHES];
    const struct batch *batches[SAMPLE_BATCHES];
    size_t n_batches;
    uint32_t order[SAMPLE_ROWS]; /* order[i] is i: the rows are batched in their stored order */
};

static enum status fill(struct sample *s, const struct schema *schema, const struct fit *fit, struct error *err)
{
    for (uint32_t i = 0; i < SAMPLE_ROWS; i++) s->order[i] = i;
    float negative_weight = negatives_training_weight(&schema->settings->data.negatives);
    TRY(record_open(schema, fit, negative_weight, &s->record, err));
    TRY(store_create(&s->record, 1, &s->store, err));
    for (size_t i = 0; i < SAMPLE_BATCHES; i++) TRY(batch_buffer_create(&s->record, SAMPLE_BATCH, &s->buffers[i], err));
    return builder_create(&s->record, SAMPLE_BATCH, &s->builder, err);
}

enum status sample_create(const struct schema *schema, const struct fit *fit, struct sample **out, struct error *err)
{
    struct sample *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "the guard's sample", sizeof *s);
    enum status st = fill(s, schema, fit, err);
    if (st == ST_OK)
        *out = s;
    else
        sample_destroy(s);
    return st;
}

void sample_destroy(struct sample *s)
{
    if (!s) return;
    for (size_t i = 0; i < SAMPLE_BATCHES; i++) batch_buffer_destroy(s->buffers[i]);
    builder_destroy(s->builder);
    store_destroy(s->store);
    record_close(&s->record);
    mem_free(s);
}

enum status sample_begin(struct sample *s, uint64_t pass_rows, struct error *err)
{
    unsigned shift = sample_shift(pass_rows);
    size_t n = pass_rows >> shift;
    for (uint64_t row = n << shift; row < pass_rows; row++) n += sample_has(shift, row);
    s->n_batches = 0;
    TRY(store_begin(s->store, n, err));
    s->writer = store_writer_at(s->store, 0, 0);
    return ST_OK;
}

enum status sample_add(struct sample *s, const struct page_slice *rows, struct error *err)
{
    return rows->n ? store_add(s->writer, rows, err) : ST_OK;
}

enum status sample_end(struct sample *s, struct error *err)
{
    const struct range parts = {0, builder_n_parts(&s->record)};
    for (size_t first = 0; first < s->store->n; first += SAMPLE_BATCH) {
        size_t left = s->store->n - first, i = s->n_batches++;
        struct batch_rows rows = {
            .store = s->store, .order = s->order + first, .n = left < SAMPLE_BATCH ? left : SAMPLE_BATCH};
        TRY(builder_build(s->builder, &rows, parts, s->buffers[i], err));
        s->batches[i] = batch_buffer_batch(s->buffers[i]);
    }
    return ST_OK;
}

size_t sample_rows(const struct sample *s)
{
    return s->store->n;
}

const struct batch *const *sample_batches(const struct sample *s, size_t *n)
{
    *n = s->n_batches;
    return s->batches;
}
