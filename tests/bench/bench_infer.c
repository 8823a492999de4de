/* How long the inference library takes: bench_infer BUNDLE [ROWS [f32|bf16 [INPUT [BARE]]]] [<ROWS.csv]
 *
 * One thread. Texts are those of the csv rows on standard input, whose first line names the
 * columns (no quotes), and prepared keys are made of them: a call scores neighbouring rows
 * from a place drawn at random. Without rows, keys are drawn evenly from all that have a
 * row, which caches serve worst, and texts are not measured. Prints the median and the 99th
 * percentile of a call in microseconds, as JSON lines, for batches of 1 and 256 rows, the
 * time of opening (of three times the shortest), and the memory that model and scorer have
 * made resident, mapped pages of the file included.
 *
 * With ROWS also for requests of so many: rows 0 to ROWS - 1, the next ROWS, and so on. bf16: with
 * matrix products on it.
 *
 * With INPUT it measures only mtps_rank, with and without the cache of items. A request has the
 * texts of one row for its user, and as candidates the values of INPUT on ROWS neighbouring rows.
 *
 * With BARE, which is the same model without the states of its counters, it measures the same
 * requests with both. Those to BARE bring the values of all counters: as numbers, which is what
 * JSON and Python give the library, and as texts of 7 digits, which is the cheapest form for it. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "serve/infer/scorer.h"

enum { DRAWN_ROWS = 4096, DRAWN_LIST = 5, MOST_ROWS = 65536, WARM = 50, MOST_COLUMNS = 1024, OPENINGS = 3 };
enum { REQUESTS = 1000, TOP_K = 10 };

/* What a feature is made of on all rows; a row takes one key, or as many as its list has. */
struct prepared {
    uint64_t *keys;
    size_t n, max;
    uint32_t *offsets; /* [n_rows + 1] */
    float *numbers;    /* [n_rows * width] */
    size_t width;
    bool is_list;
};

struct bench {
    struct mtps_model *model;
    struct mtps_scorer *scorer;
    size_t n_features, n_inputs, n_tasks;
    size_t n_rows;
    struct prepared *features; /* [n_features] */
    struct mtps_value *values; /* [n_rows, n_inputs]; NULL: keys were drawn */
    float *scores;
    uint64_t state;
    size_t request; /* calls start at multiples of it */
};

static double now_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return 1e6 * (double)t.tv_sec + 1e-3 * (double)t.tv_nsec;
}

/* KiB of this process in memory. */
static long resident(void)
{
    char line[256];
    long kib = 0;
    FILE *f = fopen("/proc/self/status", "r");
    while (f && fgets(line, sizeof line, f)) sscanf(line, "VmRSS: %ld", &kib);
    if (f) fclose(f);
    return kib;
}

static uint64_t next(struct bench *b)
{
    b->state = b->state * UINT64_C(6364136223846793005) + 1442695040888963407;
    return b->state >> 33;
}

static uint64_t some_key(struct bench *b, size_t feature)
{
    const struct schema_feature *f = &b->model->schema->features[feature];
    if (f->kind == FEATURE_ONE_HOT)
        return b->model->fit->n_levels[f->place] ? b->model->fit->levels[f->place][next(b) % b->model->fit->n_levels[f->place]] : 0;
    const struct lookup_keys *k = &b->model->tables.v[f->table].keys;
    return k->n ? k->keys[next(b) % k->n] : next(b);
}

/* ---- rows ---- */

static void make_room(struct bench *b, size_t most)
{
    b->features = mem_zeroed(b->n_features, sizeof *b->features);
    for (size_t i = 0; i < b->n_features; i++) {
        const struct mtps_feature *f = mtps_feature(b->model, i);
        struct prepared *p = &b->features[i];
        p->is_list = f->is_list;
        p->width = f->kind == MTPS_FEATURE_NUMBERS ? f->width : 0;
        if (p->width)
            p->numbers = mem_zeroed(most * p->width, sizeof *p->numbers);
        else
            p->offsets = mem_zeroed(most + 1, sizeof *p->offsets);
    }
}

static void add_keys(struct prepared *p, const uint64_t *keys, size_t n)
{
    if (p->n + n > p->max) {
        p->max = 2 * (p->n + n);
        p->keys = mem_resize(p->keys, p->max, sizeof *p->keys);
    }
    for (size_t j = 0; j < n; j++) p->keys[p->n++] = keys[j];
}

static void draw_rows(struct bench *b)
{
    make_room(b, DRAWN_ROWS);
    for (; b->n_rows < DRAWN_ROWS; b->n_rows++)
        for (size_t i = 0; i < b->n_features; i++) {
            struct prepared *p = &b->features[i];
            for (size_t j = 0; j < p->width; j++) p->numbers[b->n_rows * p->width + j] = (float)(next(b) % 1000);
            for (size_t j = 0; !p->width && j < (p->is_list ? DRAWN_LIST : 1); j++)
                add_keys(p, &(uint64_t){some_key(b, i)}, 1);
            if (!p->width) p->offsets[b->n_rows + 1] = (uint32_t)p->n;
        }
}

static void prepare_feature(void *arg, size_t feature, const uint64_t *keys, size_t n, const float *numbers)
{
    struct bench *b = arg;
    struct prepared *p = &b->features[feature];
    if (p->width) {
        for (size_t j = 0; j < p->width; j++) p->numbers[b->n_rows * p->width + j] = numbers[j];
        return;
    }
    add_keys(p, keys, n);
    p->offsets[b->n_rows + 1] = (uint32_t)p->n;
}

/* The values of one line of the csv; the line lives as long as the process. */
static size_t read_line(const ptrdiff_t *input, struct mtps_value *values, char **fields)
{
    char *line = NULL, *at;
    size_t room = 0, n = 0;
    if (getline(&line, &room, stdin) <= 0) return 0;
    line[strcspn(line, "\r\n")] = '\0';
    at = line;
    for (char *field; n < MOST_COLUMNS && (field = strsep(&at, ",")); n++) {
        if (fields) fields[n] = field;
        if (input && input[n] >= 0) values[input[n]] = mtps_text(field);
    }
    return n;
}

static void read_rows(struct bench *b)
{
    static ptrdiff_t input[MOST_COLUMNS];
    static char *names[MOST_COLUMNS];
    struct error err;
    float *durations = mem_zeroed(b->n_tasks, sizeof *durations);
    size_t n_columns = read_line(NULL, NULL, names);
    for (size_t i = 0; i < MOST_COLUMNS; i++) input[i] = i < n_columns ? mtps_find_input(b->model, names[i]) : -1;
    make_room(b, MOST_ROWS);
    b->values = mem_zeroed(MOST_ROWS * b->n_inputs, sizeof *b->values);
    for (; b->n_rows < MOST_ROWS; b->n_rows++) {
        struct mtps_value *values = b->values + b->n_rows * b->n_inputs;
        if (!read_line(input, values, NULL)) break;
        if (row_parser_show(&b->scorer->parser, values, prepare_feature, b, durations, &err) != ST_OK) {
            fprintf(stderr, "error: row %zu: %s\n", b->n_rows, err.text);
            exit(status_exit_code(ST_DATA));
        }
    }
    mem_free(durations);
}

/* ---- measuring ---- */

static int by_value(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

static double score(struct bench *b, bool keys, size_t first, size_t n)
{
    static struct mtps_column columns[MOST_COLUMNS];
    struct mtps_error err;
    for (size_t i = 0; i < b->n_features; i++) {
        const struct prepared *p = &b->features[i];
        bool one_each = !p->is_list && p->n == b->n_rows;
        if (p->width)
            columns[i] = (struct mtps_column){.numbers = p->numbers + first * p->width};
        else
            columns[i] = (struct mtps_column){.keys = p->keys + (one_each ? first : 0),
                                              .offsets = one_each ? NULL : p->offsets + first};
    }
    double start = now_us();
    enum mtps_status st = keys ? mtps_score_keys(b->scorer, columns, NULL, n, b->scores, &err)
                               : mtps_score(b->scorer, b->values + first * b->n_inputs, n, b->scores, &err);
    double took = now_us() - start;
    if (st != MTPS_OK) {
        fprintf(stderr, "error: %s\n", err.text);
        exit(status_exit_code(ST_INTERNAL));
    }
    return took;
}

static size_t some_row(struct bench *b, size_t end)
{
    size_t row = next(b) % end;
    return row - row % b->request;
}

static void report(const char *what, size_t n, double *took, size_t times)
{
    qsort(took, times, sizeof *took, by_value);
    printf("{\"name\":\"infer.%s.batch%zu\",\"value\":%.2f,\"p99\":%.2f,\"unit\":\"us\"}\n", what, n,
           took[times / 2], took[times * 99 / 100]);
}

static void measure(struct bench *b, bool keys, size_t n, size_t times)
{
    size_t rows = b->n_rows;
    if (rows <= n || (!keys && !b->values)) return;
    double *took = mem_array(times, sizeof *took);
    for (size_t i = 0; i < WARM; i++) score(b, keys, some_row(b, rows - n), n);
    for (size_t i = 0; i < times; i++) took[i] = score(b, keys, some_row(b, rows - n), n);
    report(keys ? "keys" : "texts", n, took, times);
    mem_free(took);
}

static double time_rank(struct bench *b, struct mtps_scorer *scorer, const struct mtps_request *request)
{
    size_t order[TOP_K];
    struct mtps_error err;
    double start = now_us();
    enum mtps_status st = mtps_rank(scorer, request, mtps_n_scores(b->model) - 1, TOP_K, order, b->scores, &err);
    double took = now_us() - start;
    if (st != MTPS_OK) {
        fprintf(stderr, "error: %s\n", err.text);
        exit(status_exit_code(ST_INTERNAL));
    }
    return took;
}

static double rank(struct bench *b, size_t input, const struct mtps_value *ids, size_t n)
{
    size_t first = next(b) % (b->n_rows - n);
    const struct mtps_request request = {.user = b->values + first * b->n_inputs, .inputs = &input, .n_inputs = 1,
                                         .candidates = ids + first, .n_candidates = n};
    return time_rank(b, b->scorer, &request);
}

/* The cache starts empty, so the first requests are slower. */
static int measure_ranking(struct bench *b, const char *name, size_t n)
{
    static double took[REQUESTS];
    size_t input = (size_t)mtps_find_input(b->model, name);
    if (input >= b->n_inputs || !b->values || b->n_rows <= n) {
        fprintf(stderr, "error: %s must be an input, with more than %zu rows on standard input\n", name, n);
        return status_exit_code(ST_USAGE);
    }
    struct mtps_value *ids = mem_array(b->n_rows, sizeof *ids);
    for (size_t r = 0; r < b->n_rows; r++) {
        ids[r] = b->values[r * b->n_inputs + input];
        b->values[r * b->n_inputs + input] = mtps_text(NULL);
    }
    for (int cached = 1; cached >= 0; cached--) {
        if (!cached) mtps_scorer_set_cache(b->scorer, 0);
        for (size_t i = 0; i < REQUESTS; i++) took[i] = rank(b, input, ids, n);
        report(cached ? "rank" : "rank_uncached", n, took, REQUESTS);
    }
    mem_free(ids);
    return 0;
}

/* ---- ranking with counters ---- */

/* A request with ids alone, and the same with all values as numbers and as texts. */
struct request_pair {
    struct mtps_request ids, sent, texts;
};

struct sending {
    struct bench *b;
    struct mtps_model *bare;
    size_t item;     /* the candidates' input in b->model */
    size_t *columns; /* [inputs of bare] of b->model's schema, or SIZE_MAX for an input of it */
    size_t *inputs, n_inputs; /* of bare that each candidate has */
    struct arena arena;
};

static bool depends_on_item(struct sending *s, size_t column)
{
    const struct mtps_model *m = s->b->model;
    bool *columns, *is_read;
    ARENA_ARRAY(&s->arena, columns, m->schema->plan->n_columns);
    ARENA_ARRAY(&s->arena, is_read, m->inputs.n_places);
    columns[column] = true;
    loaded_choose_groups(m, columns);
    loaded_find_places(m, columns, is_read);
    return is_read[s->item];
}

static void match_inputs(struct sending *s)
{
    const struct mtps_model *m = s->b->model;
    ARENA_ARRAY(&s->arena, s->columns, mtps_n_inputs(s->bare));
    ARENA_ARRAY(&s->arena, s->inputs, mtps_n_inputs(s->bare));
    for (size_t i = 0; i < mtps_n_inputs(s->bare); i++) {
        const char *name = mtps_input(s->bare, i)->name;
        s->columns[i] = SIZE_MAX;
        for (size_t c = 0; c < m->schema->plan->n_columns; c++)
            if (m->inputs.columns[c].counter && !strcmp(m->schema->plan->columns[c].name, name)) s->columns[i] = c;
        bool varies = s->columns[i] != SIZE_MAX ? depends_on_item(s, s->columns[i])
                                                : mtps_find_input(m, name) == (ptrdiff_t)s->item;
        if (varies) s->inputs[s->n_inputs++] = i;
    }
}

/* What a client sends for an input of the bare model, on the row that was read last. */
static struct mtps_value sent_value(struct sending *s, const struct mtps_value *row, size_t input)
{
    if (s->columns[input] == SIZE_MAX) return row[mtps_find_input(s->b->model, mtps_input(s->bare, input)->name)];
    const struct raw_field *f = &s->b->scorer->parser.fields[s->columns[input]];
    if (!f->n) return mtps_text(NULL);
    if (!mtps_input(s->bare, input)->is_list) {
        struct value number = f->typed ? datum_value(f->typed) : (struct value){0};
        double v = NAN;
        if (f->typed || text_number(f->v[0], &number)) (void)value_number(&number, &v);
        return v == floor(v) ? mtps_integer((int64_t)v) : mtps_real(v);
    }
    struct mtps_value *items = arena_take(&s->arena, f->n, sizeof *items);
    for (size_t i = 0; i < f->n; i++) items[i] = mtps_text(arena_strndup(&s->arena, f->v[i].s, f->v[i].n));
    return mtps_list(items, f->n);
}

static struct mtps_value *as_texts(struct sending *s, const struct mtps_value *v, size_t n)
{
    struct mtps_value *texts = arena_take(&s->arena, n, sizeof *texts);
    for (size_t i = 0; i < n; i++) {
        texts[i] = v[i];
        if (v[i].kind == MTPS_REAL) texts[i] = mtps_text(arena_printf(&s->arena, "%.7g", v[i].u.real));
    }
    return texts;
}

static struct request_pair draw_pair(struct sending *s, size_t n)
{
    struct bench *b = s->b;
    size_t first = next(b) % (b->n_rows - n), n_bare = mtps_n_inputs(s->bare);
    struct mtps_value *row = arena_take(&s->arena, b->n_inputs, sizeof *row);
    struct mtps_value *ids = arena_take(&s->arena, n, sizeof *ids);
    struct mtps_value *user = arena_take(&s->arena, n_bare, sizeof *user);
    struct mtps_value *candidates = arena_take(&s->arena, n * s->n_inputs, sizeof *candidates);
    memcpy(row, b->values + first * b->n_inputs, b->n_inputs * sizeof *row);
    for (size_t r = 0; r < n; r++) {
        row[s->item] = ids[r] = b->values[(first + r) * b->n_inputs + s->item];
        if (row_parser_read(&b->scorer->parser, row, NULL, NULL) != ST_OK) exit(status_exit_code(ST_DATA));
        for (size_t k = 0; k < s->n_inputs; k++) candidates[r * s->n_inputs + k] = sent_value(s, row, s->inputs[k]);
    }
    for (size_t i = 0; i < n_bare; i++) user[i] = sent_value(s, row, i);
    for (size_t k = 0; k < s->n_inputs; k++) user[s->inputs[k]] = mtps_text(NULL);
    row[s->item] = mtps_text(NULL);
    return (struct request_pair){{row, &s->item, 1, ids, n, NULL},
                                 {user, s->inputs, s->n_inputs, candidates, n, NULL},
                                 {as_texts(s, user, n_bare), s->inputs, s->n_inputs,
                                  as_texts(s, candidates, n * s->n_inputs), n, NULL}};
}

/* All requests are made first, so that the states are not in the processor's caches when they are
 * timed. The kinds take turns, each with its own cache of items. The bare model gets other
 * requests for its two, or the first would fetch the embedding rows of the second. */
static int compare_ranking(struct bench *b, const char *name, size_t n, const char *bare, unsigned flags)
{
    static struct request_pair pairs[REQUESTS];
    static double took[3][REQUESTS];
    struct sending s = {.b = b, .item = (size_t)mtps_find_input(b->model, name)};
    struct mtps_scorer *scorer, *of_texts;
    if (s.item >= b->n_inputs || !b->values || b->n_rows <= n || mtps_open(bare, flags, &s.bare, NULL) != MTPS_OK ||
        mtps_scorer_create(s.bare, &scorer, NULL) != MTPS_OK || mtps_scorer_create(s.bare, &of_texts, NULL) != MTPS_OK) {
        fprintf(stderr, "error: %s must be a bundle, and %s an input with more than %zu rows\n", bare, name, n);
        return status_exit_code(ST_USAGE);
    }
    match_inputs(&s);
    for (size_t i = 0; i < REQUESTS; i++) pairs[i] = draw_pair(&s, n);
    for (size_t i = 0; i < REQUESTS; i++) {
        took[0][i] = time_rank(b, b->scorer, &pairs[i].ids);
        took[1][i] = time_rank(b, scorer, &pairs[i].sent);
        took[2][i] = time_rank(b, of_texts, &pairs[(i + REQUESTS / 2) % REQUESTS].texts);
    }
    report("rank_ids", n, took[0], REQUESTS);
    report("rank_sent", n, took[1], REQUESTS);
    report("rank_texts", n, took[2], REQUESTS);
    return 0;
}

/* Leaves the model open. */
static void open_often(struct bench *b, const char *path, unsigned flags, const char *what)
{
    struct mtps_error err;
    double best = 0;
    for (int i = 0; i < OPENINGS; i++) {
        if (i) mtps_close(b->model);
        double start = now_us();
        if (mtps_open(path, flags, &b->model, &err) != MTPS_OK) {
            fprintf(stderr, "error: %s\n", err.text);
            exit(status_exit_code(ST_NOINPUT));
        }
        double took = now_us() - start;
        if (!i || took < best) best = took;
    }
    printf("{\"name\":\"infer.open.%s\",\"value\":%.0f,\"unit\":\"us\"}\n", what, best);
}

int main(int argc, char **argv)
{
    struct bench b = {.state = 1, .request = 1};
    struct mtps_error err;
    size_t request = argc > 2 ? strtoul(argv[2], NULL, 10) : 0;
    unsigned flags = argc > 3 && !strcmp(argv[3], "bf16") ? MTPS_BF16 : 0;
    if (argc < 2 || argc > 6 || (argc > 2 && !request) || (argc > 3 && !flags && strcmp(argv[3], "f32") != 0)) {
        fprintf(stderr, "usage: bench_infer BUNDLE [ROWS [f32|bf16 [INPUT [BARE]]]] [<ROWS.csv]\n");
        return status_exit_code(ST_USAGE);
    }
    /* Mapped, so that only the pages which scoring touches are resident. Counters are compared as a
     * server opens them: read into memory, and checked once instead of at each look-up. */
    unsigned skip = argc > 5 ? 0 : MTPS_SKIP_BIG_CHECKS;
    if (skip) flags |= MTPS_MMAP;
    long before = resident();
    open_often(&b, argv[1], flags, "all_checks");
    mtps_close(b.model);
    open_often(&b, argv[1], flags | skip, skip ? "skip_big_checks" : "again");
    b.n_features = mtps_n_features(b.model);
    b.n_inputs = mtps_n_inputs(b.model);
    b.n_tasks = mtps_n_tasks(b.model);
    if (mtps_scorer_create(b.model, &b.scorer, &err) != MTPS_OK) return status_exit_code(ST_NOMEM);
    long opened = resident();
    if (b.n_features > MOST_COLUMNS) return status_exit_code(ST_USAGE);
    if (!isatty(STDIN_FILENO)) read_rows(&b);
    if (!b.n_rows) draw_rows(&b);
    b.scores = mem_array(b.n_rows * mtps_n_scores(b.model), sizeof *b.scores);
    if (argc > 5) return compare_ranking(&b, argv[4], request, argv[5], flags);
    if (argc > 4) return measure_ranking(&b, argv[4], request);
    long ready = resident();
    measure(&b, true, 1, 4000);
    measure(&b, true, 256, 400);
    measure(&b, false, 1, 4000);
    measure(&b, false, 256, 400);
    if (request) {
        b.request = request;
        measure(&b, true, request, 400);
        measure(&b, false, request, 400);
    }
    printf("{\"name\":\"infer.resident\",\"value\":%ld,\"unit\":\"KiB\"}\n",
           opened - before + resident() - ready);
    mtps_scorer_destroy(b.scorer);
    mtps_close(b.model);
    return 0; /* the rest goes with the process */
}
