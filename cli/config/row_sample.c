#include "cli/config/row_sample.h"

#include <ctype.h>
#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "data/feature/values/values.h"
#include "data/raw/raw.h"

/* Every start of a job reads the sample, so it has few rows, and fewer if they are wide. */
enum { MOST_ROWS = 20000, MOST_CELLS = 4000000 };

const struct sampled_column *row_sample_find(const struct row_sample *sample,
                                             const char *name)
{
    for (size_t i = 0; i < sample->n; i++)
        if (!strcmp(sample->columns[i].name, name)) return &sample->columns[i];
    return NULL;
}

enum status row_sample_want(struct row_sample *sample, const char *name,
                            struct error *err)
{
    if (row_sample_find(sample, name)) return ST_OK;
    TRY(ARRAY_NEED(sample->columns, sample->capacity, sample->n + 1, "sampled columns",
                   err));
    sample->columns[sample->n++] = (struct sampled_column){.name = name};
    return ST_OK;
}

static bool add_number(struct sampled_column *c, const struct values_cfg *values,
                       struct text t)
{
    struct value value;
    double x;
    if (t.n > 1 && t.s[0] == '0' && isdigit((unsigned char)t.s[1])) return false;
    if (values_is_hex_number(t)) return false;
    if (values_number(values, t, &value) != VALUES_OK || !value_number(&value, &x))
        return false;
    c->numbers++;
    if (c->numbers == 1 || x < c->low) c->low = x;
    if (c->numbers == 1 || x > c->high) c->high = x;
    const double distance = x - c->mean;
    c->mean += distance / (double)c->numbers;
    c->squares += distance * (x - c->mean);
    c->fractions += x != floor(x);
    c->negative += x < 0;
    c->above_one += x > 1;
    c->largest = fmax(c->largest, fabs(x));
    return true;
}

static void add_vector(struct sampled_column *c, const struct values_cfg *values,
                       struct text t)
{
    float first;
    if (!memchr(t.s, '.', t.n)) return;
    const struct values_vector vector = values_vector(values, t, 1, &first);
    if (vector.result != VALUES_OK || vector.n < 2) return;
    if (!c->width) c->width = vector.n;
    c->vectors += vector.n == c->width;
}

/* Names and times have spaces too, so a space separates only items such as 17 and v17. */
static bool has_items(struct text t, char separator)
{
    const char *at = memchr(t.s, separator, t.n), *last = t.s + t.n - 1;
    if (!at || at == t.s || at == last) return false;
    if (separator != ' ') return separator == '|' || at[1] != ' ';
    return isdigit((unsigned char)at[-1]) && isdigit((unsigned char)*last) &&
           !memchr(t.s, ':', t.n);
}

static enum status add_value(struct sampled_column *c, const struct values_cfg *values,
                             struct text t, struct error *err)
{
    struct value unused;
    if (!t.n || values_number(values, t, &unused) == VALUES_NONE) return ST_OK;
    c->present++;
    if (key_set_add(&c->distinct, hash_id(t.s, t.n)) == SET_NONE)
        return mem_error(err, "sampled values", c->distinct.n * sizeof *c->distinct.keys);
    for (size_t k = 0; ROW_SAMPLE_SEPARATORS[k]; k++)
        c->lists[k] += has_items(t, ROW_SAMPLE_SEPARATORS[k]);
    c->arrays += t.s[0] == '[' && t.s[t.n - 1] == ']';
    if (!add_number(c, values, t)) add_vector(c, values, t);
    return ST_OK;
}

static enum status add_rows(struct row_sample *sample, const struct values_cfg *values,
                            struct raw *rows, struct error *err)
{
    for (size_t n = 0; n < MOST_ROWS && n * sample->n < MOST_CELLS; n++) {
        const struct raw_row *row;
        TRY(raw_next(rows, &row, err));
        if (!row) break;
        for (size_t i = 0; i < sample->n; i++)
            TRY(add_value(&sample->columns[i], values, raw_field_first(&row->fields[i]),
                          err));
    }
    return ST_OK;
}

enum status row_sample_read(struct row_sample *sample, const struct data_cfg *data,
                            struct error *err)
{
    if (!sample->n) return ST_OK;
    struct bad_rows skipped = {.max = INFINITY};
    struct raw *rows;
    const char **names = mem_array(sample->n, sizeof *names);
    if (!names) return mem_error(err, "sampled columns", sample->n * sizeof *names);
    for (size_t i = 0; i < sample->n; i++) names[i] = sample->columns[i].name;
    enum status st =
        raw_open(data, &data->train, names, NULL, sample->n, &skipped, &rows, err);
    if (st == ST_OK) {
        st = add_rows(sample, &data->values, rows, err);
        raw_close(rows);
    }
    mem_free(names);
    return st;
}

void row_sample_close(struct row_sample *sample)
{
    for (size_t i = 0; i < sample->n; i++) key_set_close(&sample->columns[i].distinct);
    mem_free(sample->columns);
    *sample = (struct row_sample){0};
}
