/* data/prepared/share: whoever parses which part of the text, the prepared file has the bytes
 * that one process gives. Workers run here one after another, when the leader asks them. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/store/sha256.h"
#include "data/prepared/write/share.h"
#include "tests/unit/prepared/data_sample.h"

#define TEST(f)                                                                          \
    cmocka_unit_test_setup_teardown(f, data_sample_setup, data_sample_teardown)
#define DATA "data: {train: {files: [\"${dir}/day*\"]}, bad_rows: {max: 1000}"
#define TASKS "tasks: {click: {label: click}}\n"

static const char rich[] = DATA
    ", group: user, dictionary_limit: 60, joins: [{files: [\"${dir}/items.csv\"], key: "
    "item}]}\n"
    "features: [{names: [user, item, kind, row]}, {name: tags, split: ' '}, "
    "{name: marks, column: tags, split: ' ', weight_split: t, table: marks}, "
    "{name: price, kind: dense}, {name: level, column: item, kind: one_hot}]\n" TASKS;
static const char plain[] = DATA "}\nfeatures: [{names: [user]}]\n" TASKS;

enum { MOST_WORKERS = 8 };
enum trouble { NONE, FAILS, OTHER_FILE, DAMAGE }; /* of worker 1 */

struct workers {
    struct data_sample *s;
    size_t n;
    enum trouble trouble;
    char *answers[MOST_WORKERS];
    size_t bytes[MOST_WORKERS];
    size_t n_asked, n_heard, n_failed;
};

static void exchange_items(const struct data_sample *s)
{
    char a[512], b[512];
    tmpdir_path(&s->dir, "items.csv", a, sizeof a);
    tmpdir_path(&s->dir, "other.csv", b, sizeof b);
    assert_int_equal(renameat2(AT_FDCWD, a, AT_FDCWD, b, RENAME_EXCHANGE), 0);
}

static void damage_rows(struct text request)
{
    int fd = open(request.s + offsetof(struct share_request, path), O_WRONLY | O_CLOEXEC);
    assert_int_equal(pwrite(fd, "damage", 6, 100), 6);
    assert_int_equal(close(fd), 0);
}

static enum status ask(void *arg, size_t worker, struct text request, struct error *err)
{
    struct workers *w = arg;
    struct data_sample *s = w->s;
    enum trouble trouble = worker == 1 ? w->trouble : NONE;
    w->n_asked++;
    if (trouble == FAILS) return ST_OK;
    if (trouble == OTHER_FILE) exchange_items(s);
    w->n_failed += prepare_share(s->schema, &s->settings->data.train, &s->opt, request,
                                 &w->answers[worker], &w->bytes[worker], err) != ST_OK;
    if (trouble == OTHER_FILE) exchange_items(s);
    if (trouble == DAMAGE) damage_rows(request);
    return ST_OK;
}

static enum status hear(void *arg, size_t worker, struct text *answer, struct error *err)
{
    struct workers *w = arg;
    (void)err;
    w->n_heard++;
    *answer = (struct text){w->answers[worker], w->bytes[worker]};
    return ST_OK;
}

static enum status prepare_with(struct workers *w, const char *config)
{
    struct data_sample *s = w->s;
    const struct prepare_crew crew = {w->n, ask, hear, w};
    if (data_sample_config(s, config, NULL) != ST_OK ||
        data_sample_schema(s, USE_TRAIN) != ST_OK)
        fail_msg("%s", s->err.text);
    s->opt.crew = &crew;
    enum status st = data_sample_prepare(s, USE_TRAIN);
    s->opt.crew = NULL;
    for (size_t i = 0; i < w->n; i++) mem_free(w->answers[i]);
    assert_int_equal(w->n_heard, w->n_asked);
    return st;
}

/* Hash of the prepared file; the cache is emptied. */
static void outcome(struct workers *w, const char *config, char hash[SHA256_HEX])
{
    if (prepare_with(w, config) != ST_OK) fail_msg("%s", w->s->err.text);
    assert_int_equal(file_sha256(w->s->path, hash, NULL, NULL, NULL), ST_OK);
    assert_int_equal(file_remove_tree(w->s->settings->data.cache, NULL), ST_OK);
}

static struct workers same_as_alone(struct data_sample *s, const char *config, size_t n,
                                    enum trouble trouble)
{
    char alone[SHA256_HEX], together[SHA256_HEX];
    struct workers w = {.s = s, .n = n, .trouble = trouble};
    s->opt.piece_bytes = 2000;
    s->opt.threads = 1 + n % 3;
    outcome(&w, config, together);
    outcome(&(struct workers){.s = s, .n = 1}, config, alone);
    assert_string_equal(together, alone);
    return w;
}

/* Appends n lines, each with a number between two texts. */
static void add_lines(const struct data_sample *s, const char *name, const char *before,
                      const char *behind, size_t n)
{
    char path[512];
    FILE *f = fopen(tmpdir_path(&s->dir, name, path, sizeof path), "a");
    assert_non_null(f);
    for (size_t i = 0; i < n; i++)
        assert_true(fprintf(f, "%s%zu%s", before, i, behind) > 0);
    assert_int_equal(fclose(f), 0);
}

static void write_day(const struct data_sample *s, const char *name, size_t rows)
{
    data_sample_file(s, "items.csv", "item,kind\ni1,x\ni2,y\ni3,x\n");
    data_sample_file(s, "other.csv", "item,kind\ni1,z\ni2,y\ni3,x\n");
    data_sample_rows(s, name, rows, rows);
    add_lines(s, name, "1,u1,i1,dear,t1,1\n", ",u2\n", 2);
}

/* With bad rows, and tables and kept columns that change their form on the way. */
static void test_any_number_of_workers(void **state)
{
    struct data_sample *s = *state;
    write_day(s, "day1", 300);
    write_day(s, "day2", 14000);
    data_sample_rows(s, "day3", 0, 0);
    write_day(s, "day4", 900);
    for (size_t n = 2; n <= MOST_WORKERS; n += 2) {
        s->opt.kept_texts = n % 4 ? 30 : 5000;
        struct workers w = same_as_alone(s, rich, n, NONE);
        assert_int_equal(w.n_asked, n - 1);
        assert_int_equal(w.n_failed, 0);
    }
}

static void test_earlier_days_within_a_share(void **state)
{
    struct data_sample *s = *state;
    write_day(s, "day2", 700);
    write_day(s, "day4", 600);
    assert_int_equal(prepare_with(&(struct workers){.s = s, .n = 1}, rich), ST_OK);
    write_day(s, "day1", 2000);
    write_day(s, "day3", 500);
    assert_int_equal(same_as_alone(s, rich, 3, NONE).n_asked, 2);
}

static void test_workers_in_trouble(void **state)
{
    struct data_sample *s = *state;
    write_day(s, "day1", 3000);
    same_as_alone(s, rich, 3, FAILS);
    same_as_alone(s, rich, 3, OTHER_FILE);
    assert_int_equal(
        prepare_with(&(struct workers){.s = s, .n = 3, .trouble = DAMAGE}, rich), ST_IO);
}

/* Behind a stray quote cuts fall within quoted cells. */
static void test_records_of_several_lines(void **state)
{
    struct data_sample *s = *state;
    for (int stray = 0; stray < 2; stray++) {
        data_sample_file(s, "day1", stray ? "user,click\n5\",0\n" : "user,click\n");
        add_lines(s, "day1", "\"a\nb", "\",1\n", 4000);
        assert_int_equal(same_as_alone(s, plain, 4, NONE).n_failed > 0, stray);
    }
}

static void test_forms_of_text(void **state)
{
    static const struct {
        const char *option, *head, *before, *behind;
        size_t n_asked;
    } forms[] = {
        {"format: csv", "\xef\xbb\xbfuser,click\r\n", "\xef\xbb\xbf", ",1\r\n", 2},
        {"format: csv", "user,click\r", "user", ",1\r", 0},
        {"encoding: latin1", "user,click\n", "\xff\xfe", ",1\n", 2},
        {"format: jsonl", "", "{\"click\": 1, \"user\": ", "}\n", 2},
        {"format: slot", "", "click:1 user:7 unread", ":1\n", 2}};
    struct data_sample *s = *state;
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        char config[512];
        snprintf(config, sizeof config, DATA ", %s}\nfeatures: [{names: [user]}]\n" TASKS,
                 forms[i].option);
        data_sample_file(s, "day1", forms[i].head);
        add_lines(s, "day1", forms[i].before, forms[i].behind, 4000);
        struct workers w = same_as_alone(s, config, 3, NONE);
        assert_int_equal(w.n_asked, forms[i].n_asked);
        assert_int_equal(w.n_failed, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_any_number_of_workers), TEST(test_earlier_days_within_a_share),
        TEST(test_workers_in_trouble),    TEST(test_records_of_several_lines),
        TEST(test_forms_of_text),
    };
    log_setup("w", 0, LOG_WARN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
