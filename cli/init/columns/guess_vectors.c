#include "cli/init/columns/guess_vectors.h"

#include <ctype.h>
#include <math.h>
#include <string.h>

#include "cli/init/columns/dropped_columns.h"
#include "cli/init/columns/vector_survey.h"
#include "cli/init/guess_impl.h"
#include "cli/init/retrieval/guess_retrieval.h"
#include "cli/init/write/guess_text.h"
#include "common/base/log.h"
#include "common/base/text/raw_text.h"
#include "data/feature/vector_tables.h"
#include "data/feature/values/values.h"

/* The least width of a vector. A shorter one is more likely a few measurements, each with a scale of its own. */
enum { LEAST_WIDTH = 8, INSPECTED_ROWS = 1000 };
/* The largest ratio between the standard deviations of a vector's elements. Beyond it, the column is taken for
 * separate measurements, because scaling the vector as a whole would drown the elements that vary least. */
static const double MOST_SCALE_RATIO = 30;
static const double MOST_UNLISTED = 0.02;

/* ---- finding them ---- */

/* Cells that are not read as vectors, but look like them. */
enum odd_form { ODD_NONE, ODD_ABRIDGED, ODD_BINARY, ODD_WRAPPED, ODD_ENCODED, ODD_WHOLE, ODD_COMMAS, N_ODD_FORMS };

/* For each unreadable form of vectors: what the column holds, and how to save it instead. */
static const char *const odd_advice[N_ODD_FORMS] = {
    [ODD_ABRIDGED] = "vectors with \"...\" in place of most numbers, as NumPy and PyTorch print long arrays; "
                     "save them as Parquet or with tolist()",
    [ODD_BINARY] = "raw bytes, which are not read as numbers; "
                   "if they are vectors, save them as lists, as with numpy.frombuffer(cell, 'float32')",
    [ODD_WRAPPED] = "numbers inside other text, such as tensor(...), which is not read as a vector; "
                    "save them as plain lists, as with tolist()",
    [ODD_ENCODED] = "long codes of one length, which are not read as numbers; "
                    "if they are vectors in base64 or hex, decode them and save them as lists",
    [ODD_WHOLE] = "the same count of whole numbers in each cell, which are taken for ids; "
                  "if they are quantised vectors, save them as fractions",
    [ODD_COMMAS] = "fractions with a decimal comma, which are not read as a vector; "
                   "save them with decimal points"};

/* Finds the usual width of a column's vectors by Boyer and Moore's majority vote. A cell that is no vector has the
 * width 0. */
struct width_vote {
    size_t width, lead, cells;
    size_t odd[N_ODD_FORMS];         /* the number of cells in each unreadable form of vectors */
    size_t last_bytes, last_numbers; /* the bytes and the count of numbers in the previous cell */
};

struct inspection {
    const struct values_cfg *values;
    struct width_vote *votes;
    size_t n;
};

/* Whether whole numbers are an int8 vector. They are usually ids, but a list of ids has at most one negative value,
 * as its padding. */
static bool is_quantised(const float *v, size_t n)
{
    float negative = 0;
    bool has_several = false;
    for (size_t i = 0; i < n; i++) {
        if (v[i] < INT8_MIN || v[i] > INT8_MAX) return false;
        has_several |= v[i] < 0 && negative < 0 && v[i] != negative;
        if (v[i] < 0) negative = v[i];
    }
    return has_several;
}

/* Whether the cell holds more raw bytes than an id would. Readers write \xNN for most bytes, and a hash has at most
 * 64 of them. */
static bool is_long_binary(struct text cell)
{
    size_t escapes = 0;
    for (size_t i = 1; i < cell.n; i++) escapes += cell.s[i - 1] == '\\' && cell.s[i] == 'x';
    return cell.n > 3 * escapes + 64 && 8 * escapes > cell.n;
}

/* Whether the cell is a long code, as in base64 or hex. A hash as an id is rarely longer than 64 characters. A code
 * may be quoted, broken into lines, or begin with PostgreSQL's \x. */
static bool is_long_code(struct text cell)
{
    for (size_t i = 0; i < cell.n; i++)
        if (!isalnum((unsigned char)cell.s[i]) && !strchr("+/=-_\\'\r\n", cell.s[i])) return false;
    return cell.n > 64;
}

/* Whether a list of whole numbers may be a quantised vector, and not a list of ids. It may if they range from 0 to
 * at most 255, or go below -1, which is the lowest that a list of ids uses as padding. */
static bool may_be_quantised(const float *v, size_t n)
{
    float low = 0, high = 0;
    for (size_t i = 0; i < n; i++) {
        low = fminf(low, v[i]);
        high = fmaxf(high, v[i]);
    }
    return n >= LEAST_WIDTH && (low < -1 ? low >= INT16_MIN : low == 0 && high <= UINT8_MAX);
}

enum { PRINTED_NUMBERS = 6 }; /* the numbers that an abridged array shows */

/* Counts the beginnings of numbers such as -0,025. A list of ids has no such run of zeros. */
static size_t count_comma_fractions(struct text cell)
{
    size_t n = 0;
    for (size_t i = 1; i + 2 < cell.n; i++)
        n += strchr(" ;|-", cell.s[i - 1]) && cell.s[i] == '0' && cell.s[i + 1] == ',' &&
             isdigit((unsigned char)cell.s[i + 2]);
    return n;
}

/* Recognises a printed vector as fractions among few other words. A function's name, as in tensor(...), does not
 * count as a word. A list of weighted ids is no vector, since it has a word for each fraction. */
static enum odd_form form_of_words(struct text cell)
{
    size_t fractions = 0, others = 0;
    bool is_abridged = false;
    for (size_t start = 0, end = 0; start < cell.n; start = ++end) {
        while (end < cell.n && !strchr(" \t\r\n,;[](){}", cell.s[end])) end++;
        const struct text word = {cell.s + start, end - start};
        struct value number;
        if (!word.n || (end < cell.n && cell.s[end] == '(')) continue;
        if (raw_text_equal(word, raw_text_of("...")))
            is_abridged = true;
        else if (text_number(word, &number) && number.kind == VALUE_FLOAT)
            fractions++;
        else
            others++;
    }
    if (is_abridged && fractions > others) return ODD_ABRIDGED;
    /* Spark prints a sparse vector as (size,[indices],[values]), which has one whole number more than it has
     * fractions. */
    const bool is_sparse = cell.n && cell.s[0] == '(' && others == fractions + 1;
    if (fractions >= PRINTED_NUMBERS && (fractions > 2 * others || is_sparse)) return ODD_WRAPPED;
    return count_comma_fractions(cell) >= PRINTED_NUMBERS ? ODD_COMMAS : ODD_NONE;
}

bool guess_vector_is_printed(struct text cell)
{
    return form_of_words(cell) != ODD_NONE;
}

static enum odd_form form_of_text(const struct width_vote *vote, struct text cell)
{
    if (is_long_binary(cell)) return ODD_BINARY;
    return cell.n == vote->last_bytes && is_long_code(cell) ? ODD_ENCODED : form_of_words(cell);
}

static enum status add_votes(void *inspection, const struct raw_row *row, UNUSED struct error *err)
{
    const struct inspection *s = inspection;
    for (size_t i = 0; i < s->n; i++) {
        const struct text cell = raw_field_first(&row->fields[i]);
        struct width_vote *vote = &s->votes[i];
        float numbers[GUESS_WIDEST_TABLE];
        if (!cell.n || vote->cells >= INSPECTED_ROWS) continue;
        const struct values_vector v = values_vector(s->values, cell, GUESS_WIDEST_TABLE, numbers);
        const size_t n = v.n < GUESS_WIDEST_TABLE ? v.n : GUESS_WIDEST_TABLE;
        size_t width = 0;
        if (v.result != VALUES_OK)
            vote->odd[v.n > 1 && raw_text_equal(v.element, raw_text_of("...")) ? ODD_ABRIDGED
                                                                               : form_of_text(vote, cell)]++;
        else if (!n || (n >= LEAST_WIDTH && vector_is_zero(numbers, n)))
            continue; /* the id has no vector */
        else if (memchr(cell.s, '.', cell.n) || is_quantised(numbers, n))
            width = v.n;
        else if (count_comma_fractions(cell) >= PRINTED_NUMBERS)
            vote->odd[ODD_COMMAS]++;
        else if (v.n == vote->last_numbers && may_be_quantised(numbers, n))
            vote->odd[ODD_WHOLE]++;
        if (!vote->lead) vote->width = width;
        vote->lead = width == vote->width ? vote->lead + 1 : vote->lead - 1;
        vote->last_bytes = cell.n;
        vote->last_numbers = v.n;
        vote->cells++;
    }
    return ST_OK;
}

/* Finds each column's usual vector width, by a majority vote over a sample of the side table's rows. Often only the
 * newer items have a vector, so the whole table is read if a column is empty in the sample. */
static enum status collect_votes(const struct data_cfg *table, struct row_sample *sample, struct error *err)
{
    const struct inspection *s = sample->arg;
    struct row_sample all = *sample;
    bool has_empty = false;
    TRY(row_sample_read(table, sample, err));
    for (size_t i = 0; i < s->n; i++) has_empty |= !s->votes[i].cells;
    if (!has_empty || sample->whole) return ST_OK;
    memset(s->votes, 0, s->n * sizeof *s->votes);
    all.most_rows = ROW_SAMPLE_ALL;
    all.takes_first_rows = false;
    return row_sample_read(table, &all, err);
}

static bool suits_table(const struct vector_survey *s)
{
    static const char instead[] = "a ranking draft reads it as a dense feature, and a feed does not use it";
    if (s->width > GUESS_WIDEST_TABLE)
        log_line(LOG_WARN, "init", "'%s' has %zu numbers, but a table of vectors takes at most %d; %s", s->column,
                 s->width, GUESS_WIDEST_TABLE, instead);
    else if (*s->first_bad)
        log_line(LOG_WARN, "init",
                 "%s: '%s' does not have %zu finite numbers here, so the column cannot fill a table of vectors; %s; "
                 "to get the table, repair or empty such cells and draft again",
                 s->first_bad, s->column, s->width, instead);
    else if (s->scale_ratio > MOST_SCALE_RATIO)
        log_line(
            LOG_WARN, "init",
            "some elements of '%s' vary %.0f times as much as others, so the column is taken for measurements; %s; "
            "to get a table of vectors, standardise each element and draft again",
            s->column, s->scale_ratio, instead);
    else
        return true;
    return false;
}

static void warn_of_form(const char *column, const struct width_vote *vote)
{
    for (size_t form = ODD_NONE + 1; form < N_ODD_FORMS; form++)
        if (2 * vote->odd[form] > vote->cells)
            log_line(LOG_WARN, "init", "'%s' holds %s, and draft again", column, odd_advice[form]);
}

static struct text without_number(const char *name)
{
    size_t n = strlen(name);
    while (n && name[n - 1] >= '0' && name[n - 1] <= '9') n--;
    return (struct text){name, n};
}

/* Warns of columns of fractions such as emb_0 to emb_383, which are probably the elements of one vector. */
static void warn_of_numbered(const char *const *names, const struct inspection *s)
{
    enum { LEAST_COLUMNS = 16 };
    for (size_t first = 0, end = 0; first < s->n; first = end) {
        size_t n_fractions = 0;
        while (end < s->n && raw_text_equal(without_number(names[first]), without_number(names[end])))
            n_fractions += s->votes[end++].width == 1;
        if (n_fractions < LEAST_COLUMNS) continue;
        log_line(
            LOG_WARN, "init",
            "the %zu columns '%s' to '%s' are taken for separate numbers; "
            "if they are one embedding, save them as one column of lists and draft again, which gives a table of vectors",
            end - first, names[first], names[end - 1]);
    }
}

static enum status inspect(struct guess *g, const struct guess_request *q, const struct raw_columns *known, size_t join,
                           struct error *err)
{
    const struct join_cfg *cfg = &g->data.joins[join];
    const char **names = arena_take(g->arena, known->n, sizeof *names);
    struct inspection s = {&g->data.values, arena_take(g->arena, known->n, sizeof *s.votes), 0};
    if (!names || !s.votes) return guess_no_memory(err);
    for (size_t i = 0; i < known->n; i++)
        if (known->owner[i] == (int)join && !guess_contains(q->ids.v, q->ids.n, known->names[i]))
            names[s.n++] = known->names[i];
    if (!s.n || cfg->keys.n != 1 || source_is_sparse(cfg->source.format)) return ST_OK;
    const struct data_cfg table = {.train = cfg->source, .values = g->data.values};
    struct row_sample sample = {.most_rows = INSPECTED_ROWS,
                                .columns = names,
                                .n_columns = s.n,
                                .visit = add_votes,
                                .arg = &s,
                                .takes_first_rows = true,
                                .skips_bad_files = true};
    TRY(collect_votes(&table, &sample, err));
    warn_of_numbered(names, &s);
    for (size_t i = s.n; i-- > 0;) {
        warn_of_form(names[i], &s.votes[i]);
        if (s.votes[i].width < LEAST_WIDTH || 2 * s.votes[i].lead < s.votes[i].cells) continue;
        struct vector_survey survey = {
            .data = &g->data, .join = cfg, .column = names[i], .width = s.votes[i].width, .reads_log = !q->labels.n};
        if (survey.width <= GUESS_WIDEST_TABLE) TRY(vector_survey_read(&survey, err));
        if (!suits_table(&survey)) continue;
        struct guess_vector *v = arena_take(g->arena, 1, sizeof *v);
        if (!v) return guess_no_memory(err);
        *v = (struct guess_vector){.column = guess_copy(g, names[i]),
                                   .join = cfg,
                                   .key = cfg->key.text,
                                   .width = survey.width,
                                   .rows = sample.all_rows,
                                   .unlisted = survey.unlisted,
                                   .next = g->vectors};
        g->vectors = v;
    }
    return ST_OK;
}

bool guess_is_vector(const struct guess *g, const char *column)
{
    for (const struct guess_vector *v = g->vectors; v; v = v->next)
        if (!strcmp(v->column, column)) return true;
    return false;
}

enum status guess_vectors_find(struct guess *g, const struct guess_request *q, struct error *err)
{
    struct raw_columns known;
    enum status st = ST_OK;
    /* Nothing is searched without side tables, or when init imports another framework's configuration, whose model
     * has no tables of vectors. */
    if (!g->data.n_joins || !q->may_retrieve) return ST_OK;
    TRY(raw_columns_read(&g->data, &g->data.train, &known, err));
    dropped_columns_hide(g, &known);
    for (size_t join = g->data.n_joins; st == ST_OK && join-- > 0;) st = inspect(g, q, &known, join, err);
    raw_columns_close(&known);
    return st;
}

void guess_vectors_leave_out(const struct guess *g, struct raw_columns *known)
{
    size_t n = 0;
    for (size_t i = 0; i < known->n; i++) {
        if (guess_is_vector(g, known->names[i])) continue;
        known->owner[n] = known->owner[i];
        known->names[n++] = known->names[i];
    }
    known->n = n;
}

/* ---- writing them ---- */

bool guess_vector_describes(const struct guess_vector *v, const struct guess_column *key)
{
    return key && !strcmp(v->key, key->name);
}

static bool is_used(const struct guess *g, const struct guess_vector *v)
{
    return !g->retrieval || guess_vector_describes(v, g->retrieval->item.column);
}

struct guess_vector_size guess_vector_size(const struct guess *g, const struct guess_column *key)
{
    struct guess_vector_size size = {0, 0};
    for (const struct guess_vector *v = g->vectors; v; v = v->next) {
        if (!guess_vector_describes(v, key)) continue;
        size.width += v->width;
        if (v->rows > size.rows) size.rows = v->rows;
    }
    return size;
}

/* Returns the name of the feature that reads the vector column `v`, such as item_content, or item_content2 for a
 * second such column. If `list` names a history, the feature is the mean of the vectors of its items. If `list` is
 * NULL, the name also serves for the embedding table. */
static const char *name_of(struct guess *g, const struct guess_vector *v, const char *list)
{
    /* In a ranking model the feature can simply have the name of the vector's column (data/feature/vector_tables.h). */
    if (!list && !g->retrieval && guess_is_simple_name(v->column)) return v->column;
    size_t number = 1;
    for (const struct guess_vector *before = g->vectors; before != v; before = before->next) number++;
    const struct guess_column *key = guess_find(g, v->key);
    const char *whose = list ? list : key ? guess_feature_name(g, key) : "key";
    return guess_free_name(g, number > 1 ? guess_print(g, "%s_content%zu", whose, number)
                                         : guess_print(g, "%s_content", whose));
}

static struct list_cfg room_for_names(struct guess *g)
{
    size_t n = 1;
    for (const struct guess_vector *v = g->vectors; v; v = v->next) n += 2;
    return (struct list_cfg){.v = arena_take(g->arena, n, sizeof(const char *))};
}

struct list_cfg guess_vector_names(struct guess *g, const struct guess_column *key, const char *list)
{
    struct list_cfg names = room_for_names(g);
    for (const struct guess_vector *v = g->vectors; names.v && v; v = v->next)
        if (guess_vector_describes(v, key)) names.v[names.n++] = name_of(g, v, list);
    return names;
}

void guess_vectors_write_features(struct guess *g, struct buffer *b)
{
    for (struct guess_vector *v = g->vectors; v; v = v->next) {
        v->mean = NULL;
        if (!is_used(g, v)) {
            text_comment(b, 2, "The vectors in %s are not used, because their side table is not that of the items.",
                         v->column);
            continue;
        }
        text_comment(b, 2, "The vector that the side table has for each %s.", v->key);
        text_entry(b, "  - {name: ", name_of(g, v, NULL), "");
        text_entry(b, ", column: ", v->key, "}\n");
    }
}

void guess_vectors_write_means(struct guess *g, const struct guess_column *key, const char *list, struct buffer *b)
{
    for (struct guess_vector *v = g->vectors; v; v = v->next) {
        if (!guess_vector_describes(v, key)) continue;
        v->mean = name_of(g, v, list);
        text_entry(b, "  - {name: ", v->mean, "");
        text_entry(b, ", column: ", list, "");
        text_entry(b, ", table: ", name_of(g, v, NULL), ", pool: mean}\n");
    }
}

void guess_vectors_write_tables(struct guess *g, struct buffer *b)
{
    for (const struct guess_vector *v = g->vectors; v; v = v->next) {
        if (!is_used(g, v)) continue;
        text_comment(b, 2,
                     "These vectors are stored once for each id, and are not trained (docs/serve/new-videos.md).");
        text_entry(b, "  ", name_of(g, v, NULL), "");
        text_entry(b, ": {vectors: ", v->column, "");
        buffer_printf(b, ", dim: %zu, center: true}\n", v->width);
    }
}

const char *guess_vectors_write_blocks(struct guess *g, struct buffer *b)
{
    enum { WIDE = 64 };
    struct list_cfg wide = room_for_names(g), inputs = room_for_names(g);
    for (const struct guess_vector *v = g->vectors; wide.v && v; v = v->next) {
        if (v->width > WIDE) wide.v[wide.n++] = name_of(g, v, NULL);
        if (v->width > WIDE && v->mean) wide.v[wide.n++] = v->mean;
    }
    if (!wide.v || !wide.n || !inputs.v) return NULL;
    text_comment(
        b, 2,
        "A small layer shortens each wide vector, which is faster. Its dropout keeps the network from memorising the vectors.");
    buffer_puts(b, "  blocks:\n");
    inputs.v[inputs.n++] = "*";
    for (size_t i = 0; i < wide.n; i++) {
        inputs.v[inputs.n] = guess_free_name(g, guess_print(g, "%s_short", wide.v[i]));
        text_entry(b, "    - {name: ", inputs.v[inputs.n++], "");
        text_entry(b, ", mlp: {layers: [32], dropout: 0.6}, of: ", wide.v[i], "}\n");
    }
    const char *all = guess_free_name(g, "all_features");
    text_list(b, guess_print(g, "    - {name: %s, concat: {}, of: ", all), &inputs, 8, "");
    text_list(b, ",\n       except: ", &wide, 8, "}\n");
    return all;
}

static void warn_of_unlisted(const struct guess *g)
{
    const struct guess_vector *v = g->vectors;
    while (v && !is_used(g, v)) v = v->next;
    if (!v || v->unlisted <= MOST_UNLISTED) return;
    log_line(LOG_WARN, "init",
             "%.0f %% of the inspected rows have a '%s' that %s lacks, so those items have no '%s'; "
             "the feed finds them by their ids alone",
             100 * v->unlisted, v->key, v->join->source.files.v[0], v->column);
}

bool guess_vectors_are_mostly_unviewed(const struct guess *g)
{
    return guess_vector_size(g, g->retrieval->item.column).rows > 2 * g->retrieval->log.items;
}

void guess_vectors_tell(const struct guess *g)
{
    if (g->retrieval) warn_of_unlisted(g);
    if (g->retrieval && guess_vectors_are_mostly_unviewed(g))
        log_line(
            LOG_WARN, "init",
            "most items of the side table are not in the inspected rows; an item without a row counts as new, "
            "and many such items can lower the recall; if they are an archive, leave them out with a `where` in data.joins");
    for (const struct guess_vector *v = g->vectors; v; v = v->next)
        if (is_used(g, v))
            log_line(LOG_INFO, "init", "'%s' describes each '%s' by a vector of %zu numbers%s", v->column, v->key,
                     v->width, g->retrieval ? "; the feed can recommend an item before its first row" : "");
}
