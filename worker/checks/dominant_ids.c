#include "worker/checks/dominant_ids.h"

#include <assert.h>
#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/partition.h"
#include "common/base/smaller.h"
#include "common/math/busy_users.h"
#include "data/feature/values/values.h"
#include "data/prepared/read/cursor.h"
#include "data/prepared/rows/page_labels.h"

#define WHAT "the check for dominant ids"

enum {
    /* The sample consists of many short stretches of rows, so that it meets a burst of one id wherever that is. */
    N_STRETCHES = 512,
    STRETCH_ROWS = 512,
    SAMPLE_ROWS = N_STRETCHES * STRETCH_ROWS,
    /* A dominant id has at least FEWEST_ROWS rows, and FACTOR times those of an ordinary id. */
    FEWEST_ROWS = 100,
    FACTOR = 5,
    FREQUENT_ITEMS = 20, /* the top so many items count as popular; they about fill a recommended list */
    MOST_WARNINGS = 5,   /* the most warnings about users in one check */
    LONGEST_SHOWN = 200  /* bytes of an id in a warning */
};
/* The least share of all positive rows that a dominant item has. */
static const double ITEM_SHARE = 0.05;

struct id_counts {
    const char *column; /* or NULL */
    struct text_set ids;
    uint32_t *rows; /* [ids.n] each id's positive rows in the sample */
    size_t capacity;
    struct key_set reported; /* the hashes of the ids warned about; they outlast the sample */
};

struct pair {
    uint32_t user, item, rows;
};

struct dominant_ids {
    const struct settings *settings;
    struct id_counts users, items;
    struct key_set pair_keys;
    struct pair *pairs; /* [pair_keys.n] */
    size_t max_pairs;
    size_t n_read, n_positive; /* the sampled rows, and the positive ones among them */
};

enum status dominant_ids_create(const struct settings *s, struct dominant_ids **out, struct error *err)
{
    *out = NULL;
    if (!s->retrieve) return ST_OK;
    *out = mem_zeroed(1, sizeof **out);
    if (!*out) return mem_error(err, WHAT, sizeof **out);
    **out = (struct dominant_ids){
        .settings = s, .users.column = s->data.user.text, .items.column = s->retrieve->item_column};
    return ST_OK;
}

static void close_counts(struct id_counts *c)
{
    text_set_close(&c->ids);
    key_set_close(&c->reported);
    mem_free(c->rows);
}

void dominant_ids_destroy(struct dominant_ids *d)
{
    if (!d) return;
    close_counts(&d->users);
    close_counts(&d->items);
    key_set_close(&d->pair_keys);
    mem_free(d->pairs);
    mem_free(d);
}

/* ---- the sample ---- */

/* Returns the column of these user or item ids in a page of parsed rows, or NULL if the page lacks it. */
static const struct column *column_of(const struct page *p, const struct id_counts *c)
{
    size_t kept = c->column ? layout_kept(p->layout, c->column) : SIZE_MAX;
    if (kept == SIZE_MAX || !p->layout->kept[kept].stays) return NULL;
    return &p->columns[p->layout->texts + kept];
}

static struct text id_at(const struct dominant_ids *d, const struct column *column, size_t row, char room[VALUES_ID])
{
    if (!column) return (struct text){NULL, 0};
    const struct text text = column_text(column, column_code(column, row));
    return text.n ? values_id_by(&d->settings->data.values, text, room) : text;
}

static enum status count_id(struct id_counts *c, struct text id, uint32_t *index, struct error *err)
{
    TRY(ARRAY_NEED(c->rows, c->capacity, c->ids.n + 1, WHAT, err));
    c->rows[c->ids.n] = 0;
    *index = text_set_add(&c->ids, id);
    if (*index == SET_NONE) return mem_error(err, WHAT, c->ids.n_bytes);
    c->rows[*index]++;
    return ST_OK;
}

static enum status count_row(struct dominant_ids *d, struct text user, struct text item, struct error *err)
{
    struct pair pair = {0};
    if (!item.n) return ST_OK;
    d->n_positive++;
    TRY(count_id(&d->items, item, &pair.item, err));
    if (!user.n) return ST_OK;
    TRY(count_id(&d->users, user, &pair.user, err));
    TRY(ARRAY_NEED(d->pairs, d->max_pairs, d->pair_keys.n + 1, WHAT, err));
    d->pairs[d->pair_keys.n] = pair;
    uint32_t i = key_set_add(&d->pair_keys, hash_mix((uint64_t)pair.user << 32 | pair.item));
    if (i == SET_NONE) return mem_error(err, WHAT, d->pair_keys.n * sizeof pair);
    d->pairs[i].rows++;
    return ST_OK;
}

static enum status add_slice(void *dominant_ids, const struct page_slice *s, struct error *err)
{
    struct dominant_ids *d = dominant_ids;
    const struct page *p = s->page;
    const struct column *users = column_of(p, &d->users), *items = column_of(p, &d->items);
    char user[VALUES_ID], item[VALUES_ID];
    d->n_read += s->n;
    assert(d->n_read <= SAMPLE_ROWS);
    for (const uint32_t *row = s->rows; row < s->rows + s->n; row++)
        if (page_label(p, d->settings->n_ranking_tasks, *row) > 0)
            TRY(count_row(d, id_at(d, users, *row, user), id_at(d, items, *row, item), err));
    return ST_OK;
}

static void clear_sample(struct dominant_ids *d)
{
    text_set_clear(&d->users.ids);
    text_set_clear(&d->items.ids);
    key_set_clear(&d->pair_keys);
    d->n_read = d->n_positive = 0;
}

static enum status read_sample(struct dominant_ids *d, const struct dataset *rows, struct error *err)
{
    struct cursor *cursor;
    TRY(cursor_open(rows, &cursor, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < N_STRETCHES; i++) {
        const struct range part = partition_part(dataset_rows(rows), i, N_STRETCHES);
        uint64_t end = smaller(part.end, part.first + STRETCH_ROWS);
        if (part.first < end) st = cursor_walk(cursor, NULL, part.first, end, add_slice, d, err);
    }
    cursor_close(cursor);
    return st;
}

/* ---- warnings ---- */

/* An id as it stands between the quotes of an expression. */
struct shown_id {
    char text[2 * LONGEST_SHOWN + 1];
};

static struct shown_id show(const struct id_counts *c, size_t i)
{
    const struct text id = text_set_get(&c->ids, i);
    struct shown_id shown = {{0}};
    for (size_t k = 0, n = 0; k < smaller(id.n, LONGEST_SHOWN); k++) {
        if (id.s[k] == '"' || id.s[k] == '\\') shown.text[n++] = '\\';
        shown.text[n++] = (char)((unsigned char)id.s[k] < ' ' ? '?' : id.s[k]);
    }
    return shown;
}

/* Notes that the id gets a warning. Returns false if it has had one. */
static bool report_once(struct id_counts *c, size_t i)
{
    const struct text id = text_set_get(&c->ids, i);
    size_t n_reported = c->reported.n;
    return key_set_add(&c->reported, hash_id(id.s, id.n)) >= n_reported;
}

static size_t items_with_more(const struct dominant_ids *d, uint32_t rows)
{
    size_t n = 0;
    for (size_t i = 0; i < d->items.ids.n; i++) n += d->items.rows[i] > rows;
    return n;
}

/* The hint for leaving out an id's rows. Rows without a user must stay, and a comparison with a missing value would
 * drop them. */
#define LEAVE_OUT "leave its rows out with data.train.where: 'coalesce(`%s` != \"%s\", 1)'"

static void warn_of_busy_users(struct dominant_ids *d)
{
    struct id_counts *users = &d->users;
    const double ordinary = busy_users_ordinary(users->rows, users->ids.n);
    for (size_t i = 0, n = 0; i < users->ids.n && n < MOST_WARNINGS; i++) {
        if (!busy_users_dominates(users->rows[i], ordinary, (double)d->n_positive) || !report_once(users, i)) continue;
        const struct shown_id user = show(users, i);
        log_line(LOG_WARN, "data",
                 "retrieve: one user, \"%s\", has %u of %zu sampled positive rows, while other busy users have %.0f, "
                 "so it shapes everybody's lists; if it stands for all guests, empty that cell in the log; "
                 "if it is a bot, " LEAVE_OUT,
                 user.text, users->rows[i], d->n_positive, ordinary, users->column, user.text);
        n++;
    }
}

static bool makes_item_frequent(const struct dominant_ids *d, const struct pair *p)
{
    const uint32_t of_item = d->items.rows[p->item];
    return 2 * p->rows > of_item && items_with_more(d, of_item) < FREQUENT_ITEMS;
}

/* Warns of each user who has so many positive rows with one item that they alone make the item popular. `repeats`
 * has a zero for each user on entry, and gets the most rows that each user has with any one item. */
static void warn_of_repeats(struct dominant_ids *d, uint32_t *repeats)
{
    for (size_t i = 0; i < d->pair_keys.n; i++) {
        const struct pair *p = &d->pairs[i];
        if (p->rows > repeats[p->user]) repeats[p->user] = p->rows;
    }
    const double ordinary = busy_users_ordinary(repeats, d->users.ids.n);
    for (size_t i = 0, n = 0; i < d->pair_keys.n && n < MOST_WARNINGS; i++) {
        const struct pair *p = &d->pairs[i];
        if (p->rows < fmax(FACTOR * ordinary, FEWEST_ROWS / 2.0)) continue;
        if (!makes_item_frequent(d, p) || !report_once(&d->users, p->user)) continue;
        const struct shown_id user = show(&d->users, p->user), item = show(&d->items, p->item);
        log_line(LOG_WARN, "data",
                 "retrieve: one user, \"%s\", has %u of the %u sampled positive rows of the item \"%s\", "
                 "so the model may offer that item to everybody; if the user is a bot, " LEAVE_OUT,
                 user.text, p->rows, d->items.rows[p->item], item.text, d->users.column, user.text);
        n++;
    }
}

/* Whether one user has most of an item's rows. Such an item is no placeholder, and the warning names that user
 * instead. */
static bool is_mostly_of_one_user(const struct dominant_ids *d, size_t item)
{
    for (size_t i = 0; i < d->pair_keys.n; i++)
        if (d->pairs[i].item == item && 2 * d->pairs[i].rows > d->items.rows[item]) return true;
    return false;
}

static void warn_of_placeholder(struct dominant_ids *d)
{
    struct id_counts *items = &d->items;
    const double least = fmax(ITEM_SHARE * (double)d->n_positive, FEWEST_ROWS);
    if (items->ids.n <= FREQUENT_ITEMS) return;
    for (size_t i = 0; i < items->ids.n; i++) {
        if (items->rows[i] < least) continue;
        if (items_with_more(d, items->rows[i] / FACTOR) > 1) continue;
        if (is_mostly_of_one_user(d, i) || !report_once(items, i)) continue;
        const struct shown_id item = show(items, i);
        log_line(
            LOG_WARN, "data",
            "retrieve: one item, \"%s\", has %u of %zu sampled positive rows, at least %d times as many as any other, "
            "so it will lead most lists; if it is a placeholder, " LEAVE_OUT,
            item.text, items->rows[i], d->n_positive, FACTOR, items->column, item.text);
    }
}

enum status dominant_ids_check(struct dominant_ids *d, const struct dataset *rows, struct error *err)
{
    if (d->n_read + dataset_rows(rows) > SAMPLE_ROWS) clear_sample(d);
    TRY(read_sample(d, rows, err));
    uint32_t *repeats = mem_zeroed(d->users.ids.n + 1, sizeof *repeats);
    if (!repeats) return mem_error(err, WHAT, d->users.ids.n * sizeof *repeats);
    warn_of_busy_users(d);
    warn_of_repeats(d, repeats);
    warn_of_placeholder(d);
    mem_free(repeats);
    return ST_OK;
}
