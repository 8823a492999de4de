/* Rows of JSON Lines: any bytes are a bad row or give fields, whatever reads their columns. */
#include <stdlib.h>

#include "data/raw/raw_reader.h"
#include "tests/fuzz/fuzz.h"

static void read_row(struct text line, const struct values_cfg *values, enum column_use use)
{
    static const char *const names[] = {"a", "list", "weighted", "outer.inner"};
    const struct feature_cfg lists[] = {{.column = "weighted", .split = " ", .weight_split = ":"},
                                        {.column = "list", .split = ","}};
    const struct source_cfg source = {.values = values, .features = lists, .n_features = 2};
    const enum column_use uses[] = {use, use, use, use};
    const struct raw_wanted want = {.source = &source, .names = names, .uses = uses, .n = sizeof uses / sizeof *uses};
    struct raw_json *reader;
    struct raw_fault fault;
    enum raw_parsed parsed;
    FUZZ_CHECK(raw_json_create(&want, &reader, NULL) == ST_OK);
    FUZZ_CHECK(raw_json_parse(reader, line, &parsed, &fault, NULL) == ST_OK);
    for (size_t i = 0; parsed == PARSED_ROW && i < want.n; i++) {
        const struct raw_field *f = &raw_json_fields(reader)[i];
        FUZZ_CHECK(!f->typed || (use != COLUMN_TEXT && f->n == 1));
        FUZZ_CHECK(!f->n || f->v->s);
    }
    raw_json_destroy(reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    char *bytes = fuzz_text(data, n);
    for (enum column_use use = COLUMN_TEXT; use <= COLUMN_VALUE; use++) {
        const struct text line = {bytes, n};
        read_row(line, &(struct values_cfg){0}, use);
        read_row(line, &(struct values_cfg){.reading = READ_NORMALIZED}, use);
        read_row(line, &(struct values_cfg){.reading = READ_NORMALIZED, .decimal = DECIMAL_COMMA, .typed = true}, use);
    }
    free(bytes);
    return 0;
}
