/* Expressions: any text is parsed or refused; what is parsed gives the same on the same row. It is
 * also compiled as a named score, with the task a and the parameter b. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "data/feature/ranking/ranking.h"
#include "tests/fuzz/fuzz.h"

enum { ROWS = 6, COLUMNS = 8 };

static bool is_same(const struct value *a, const struct value *b)
{
    if (a->kind != b->kind) return false;
    if (a->kind == VALUE_INT) return a->i == b->i;
    if (a->kind == VALUE_FLOAT) return memcmp(&a->f, &b->f, sizeof a->f) == 0;
    return a->kind != VALUE_STRING || (a->s.n == b->s.n && memcmp(a->s.s, b->s.s, a->s.n) == 0);
}

static void evaluate(const struct expr *e, size_t row, struct expr_scratch *one, struct expr_scratch *two)
{
    static const char *const texts[] = {"21", "", NULL, "-0.5", "a b,c", "9223372036854775807", "1e308", "2022-05-04"};
    struct text columns[COLUMNS];
    struct value a, b;
    struct error err;
    char buf[32];
    for (size_t i = 0; i < COLUMNS; i++) {
        const char *t = texts[(i * 3 + row) % 8];
        columns[i] = (struct text){t, t ? strlen(t) : 0};
    }
    enum status st = expr_eval(e, columns, one, &a, &err);
    FUZZ_CHECK(expr_eval(e, columns, two, &b, &err) == st);
    if (st != ST_OK) return;
    FUZZ_CHECK(is_same(&a, &b));
    (void)value_is_true(&a);
    (void)value_id_text(&a, buf);
}

static void compute(const struct ranking *r)
{
    static const float tasks[] = {0.25f, 0, NAN};
    struct ranking_work *work;
    double out[3];
    double *terms = calloc(3 * r->n_terms + 1, sizeof *terms);
    struct text *missing = calloc(r->n_columns + 1, sizeof *missing);
    FUZZ_CHECK(terms && missing && ranking_work_create(r, &work, NULL) == ST_OK);
    FUZZ_CHECK(ranking_terms_of_file(work, missing, terms, NULL) == ST_OK);
    ranking_compute(work, 0, &(struct ranking_rows){3, tasks, 1, terms}, NULL, out, 1);
    for (size_t i = 0; i < 3; i++) FUZZ_CHECK(!isinf(out[i]));
    ranking_work_destroy(work);
    free(missing);
    free(terms);
}

static void compile_as_score(const struct text_cfg *cfg)
{
    struct origin at[2] = {cfg->at, cfg->at};
    struct settings s = {.tasks = &(struct task_cfg){.name = "a"},
                         .n_tasks = 1,
                         .ranking = {.scores = {(const char *[]){"s", "t"}, NULL, at, 2},
                                     .expr = (struct text_cfg[]){*cfg, {.text = "b"}},
                                     .params = {(const char *[]){"b"}, NULL, at, 1},
                                     .value = (double[]){1.5}}};
    for (int numeric = 0; numeric < 2; numeric++) {
        struct ranking *r;
        struct error err;
        if ((numeric ? ranking_create_numeric(&s, &r, &err) : ranking_create(&s, NULL, 0, &r, &err)) != ST_OK) continue;
        compute(r);
        ranking_destroy(r);
    }
}

/* As the filter of a request: some columns hold lists, and one step less than it needs stops it. */
static void run_as_filter(const struct text_cfg *cfg, const char *const *known, struct expr_scratch *scratch)
{
    static const struct expr_list_form forms[5] = {[1] = {",", ":"}, [4] = {" ", NULL}};
    static const char *const texts[] = {"21", NULL, "a b:2,c", "[\"a\", 'b', 2.0]", "{\"a\": 1}"};
    struct value columns[5], out;
    struct expr *e;
    struct error err;
    if (expr_parse_with_lists(cfg, known, forms, 5, &e, &err) != ST_OK) return;
    for (size_t row = 0; row < 5; row++) {
        for (size_t i = 0; i < 5; i++) {
            const char *t = texts[(i + row) % 5];
            columns[i] = (struct value){.kind = t ? VALUE_STRING : VALUE_MISSING, .s = {t, t ? strlen(t) : 0}};
        }
        struct expr_steps steps = {.most = 1000000};
        if (expr_eval_within(e, columns, scratch, &steps, &out, &err) != ST_OK) continue;
        steps = (struct expr_steps){.most = steps.taken - 1};
        FUZZ_CHECK(expr_eval_within(e, columns, scratch, &steps, &out, &err) == ST_DATA);
    }
    expr_destroy(e);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const char *const known[] = {"a", "b", "day", "item id", "tags"};
    char *text = fuzz_text(data, n);
    struct text_cfg cfg = {.text = text, .at = {"fuzz.yaml", 1, 1}};
    struct expr_scratch *one, *two;
    struct error err;
    FUZZ_CHECK(expr_scratch_create(&one, &err) == ST_OK && expr_scratch_create(&two, &err) == ST_OK);
    for (int any = 0; any < 2; any++) {
        struct expr *e;
        if (expr_parse(&cfg, any ? NULL : known, any ? 0 : 5, &e, &err) != ST_OK) continue;
        for (size_t row = 0; row < ROWS && expr_n_columns(e) <= COLUMNS; row++) evaluate(e, row, one, two);
        expr_destroy(e);
    }
    compile_as_score(&cfg);
    run_as_filter(&cfg, known, one);
    expr_scratch_destroy(one);
    expr_scratch_destroy(two);
    free(text);
    return 0;
}
