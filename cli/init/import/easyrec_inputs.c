/* Finds each imported feature's column, and whether that column holds raw values or values that were encoded
 * beforehand, such as bucket indices. TorchEasyRec's fg_mode declares which, and defaults to encoded. But people
 * often try an import on raw data, so a feature whose values cannot be encoded ones is read as raw, with a warning. */
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/init/guess_impl.h"
#include "cli/init/import/easyrec_feature.h"
#include "cli/init/import/lost_parts.h"
#include "common/base/text/number.h"

enum { SAMPLED_ROWS = 1000, SAMPLED_LABELS = 20000 };

/* Returns how far the data are preprocessed, as the imported file declares it. The older field fg_encoded overrides
 * fg_mode. */
static enum input_stage written_stage(struct easyrec *e)
{
    if (!e->torch || easyrec_is(e->data, "fg_encoded", "false")) return INPUT_RAW;
    if (easyrec_is(e->data, "fg_encoded", "true") || easyrec_is(e->data, "fg_mode", "FG_NONE") ||
        !proto_peek(e->data, "fg_mode"))
        return INPUT_ENCODED;
    if (easyrec_is(e->data, "fg_mode", "FG_BUCKETIZE")) return INPUT_GENERATED;
    proto_agree(e->data, "fg_mode", "FG_DAG");
    proto_agree(e->data, "fg_mode", "FG_NORMAL");
    return INPUT_RAW;
}

/* ---- columns ---- */

/* Reads the columns of the training files. It leaves `out` empty for a stream, which can be read only once, and for
 * files that cannot be read. The check of the draft reports those. */
static void read_header(const struct data_cfg *data, struct raw_columns *out)
{
    struct error unheeded;
    struct stat file;
    for (size_t i = 0; i < data->train.files.n; i++) {
        const char *path = data->train.files.v[i];
        if (!strcmp(path, SOURCE_STREAM) || (!stat(path, &file) && S_ISFIFO(file.st_mode))) return;
    }
    if (raw_columns_read(data, &data->train, out, &unheeded) != ST_OK) *out = (struct raw_columns){0};
}

static bool lacks(const struct raw_columns *header, const char *name)
{
    for (size_t i = 0; i < header->n; i++)
        if (!strcmp(header->names[i], name)) return false;
    return header->n > 0;
}

/* Whether mtps can compute the feature from its raw columns. */
static bool has_raw_form(const struct easyrec_feature *f)
{
    return easyrec_type_has(f, "id") || easyrec_type_has(f, "raw") || easyrec_type_has(f, "combo");
}

/* Chooses whether the feature reads its raw column, which f->column names on entry, or the preprocessed column that
 * has the feature's own name. */
static void choose_column(struct easyrec *e, const struct raw_columns *header, struct easyrec_feature *f)
{
    if (f->stage == INPUT_RAW) {
        if (f->member && lacks(header, f->column) && !lacks(header, f->name)) {
            import_lose(e->g, "expression of", f->name,
                        "the data lack its column, so the draft reads the column with the "
                        "feature's name");
            f->column = f->name;
        }
    } else if (lacks(header, f->name) && has_raw_form(f) && !lacks(header, f->column)) {
        import_lose(e->g, "fg_mode for", f->name,
                    "the data have no column with the feature's name, so the draft reads "
                    "its raw column, as with FG_DAG");
        f->stage = INPUT_RAW;
    } else {
        f->column = f->name;
    }
    /* Omits a derived feature, a numeric sequence or a vector if the data lack its column. A plain id or number
     * keeps its column: if that is missing, the data are the wrong ones, and the check of the draft says so. */
    bool is_optional =
        (f->stage != INPUT_RAW && !has_raw_form(f)) || (f->sequence && f->form != IMPORT_IDS) || easyrec_width(f);
    if (is_optional && lacks(header, f->column)) f->column = NULL;
}

/* ---- columns that should be encoded ---- */

struct encoded_column {
    struct easyrec_feature *feature;
    size_t n_boundaries;
    const char *raw_separator; /* the feature's configured list separator, if encoded data use another; else NULL */
    bool has_raw_separator;
    /* How many numbers the column has, and how many of them cannot be the index of one of the feature's buckets. */
    uint64_t n_numbers, n_foreign;
};

struct encoded_columns {
    struct encoded_column *v;
    size_t n;
};

/* Counts a numeric cell in c->n_numbers, and also in c->n_foreign if its value cannot be a bucket index. Of a list,
 * only the first number is examined. */
static void count_number(struct encoded_column *c, struct text cell)
{
    char text[64];
    double x;
    snprintf(text, sizeof text, "%.*s", (int)cell.n, cell.s);
    char *number = text + strspn(text, "[\" ");
    number[strspn(number, "0123456789+-.eE")] = '\0';
    if (!number_real(number, &x)) return;
    c->n_numbers++;
    c->n_foreign += x != floor(x) || x > (double)c->n_boundaries;
}

static enum status count_row(void *arg, const struct raw_row *row, struct error *err)
{
    const struct encoded_columns *all = arg;
    (void)err;
    for (size_t i = 0; i < all->n; i++) {
        struct encoded_column *c = &all->v[i];
        const struct text cell = raw_field_first(&row->fields[i]);
        if (!cell.n) continue;
        if (c->n_boundaries) count_number(c, cell);
        if (c->raw_separator && *cell.s != '[') /* skips arrays, whose commas are no sign of raw data */
            c->has_raw_separator |= memchr(cell.s, *c->raw_separator, cell.n) != NULL;
    }
    return ST_OK;
}

static struct encoded_column encoded_column_of(struct easyrec *e, struct easyrec_feature *f)
{
    const char *own = f->sequence ? NULL : proto_text(f->own, "separator");
    return (struct encoded_column){.feature = f,
                                   .n_boundaries = easyrec_repeats(f->own, "boundaries"),
                                   .raw_separator = own && strcmp(own, easyrec_separator(e, f)) != 0 ? own : NULL};
}

static enum status check_encoded(struct easyrec *e, struct error *err)
{
    struct encoded_columns all = {arena_take(e->g->arena, e->n_features + 1, sizeof *all.v), 0};
    const char **names = arena_take(e->g->arena, e->n_features + 1, sizeof *names);
    if (!all.v || !names) return guess_no_memory(err);
    for (struct easyrec_feature *f = e->features; f < e->features + e->n_features; f++) {
        if (f->stage != INPUT_ENCODED || !f->column) continue;
        all.v[all.n] = encoded_column_of(e, f);
        names[all.n] = f->column;
        if (all.v[all.n].n_boundaries || all.v[all.n].raw_separator) all.n++;
    }
    struct row_sample sample = {.most_rows = SAMPLED_ROWS,
                                .columns = names,
                                .n_columns = all.n,
                                .visit = count_row,
                                .arg = &all,
                                .takes_first_rows = true,
                                .skips_bad_files = true};
    struct error unheeded; /* ignored, since training will report damaged data */
    if (!all.n || row_sample_read(&e->g->data, &sample, &unheeded) != ST_OK) return ST_OK;
    for (const struct encoded_column *c = all.v; c < all.v + all.n; c++) {
        if (!c->has_raw_separator && 10 * c->n_foreign <= c->n_numbers) continue;
        c->feature->stage = has_raw_form(c->feature) ? INPUT_RAW : INPUT_GENERATED;
        import_lose(e->g, "fg_mode for", c->feature->name,
                    "FG_NONE means encoded data, but the column has raw numbers or separators, "
                    "so the draft reads it as raw");
    }
    return ST_OK;
}

enum status easyrec_inputs(struct easyrec *e, struct error *err)
{
    const enum input_stage stage = written_stage(e);
    struct raw_columns header = {0};
    read_header(&e->g->data, &header);
    for (struct easyrec_feature *f = e->features; f < e->features + e->n_features; f++) {
        f->stage = stage;
        choose_column(e, &header, f);
    }
    e->is_encoded = stage == INPUT_ENCODED;
    e->has_data = header.n > 0;
    raw_columns_close(&header);
    return e->has_data ? check_encoded(e, err) : ST_OK;
}

/* ---- empty cells ---- */

const char *easyrec_column_default(struct easyrec *e, const char *column)
{
    for (struct proto *c = proto_get(e->data, "input_fields"); c; c = proto_more(c)) {
        const char *name = proto_text(c, "input_name");
        if (name && !strcmp(name, column)) return proto_text(c, "default_val");
    }
    return NULL;
}

static enum status note_empty_cell(void *found, const struct raw_row *row, struct error *err)
{
    (void)err;
    *(bool *)found |= !raw_field_first(&row->fields[0]).n;
    return ST_OK;
}

static bool has_empty_cells(struct easyrec *e, const char *column)
{
    bool found = false;
    struct row_sample sample = {.most_rows = SAMPLED_LABELS,
                                .columns = &column,
                                .n_columns = 1,
                                .visit = note_empty_cell,
                                .arg = &found,
                                .skips_bad_files = true};
    struct error unheeded;
    return e->has_data && row_sample_read(&e->g->data, &sample, &unheeded) == ST_OK && found;
}

const char *easyrec_filled_label(struct easyrec *e, const char *column)
{
    if (e->torch) return NULL;
    const char *text = easyrec_column_default(e, column);
    double x;
    if (!text || !number_real(text, &x)) text = has_empty_cells(e, column) ? "0" : NULL;
    if (!text && !e->has_data)
        import_lose(e->g, "the default of the label", column,
                    "the draft skips empty labels; to read them as 0, write coalesce(LABEL, 0)");
    return text ? guess_print(e->g, "coalesce(%s, %s)", guess_quoted(e->g, column), text) : NULL;
}
