/* What the values of every column look like: one pass over a sample. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/columns/dropped_columns.h"
#include "cli/init/columns/guess_currency.h"
#include "cli/init/columns/guess_vectors.h"
#include "cli/init/guess_impl.h"
#include "cli/init/times/times.h"
#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/os/control_group.h"
#include "common/base/parallel.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

const char list_separators[LIST_SEPARATORS] = {'|', ',', ';', ' ', '#',
                                                     '\x1d', '\x01', '\x02', '\x03'};

/* Distinct values kept per column share a budget, so that wide data fit too. */
enum { VALUES_IN_ALL = 4 << 20 };
/* Cells looked at in all. */
enum { CELLS_MOST = 20 << 20, ROWS_LEAST = 1000 };

struct profiler {
    struct guess *g;
    char *room; /* of items in brackets */
    size_t n_room;
};

/* ---- times ---- */

/* 1980 to 2040. */
static bool is_seconds(double x)
{
    return x >= 315532800.0 && x < 2208988800.0;
}

void guess_note_time(struct guess_profile *p, double seconds)
{
    if (!is_seconds(seconds)) return;
    p->hours |= UINT64_C(1) << (uint64_t)seconds / 3600 % 61;
    p->days |= UINT64_C(1) << (uint64_t)seconds / 86400 % 61;
}

static enum guess_time time_of(const struct profiler *p, struct text t,
                               const struct value *v)
{
    const struct values_cfg *cfg = &p->g->data.values;
    double seconds;
    if (v && v->kind != VALUE_INT) return TIME_NONE;
    if (v && is_seconds((double)v->i)) return TIME_SECONDS;
    if (v && is_seconds((double)v->i / 1000)) return TIME_MILLIS;
    if (v && t.n != 8) return TIME_NONE;
    if (t.n < 8 || t.n > 100 || values_time(cfg, t, &seconds) != VALUES_OK ||
        !is_seconds(seconds))
        return TIME_NONE;
    /* 14102100 has an hour, 20141021 has none. */
    bool hour = v && memcmp(t.s, "19", 2) != 0 && memcmp(t.s, "20", 2) != 0;
    return hour || (!v && memchr(t.s, ':', t.n)) ? TIME_TEXT : TIME_DATE;
}

/* ---- lists ---- */

static bool is_plain(char c)
{
    return (unsigned char)c >= 0x80 || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') ||
           (c >= 'A' && c <= 'Z') || c == '_' || c == '-' || c == '\'' || c == '.';
}

/* music:0.8, a weight behind the id. */
static bool has_weight(struct text piece, struct text *id, double *weight)
{
    struct value v;
    const char *colon = memrchr(piece.s, ':', piece.n);
    if (!colon || colon == piece.s) return false;
    struct text number = {colon + 1, (size_t)(piece.s + piece.n - colon - 1)};
    *id = (struct text){piece.s, (size_t)(colon - piece.s)};
    return text_number(number, &v) && value_number(&v, weight);
}

/* 12:30 */
static bool is_clock(struct text t)
{
    if (t.n < 4 || t.n > 5 || t.s[t.n - 3] != ':') return false;
    for (size_t i = 0; i < t.n; i++)
        if (i != t.n - 3 && (t.s[i] < '0' || t.s[i] > '9')) return false;
    return t.s[t.n - 2] < '6' && (t.n == 4 || t.s[0] <= '2');
}

/* An id may be several words, unless it is in a list that is split at spaces. */
static bool is_word(char c)
{
    return is_plain(c) ||
           (c > 0 && !memchr(list_separators, c, LIST_SEPARATORS) &&
            !strchr("{}[]\"", c)) ||
           c == ' ';
}

/* Whether the text is a tokenizer's special item, such as [PAD] or <unk>. */
static bool is_special_item(struct text t)
{
    if (t.n < 3 || !((t.s[0] == '[' && t.s[t.n - 1] == ']') || (t.s[0] == '<' && t.s[t.n - 1] == '>'))) return false;
    for (size_t i = 1; i + 1 < t.n; i++)
        if ((t.s[i] | 0x20) < 'a' || (t.s[i] | 0x20) > 'z') return false;
    return true;
}

/* Large numbers behind a colon are rather ids of a slot or ports, but for those of a mapping. */
static enum status add_piece(struct list_profile *l, struct text piece, char separator,
                             bool mapping, struct error *err)
{
    enum { LARGE = 1000 };
    bool plain = true, digits = false;
    double weight = 0;
    struct text id;
    l->clocks += is_clock(piece);
    bool weighted = has_weight(piece, &id, &weight) && (mapping || weight <= LARGE);
    l->large += weighted && weight > LARGE;
    if (weighted) {
        l->weighted++;
        piece = id;
    }
    const bool is_hashtag = separator != ' ' && piece.n > 1 && piece.s[0] == '#';
    for (size_t i = is_hashtag; i < piece.n; i++) {
        if (weighted || separator != ' ')
            plain &= is_word(piece.s[i]) || (separator == '|' && piece.s[i] == ',');
        else
            plain &= is_plain(piece.s[i]);
        digits |= piece.s[i] >= '0' && piece.s[i] <= '9';
    }
    l->pieces++;
    const bool is_special = is_special_item(piece);
    l->plain += plain || is_special;
    l->digits += digits || is_special;
    struct value number;
    const bool is_number = !weighted && text_number(piece, &number);
    l->numbers += is_number;
    l->fractions += is_number && number.kind == VALUE_FLOAT && number.f != floor(number.f);
    size_t place;
    return tally_add(&l->tally, hash_id(piece.s, piece.n), (double)NAN, &place, err);
}

/* {"music": 0.8} and [["music", 0.8]] are lists of pairs, whatever parts others. */
static bool is_mapping(struct text t, struct values_items *items)
{
    *items = values_pairs(t, ",", ":");
    return items->pair && (items->nested || memchr(t.s, ':', t.n));
}

/* What a list's tally keeps of a word: its first distinct cell, counted from 1, its position there,
 * and whether it has come in another. */
enum { WORD_CELL, WORD_FROM_START, WORD_FROM_END, WORD_IS_SHARED, WORD_FACTS };

/* Compares the n pieces of a new distinct cell with those of earlier ones. Each word counts once, so
 * that a few frequent ones do not decide. Numbers recur anywhere by chance, as in the key 3|17|3. */
static void place_words(struct list_profile *l, struct values_items items, char *room, uint64_t n)
{
    const double cell = (double)l->cells;
    bool linked = false;
    struct text piece;
    for (uint64_t i = 0; values_next(&items, room, &piece); i++) {
        if (!piece.n || (piece.s[0] >= '0' && piece.s[0] <= '9')) continue;
        const size_t place = key_set_find(&l->tally.keys, hash_id(piece.s, piece.n));
        if (place == SET_NONE) continue;
        double *word = l->tally.sums + place * WORD_FACTS;
        if (word[WORD_CELL] == 0 || word[WORD_CELL] == cell) {
            word[WORD_CELL] = cell;
            word[WORD_FROM_START] = (double)i;
            word[WORD_FROM_END] = (double)(n - i);
            continue;
        }
        linked = true;
        if (word[WORD_IS_SHARED] != 0) continue;
        word[WORD_IS_SHARED] = 1;
        l->shared++;
        l->moved[0] += word[WORD_FROM_START] != (double)i;
        l->moved[1] += word[WORD_FROM_END] != (double)(n - i);
    }
    l->linked += linked;
}

static enum status add_list(struct profiler *r, struct list_profile *l, char separator,
                            struct text t, bool fresh, struct error *err)
{
    uint64_t before = l->pieces;
    const char split[] = {separator, '\0'};
    struct text piece;
    TRY(ARRAY_NEED(r->room, r->n_room, t.n, "list items", err));
    struct values_items items;
    bool mapping = is_mapping(t, &items);
    if (!mapping) items = values_items(t, split);
    const struct values_items from_start = items;
    while (values_next(&items, r->room, &piece))
        TRY(add_piece(l, piece, separator, mapping, err));
    uint64_t n = l->pieces - before;
    if (!l->rows || n < l->fewest) l->fewest = n;
    if (n > l->most) l->most = n;
    l->rows++;
    l->spaced += memchr(t.s, ' ', t.n) != NULL;
    l->cells += fresh;
    if (fresh) place_words(l, from_start, r->room, n);
    if (l->fewest == l->most) padding_add(&l->padding, from_start, r->room);
    return ST_OK;
}

/* ---- values ---- */

static void add_number(struct guess_profile *p, struct text t, const struct value *v)
{
    double x = v->kind == VALUE_INT ? (double)v->i : v->f;
    if (!p->numbers || x < p->low) p->low = x;
    if (!p->numbers || x > p->high) p->high = x;
    p->falls += p->numbers && x < p->last;
    p->last = x;
    p->numbers++;
    p->whole += x == floor(x);
    p->zero_led += t.n > 1 && t.s[0] == '0' && t.s[1] >= '0' && t.s[1] <= '9';
    bool digits = t.n > 0 && t.n < 20;
    for (size_t i = 0; i < t.n; i++) digits &= t.s[i] >= '0' && t.s[i] <= '9';
    p->keys += digits;
}

/* An integer of 20 digits that is below 2^64 is a float to text_number(). */
static bool is_long_key(struct text t)
{
    if (t.n != 20) return false;
    for (size_t i = 0; i < t.n; i++)
        if (t.s[i] < '0' || t.s[i] > '9') return false;
    return memcmp(t.s, "18446744073709551615", 20) <= 0;
}

/* A value that is neither a number nor a word for missing. */
static void add_word(struct guess *g, struct guess_profile *p, struct text t)
{
    for (struct profile_word *w = p->words; w < p->words + PROFILE_WORDS; w++) {
        if (!w->text) w->text = guess_keep(g, t);
        if (!raw_text_equal(t, raw_text_of(w->text))) continue;
        w->n++;
        break;
    }
    guess_currency_add(g, p, t);
    struct values_vector v = values_vector(&g->data.values, t, 0, NULL);
    if (v.result == VALUES_OK && !v.n) return;
    /* Boyer and Moore's majority vote. Whole numbers may be ids, and do not vote. */
    size_t width = v.result == VALUES_OK ? v.n : 0;
    if (width && !memchr(t.s, '.', t.n)) return;
    if (!p->width_lead) p->width = width;
    p->width_lead = width == p->width ? p->width_lead + 1 : p->width_lead - 1;
}

static enum status add_value(struct profiler *r, struct guess_profile *p, struct text t,
                             struct error *err)
{
    struct value v;
    const bool has_thousands = r->g->data.values.decimal == DECIMAL_COMMA && spelling_of_number(t) == FORM_POINT_OPEN;
    const bool plain = !has_thousands && text_number(t, &v);
    const enum values_result read = plain ? VALUES_OK : values_number(&r->g->data.values, t, &v);
    const bool number = plain || (read == VALUES_OK && (has_thousands || values_truth(t) < 0));
    p->unreadable += read != VALUES_OK && read != VALUES_NONE;
    size_t place, token = number ? SIZE_MAX : guess_token(t);
    uint64_t n_before = p->tally.n;
    double x = !number ? (double)NAN : v.kind == VALUE_INT ? (double)v.i : v.f;
    TRY(tally_add(&p->tally, hash_id(t.s, t.n), x, &place, err));
    bool fresh = p->tally.n > n_before;
    guess_locale_add(p, t, plain, fresh);
    if (fresh && place < SHOWN_TEXTS) p->texts[place] = guess_keep(r->g, t);
    p->values++;
    p->bytes += t.n;
    if (number) add_number(p, t, &v);
    p->keys += number && is_long_key(t);
    if (token != SIZE_MAX) {
        p->tokens++;
        p->token_seen[token] = true;
        return ST_OK;
    }
    if (!number) add_word(r->g, p, t);
    enum guess_time time = time_of(r, t, plain ? &v : NULL);
    if (time != TIME_NONE) p->times[time]++;
    if (time != TIME_NONE && values_time(&r->g->data.values, t, &x) == VALUES_OK) guess_note_time(p, x);
    /* 1 234 is one number, once the file's decimal sign is known. Commas are judged later. */
    bool one = plain || (number && r->g->data.values.decimal != DECIMAL_OPEN && !memchr(t.s, ',', t.n));
    struct values_items items;
    bool mapping = !one && is_mapping(t, &items);
    bool array = t.n > 2 && t.s[0] == '[' && t.s[t.n - 1] == ']' && strchr("\"'-0123456789", t.s[1]);
    p->arrays += array;
    for (size_t i = 0; !one && i < LIST_SEPARATORS; i++)
        if (mapping || array || (number && memchr(t.s, ',', t.n)) ? i == LIST_COMMA
                    : memchr(t.s, list_separators[i], t.n) != NULL)
            TRY(add_list(r, &p->lists[i], list_separators[i], t, fresh, err));
    return ST_OK;
}

/* Ids with weights, parted by blanks: the ids are counted. */
static enum status add_bag(struct guess_profile *p, struct text rest, struct error *err)
{
    uint64_t before = p->values;
    while (rest.n) {
        const char *end = memchr(rest.s, ' ', rest.n);
        struct text item = {rest.s, end ? (size_t)(end - rest.s) : rest.n};
        const char *colon = memrchr(item.s, ':', item.n);
        struct text id = {item.s, colon ? (size_t)(colon - item.s) : item.n};
        size_t place;
        if (item.n) {
            TRY(tally_add(&p->tally, hash_id(id.s, id.n), (double)NAN, &place, err));
            p->values++;
        }
        rest.s += item.n + (end != NULL);
        rest.n -= item.n + (end != NULL);
    }
    uint64_t n = p->values - before;
    if (!p->present || n < p->fewest) p->fewest = n;
    if (n > p->most) p->most = n;
    p->present++;
    return ST_OK;
}

/* Reads one field of a block's stream. */
static enum status add_field(struct profiler *r, const struct guess_column *c,
                             const char **at, struct error *err)
{
    struct guess_profile *p = c->profile;
    struct text bag;
    p->rows++;
    if (c->said == SAID_BAG) return row_get_first(at, &bag) ? add_bag(p, bag, err) : ST_OK;
    const size_t n = row_get_size(at);
    if (!n) return ST_OK;
    if (!p->present || n < p->fewest) p->fewest = n;
    if (n > p->most) p->most = n;
    p->present++;
    for (size_t i = 0; i < n; i++) TRY(add_value(r, p, row_get_text(at), err));
    return ST_OK;
}

/* ---- the pass ---- */

enum status guess_reserve_columns(struct guess *g, size_t n, struct error *err)
{
    g->columns = arena_take(g->arena, n, sizeof *g->columns);
    g->names = arena_take(g->arena, n, sizeof *g->names);
    return guess_status(g, ST_OK, err);
}

enum status guess_add_column(struct guess *g, const char *name, int owner, struct error *err)
{
    struct guess_column *c = &g->columns[g->n_columns];
    c->name = g->names[g->n_columns] = arena_strdup(g->arena, name);
    c->of_path = owner == COLUMN_OF_PATH;
    c->profile = arena_take(g->arena, 1, sizeof *c->profile);
    if (!c->name || !c->profile || text_set_add(&g->index, raw_text_of(c->name)) == SET_NONE)
        return guess_no_memory(err);
    c->join = owner < 0 ? NULL : &g->data.joins[owner];
    c->said = guess_says(g, c->join ? &c->join->source : &g->data.train, c->name);
    g->n_columns++;
    return ST_OK;
}

void guess_profile_close(struct guess_profile *p)
{
    if (!p) return;
    tally_close(&p->tally);
    for (size_t k = 0; k < LIST_SEPARATORS; k++) tally_close(&p->lists[k].tally);
}

/* Everything that was counted, but for the periods, which times_prepare() takes from all rows. */
static void forget(struct guess *g)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        struct guess_profile *p = g->columns[i].profile;
        size_t limit = tally_limit(VALUES_IN_ALL / g->n_columns);
        guess_profile_close(p);
        *p = (struct guess_profile){.hours = p->hours, .days = p->days};
        tally_init(&p->tally, limit, 0);
        for (size_t k = 0; k < LIST_SEPARATORS; k++) tally_init(&p->lists[k].tally, limit / 4, WORD_FACTS);
    }
}

static enum status put_row(void *guess, const struct raw_row *row, struct row_block *b, UNUSED struct error *err)
{
    const struct guess *g = guess;
    row_put_fields(b, row, g->n_columns);
    return ST_OK;
}

static bool add_block(void *guess, size_t column, const struct row_block *b)
{
    struct profiler r = {.g = guess};
    const char *at = b->streams[column].text;
    enum status st = ST_OK;
    for (size_t row = 0; st == ST_OK && row < b->n_rows; row++) st = add_field(&r, &r.g->columns[column], &at, NULL);
    mem_free(r.room);
    return st == ST_OK;
}

static enum status summarize(void *guess, UNUSED size_t thread, size_t column, struct error *err)
{
    const struct guess *g = guess;
    struct guess_profile *p = g->columns[column].profile;
    for (size_t i = 0; i < PROFILE_WORDS; i++)
        if (guess_is_marker(p, &p->words[i])) p->markers += p->words[i].n;
    struct tally_value *v = mem_array(p->tally.n + 1, sizeof *v);
    if (!v) return guess_no_memory(err);
    size_t n = 0, first = 0;
    uint64_t all = 0, kept = 0;
    for (size_t i = 0; i < p->tally.n; i++)
        if (!isnan(p->tally.v[i].number)) all += (v[n++] = p->tally.v[i]).n;
    const enum status st = guess_sort(v, n, err);
    for (uint64_t cut = 0; first < n && guess_few(cut += v[first].n, all);) first++;
    for (uint64_t cut = 0; first < n && guess_few(cut += v[n - 1].n, all);) n--;
    double sum = 0;
    for (size_t i = first; i < n; i++) {
        sum += v[i].number * (double)v[i].n;
        kept += v[i].n;
    }
    if (kept) {
        p->usual_low = v[first].number;
        p->usual_high = v[n - 1].number;
        p->usual_mean = sum / (double)kept;
    }
    mem_free(v);
    return st;
}

static enum status profile_once(struct guess *g, struct row_sample *sample, struct error *err)
{
    const size_t n = g->n_columns, threads = sample->consumers.threads;
    sample->columns = g->names;
    sample->n_columns = n;
    sample->consumers = (struct row_consumers){n, n, threads, put_row, add_block};
    sample->arg = g;
    forget(g);
    TRY(guess_status(g, times_sample(g, &g->data, sample, NULL, err), err));
    return parallel_on(LEND_THREADS(guess_threads(sample->n_rows) > 1 ? threads : 1), n, summarize, g, err);
}

enum status guess_profile_sample(struct guess *g, struct row_sample *sample, struct error *err)
{
    TRY(profile_once(g, sample, err));
    return guess_currency_strip(g) ? profile_once(g, sample, err) : ST_OK;
}

enum status guess_profile_again(struct guess *g, uint64_t rows, struct error *err)
{
    struct row_sample sample = {.most_rows = guess_rows(g, rows), .consumers.threads = usable_cores()};
    sample.new_counts = g->counts = arena_take(g->arena, 1, sizeof *g->counts);
    TRY(guess_profile_sample(g, &sample, err));
    if (sample.n_bad * 10 > sample.n_rows)
        return error_set(err, ST_DATA, "%llu of %llu inspected rows are malformed, for example %s",
                         (unsigned long long)sample.n_bad, (unsigned long long)(sample.n_rows + sample.n_bad), sample.first_bad);
    if (!sample.n_rows)
        return error_set(err, ST_DATA, "%s: the file contains no readable data row", g->data.train.files.v[0]);
    g->rows_seen = sample.n_rows;
    g->bad_seen = sample.n_bad;
    g->whole = sample.whole;
    g->is_partly_read = sample.is_partial;
    g->rows = sample.all_rows;
    return ST_OK;
}

uint64_t guess_rows(const struct guess *g, uint64_t rows)
{
    uint64_t most = CELLS_MOST / (g->n_columns ? g->n_columns : 1);
    if (most < ROWS_LEAST) most = ROWS_LEAST;
    if (!rows) rows = GUESS_ROWS;
    return rows < most ? rows : most;
}

/* Very many columns of libsvm are one list of ids with weights: a row then takes the room of the
 * numbers that it has. */
static void take_as_list(const struct guess *g, struct raw_columns *known)
{
    enum { MANY = 1000 };
    size_t n = 0;
    if (g->data.train.format != SOURCE_LIBSVM || known->n <= MANY) return;
    for (size_t i = 0; i < known->n; i++) {
        if (guess_says(g, &g->data.train, known->names[i]) == SAID_NUMBER) continue;
        known->owner[n] = known->owner[i];
        known->names[n++] = known->names[i];
    }
    known->owner[n] = -1;
    known->names[n++] = "features";
    known->n = n;
}

enum status guess_profile(struct guess *g, uint64_t rows, struct error *err)
{
    struct raw_columns known;
    struct data_cfg own = g->data;
    own.n_joins = 0;
    TRY(raw_columns_read(&own, &own.train, &known, err));
    take_as_list(g, &known);
    dropped_columns_hide(g, &known);
    for (g->n_own = 0; g->n_own < known.n && known.owner[g->n_own] == -1;) g->n_own++;
    g->found = guess_copy(g, known.found);
    g->cause = guess_copy(g, known.cause);
    raw_columns_close(&known);
    TRY(raw_columns_read(&g->data, &g->data.train, &known, err));
    take_as_list(g, &known);
    guess_vectors_leave_out(g, &known);
    enum status st = dropped_columns_check(g, &known, err);
    dropped_columns_hide(g, &known);
    if (st == ST_OK) st = guess_reserve_columns(g, known.n, err);
    for (size_t i = 0; st == ST_OK && i < known.n; i++) st = guess_add_column(g, known.names[i], known.owner[i], err);
    raw_columns_close(&known);
    TRY(st);
    TRY(guess_profile_again(g, rows, err));
    return guess_locale(g) ? guess_profile_again(g, rows, err) : ST_OK;
}

/* ---- questions to a profile ---- */

bool guess_few(uint64_t n, uint64_t of)
{
    return n * 1000 <= of || (n <= 3 && n * 30 <= of);
}

/* Enough distinct values that the texts among numbers are not just more categories. */
static bool is_varied(const struct guess_profile *p)
{
    return p->tally.n >= 12 + PROFILE_WORDS;
}

bool guess_is_marker(const struct guess_profile *p, const struct profile_word *word)
{
    return word->n > 3 && word->n * 100 > p->values && is_varied(p) &&
           p->numbers >= p->tally.n - PROFILE_WORDS &&
           values_truth(raw_text_of(word->text)) < 0;
}

bool guess_is_number(const struct guess_profile *p)
{
    uint64_t others = p->values - p->numbers - p->tokens - p->markers;
    return p->numbers > 0 && (p->numbers >= p->tokens || is_varied(p)) &&
           others * 20 <= p->numbers;
}

bool guess_is_skewed(const struct guess_profile *p)
{
    return p->usual_low >= 0 && p->usual_high > 20 && p->usual_high > 5 * p->usual_mean;
}

bool guess_has_outliers(const struct guess_profile *p)
{
    double reach = (guess_is_skewed(p) ? 1000 : 10) * (p->usual_high - p->usual_low);
    return reach > 0 && (p->high > p->usual_high + reach || p->low < p->usual_low - reach);
}

uint64_t guess_two_values(const struct guess_profile *p, size_t two[2])
{
    uint64_t n[2] = {0, 0};
    for (size_t i = 0; i < SHOWN_TEXTS && p->texts[i]; i++) {
        uint64_t count = p->tally.v[i].n;
        if (count <= n[1] || guess_token(raw_text_of(p->texts[i])) != SIZE_MAX) continue;
        size_t rank = count <= n[0];
        if (!rank && n[0]) n[1] = n[0], two[1] = two[0];
        n[rank] = count, two[rank] = i;
    }
    uint64_t others = p->values - p->tokens - n[0] - n[1];
    return guess_few(others, p->values) && others * 5 <= n[1] ? n[1] : 0;
}
