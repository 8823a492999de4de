/* Record batches: any bytes are refused, or give rows for all the columns that they name. */
#include <stdlib.h>

#include "data/feature/feature_uses.h"
#include "data/raw/parquet/arrow_rows.h"
#include "tests/fuzz/fuzz.h"

enum { MAX_COLUMNS = 64, MAX_ROWS = 64 };

static void read_rows(const struct arrow_batch *batch, const struct source_cfg *source, const struct raw_names *names,
                      enum column_use use)
{
    enum column_use uses[MAX_COLUMNS];
    for (size_t i = 0; i < MAX_COLUMNS; i++) uses[i] = use;
    const struct raw_wanted want = {
        .source = source, .names = names->v, .uses = uses, .n = names->n < MAX_COLUMNS ? names->n : MAX_COLUMNS};
    struct arrow_rows *rows;
    struct raw_fault fault;
    const struct raw_field *fields;
    FUZZ_CHECK(arrow_rows_create(&want, &rows, NULL) == ST_OK);
    bool bound = arrow_rows_bind(rows, batch, NULL) == ST_OK;
    for (size_t i = 0; bound && i < batch->columns->n && i < MAX_ROWS; i++) {
        FUZZ_CHECK(arrow_rows_get(rows, i, &fields, &fault, NULL) == ST_OK);
        FUZZ_CHECK(fields || fault.why[0]);
    }
    arrow_rows_destroy(rows);
}

static void read_batch(const struct arrow_batch *batch, const struct values_cfg *values)
{
    const struct feature_cfg lists[] = {{.column = "w*", .split = " ", .weight_split = ":"},
                                        {.column = "l*", .split = ","}};
    const struct source_cfg source = {.values = values, .features = lists, .n_features = 2};
    struct raw_names names = {0};
    struct arrow_rows *rows;
    FUZZ_CHECK(arrow_rows_create(&(struct raw_wanted){.source = &source}, &rows, NULL) == ST_OK);
    FUZZ_CHECK(arrow_rows_names(rows, batch, &names, NULL) == ST_OK);
    arrow_rows_destroy(rows);
    for (enum column_use use = COLUMN_TEXT; use <= COLUMN_VALUE; use++) read_rows(batch, &source, &names, use);
    raw_names_close(&names);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct arrow_batch batch = {.from_frame = n % 2};
    char *bytes = fuzz_text(data, n);
    if (arrow_batch_parse(&batch, (struct text){bytes, n}, NULL) == ST_OK) {
        read_batch(&batch, &(struct values_cfg){0});
        read_batch(&batch, &(struct values_cfg){.reading = READ_NORMALIZED, .decimal = DECIMAL_COMMA, .typed = true});
    }
    arrow_batch_close(&batch);
    free(bytes);
    return 0;
}
