/* data/prepared/learnt/verdict.h: which rows each task learns. The numbers in the stories are those of its invariants. */
#include "data/prepared/learnt/record.h"
#include "data/prepared/learnt/stale_sums.h"
#include "data/prepared/learnt/verdict.h"
#include "tests/unit/prepared/data_sample.h"

/* The first run has learnt the days 0 and 1. Each slot then has five minutes, or ten rows. */
enum { DAY = 2880, SLOT = 10, STEP_S = 30, CLICK = 0, LIKE = 1 };

/* All changes are to day 0. */
struct log {
    int first_row, new_days;
    bool is_reversed, lacks_likes;
    int n_flipped; /* likes, one in each slot */
    int n_late;    /* rows at the end of the file, one for each slot */
    bool are_late_liked;
    /* The list of files proves that the file begins with the learnt rows. */
    bool is_appended;
    /* An event comes 100 rows after its row. The event log begins at the time of row n_expired. */
    int n_expired;
    int n_thinned, n_unclicked; /* the first rows, which have lost every other event, or all clicks */
};

static const struct story {
    const char *text;
    struct log log;
    int learnt[2]; /* rows, by task */
    enum slot_rules rules;
    bool is_untimed, has_event_log; /* the likes come from it */
    bool is_negated;                /* the label is 1 without an event */
    const char *wait;               /* of the second run, instead of 3 hours, with further keys of `events` */
} stories[] = {
#define TODAY .rules = SLOT_RULES_CURRENT
    {"10: nothing has changed", {0}, {0, 0}, TODAY},
    {"10: the rows have another order", {.is_reversed = true}, {0, 0}, TODAY},
    {"10: a file without times comes again", {0}, {0, 0}, TODAY, true},
    {"16: it has another order", {.is_reversed = true}, {0, 0}, TODAY, true},
    {"11: a day is added", {.new_days = 1}, {DAY, DAY}, TODAY},
    {"11: an export rolls on", {DAY, .new_days = 1}, {DAY, DAY}, TODAY},
    {"11: it cuts a slot", {DAY + 6, .new_days = 1}, {DAY + 4, DAY + 4}, TODAY},
    {"11: a file without times grows", {.new_days = 1, .is_appended = true}, {DAY, DAY}, TODAY, true},
    {"12, 13: many likes change", {.new_days = 1, .n_flipped = 100}, {DAY, 2 * DAY}, TODAY},
    {"12: a few likes change", {.new_days = 1, .n_flipped = 3}, {DAY, DAY}, TODAY},
    {"12: they are the only news", {.n_flipped = 3}, {0, DAY}, TODAY},
    {"12: a run of 0.9.0 resumes with them",
     {.new_days = 1, .n_flipped = 3},
     {DAY, 2 * DAY},
     .rules = SLOT_RULES_SECOND},
    {"12: without times, the file is the period", {.n_flipped = 100}, {0, 2 * DAY}, TODAY, true},
    {"13: likes have expired", {.new_days = 1, .lacks_likes = true}, {DAY, DAY}, TODAY},
    {"13: the first events have expired", {.new_days = 1, .n_expired = 700}, {DAY, DAY}, TODAY, .has_event_log = true},
    {"13: that is the only change", {.n_expired = 700}, {0, 0}, TODAY, .has_event_log = true},
    {"13: the label says that there was none",
     {.n_expired = 700},
     {0, 0},
     TODAY,
     .has_event_log = true,
     .is_negated = true},
    {"12: events of rows before the log's start are withdrawn",
     {.n_thinned = 90},
     {0, DAY},
     TODAY,
     .has_event_log = true},
    {"12: so is the first event", {.n_expired = 105, .n_thinned = 90}, {0, DAY}, TODAY, .has_event_log = true},
    {"13: the rows were still waiting for events",
     {.n_expired = 700},
     {0, 0},
     TODAY,
     .has_event_log = true,
     .wait = "2 d"},
    {"12: `early` moves no start",
     {.n_thinned = 90},
     {0, DAY},
     TODAY,
     .has_event_log = true,
     .wait = "3 h, early: 1 h"},
    {"12: later events are withdrawn too",
     {.n_expired = 700, .n_thinned = 1000},
     {0, DAY},
     TODAY,
     .has_event_log = true},
    {"12: clicks before the event log are withdrawn",
     {.n_expired = 700, .n_unclicked = 300},
     {DAY, 0},
     TODAY,
     .has_event_log = true},
    {"14: late rows are appended", {.new_days = 1, .n_late = 200, .is_appended = true}, {DAY + 200, DAY + 200}, TODAY},
    {"14: a run of 0.8.0 resumes with them",
     {.new_days = 1, .n_late = 200, .is_appended = true},
     {2 * DAY + 200, 2 * DAY + 200},
     .rules = SLOT_RULES_FIRST},
    {"14: late likes are the only news",
     {.n_late = 200, .are_late_liked = true, .is_appended = true},
     {200, DAY + 200},
     TODAY},
    {"14: a rewritten file has a few late rows",
     {.new_days = 1, .n_late = 5},
     {DAY + 5 * (SLOT + 1), DAY + 5 * (SLOT + 1)},
     TODAY},
    {"14: it has one in most slots", {.new_days = 1, .n_late = 200}, {DAY, DAY}, TODAY},
};

static void add_row(struct buffer *text, int second, int click, const char *like)
{
    buffer_printf(text, "%d,r%d,%d,%s\n", 1700006400 + second, second, click, like);
}

static void open_log(struct data_sample *s, const struct log *log, const struct story *c, bool lacks_feature)
{
    static const char CONFIG[] = "data: {train: '${dir}/log*.csv'}\n"
                                 "features: [{name: request}, {name: second, column: time}]\n"
                                 "tasks: {click: {label: click, loss: bce}, like: {label: like, loss: bce}}\n";
    char joins[200];
    snprintf(joins, sizeof joins,
             "data.joins=[{files: '${dir}/events.csv', key: request, events: {wait: %s, flag: liked}}]",
             log == &c->log && c->wait ? c->wait : "3 h");
    const char *of_events = c->is_negated ? "tasks.like.label=not liked" : "tasks.like.label=liked";
    const char *sets[] = {c->is_untimed ? "data.time=null" : "data.time=time",
                          c->has_event_log ? joins : "data.joins=[]",
                          c->has_event_log ? of_events : "tasks.like.label=like",
                          lacks_feature ? "features=[{name: request}]" : NULL, NULL};
    const int end = (2 + log->new_days) * DAY;
    struct buffer text = {0}, events = {0};
    buffer_puts(&events, "time,request\n");
    buffer_puts(&text, "time,request,click,like\n");
    for (int n = log->first_row; n < end; n++) {
        const int i = log->is_reversed ? end - 1 - n : n;
        const bool is_flipped = i % SLOT == 1 && i / SLOT < log->n_flipped;
        const char *like = i % 5 == 0 || is_flipped ? "1" : "0";
        if (*like == '1' && i + 100 >= log->n_expired && !(i < log->n_thinned && i % 2))
            buffer_printf(&events, "%d,r%d\n", 1700006400 + STEP_S * (i + 100), STEP_S * i);
        add_row(&text, STEP_S * i, i % 2 && i >= log->n_unclicked, log->lacks_likes && i < DAY ? "" : like);
    }
    for (int i = 0; i < log->n_late; i++)
        add_row(&text, STEP_S * SLOT * i + 1, i % 2, log->are_late_liked || i % 5 == 0 ? "1" : "0");
    data_sample_file(s, "log.csv", text.text);
    data_sample_file(s, "events.csv", events.text);
    buffer_close(&events);
    buffer_close(&text);
    s->spec.force = true; /* the file may keep its size and its time */
    if (data_sample_config(s, CONFIG, sets) != ST_OK) fail_msg("%s", s->err.text);
    assert_int_equal(data_sample_open(s, USE_TRAIN), ST_OK);
}

/* Counts the rows that each task learns, and replaces the record with the next one. */
static void run(const struct data_sample *s, struct learnt_slots *record, bool is_appended, int learnt[2])
{
    uint64_t listed[4 * DAY / 64] = {0};
    struct learnt_verdict v;
    memset(listed, 0xff, 2 * DAY / 8);
    assert_int_equal(slots_set_tasks(record, s->settings, NULL), ST_OK);
    const bool is_stale = tally_lacks_feature(s->schema, record);
    if (is_stale) memset(record->features, 0, sizeof record->features);
    tally_choose_features(s->schema, record);
    struct tally t = {record, is_appended ? listed : NULL, .chunk_level = tally_chunk_level(s->data, record)};
    assert_int_equal(tally_take(s->data, &t, NULL), ST_OK);
    if (is_stale) assert_int_equal(stale_sums_replace(&t, record, &(uint64_t){0}, NULL), ST_OK);
    for (size_t k = CLICK; k <= LIKE; k++) {
        assert_int_equal(learnt_verdict_make(s->data, &t, false, learnt_task_bit(k), &v, NULL), ST_OK);
        learnt[k] = (int)(v.n_rows - v.n_skipped);
        learnt_verdict_close(&v);
    }
    assert_int_equal(learnt_verdict_make(s->data, &t, false, UINT64_MAX, &v, NULL), ST_OK);
    const struct learnt_slots next = v.after;
    v.after = *record;
    *record = next;
    learnt_verdict_close(&v);
    tally_release(&t);
}

static void tell_stories(void **state, bool removes_feature)
{
    for (const struct story *c = stories; c < stories + sizeof stories / sizeof *c; c++) {
        struct learnt_slots record = {0};
        int learnt[2];
        if (removes_feature && c->is_untimed && !c->log.is_appended) continue;
        open_log(*state, &(struct log){0}, c, false);
        run(*state, &record, false, learnt);
        record.rules = c->rules;
        open_log(*state, &c->log, c, removes_feature);
        run(*state, &record, c->log.is_appended, learnt);
        if (learnt[CLICK] != c->learnt[CLICK] || learnt[LIKE] != c->learnt[LIKE])
            fail_msg("%s: %d and %d rows", c->text, learnt[CLICK], learnt[LIKE]);
        run(*state, &record, false, learnt);
        if (learnt[CLICK] || learnt[LIKE]) fail_msg("15: after story %s", c->text);
        slots_close(&record);
    }
}

static void each_task_learns_what_the_story_says(void **state)
{
    tell_stories(state, false);
}

/* Without times, this needs the list of files. */
static void a_removed_feature_changes_no_story(void **state)
{
    tell_stories(state, true);
}

/* 14: A file without times is rewritten for its likes, and gains a last row. The other new rows are so few that they
 * do not justify repeating a chunk, but more than twice the late ones. */
static void a_row_at_the_end_of_a_rewritten_file_is_learnt(void **state)
{
    enum { N_NEW = 3 };
    const struct story c = {.is_untimed = true};
    struct learnt_slots record = {0};
    int learnt[2];
    open_log(*state, &(struct log){0}, &c, false);
    run(*state, &record, false, learnt);
    data_sample_file(*state, "log2.csv", "time,request,click,like\n1,a,0,1\n2,b,1,0\n3,c,0,0\n");
    open_log(*state, &(struct log){.n_flipped = 200, .n_late = 1}, &c, false);
    run(*state, &record, false, learnt);
    assert_in_range(learnt[CLICK], N_NEW + 1, DAY / 10); /* a chunk has 32 rows on average */
    assert_int_equal(learnt[LIKE], N_NEW + 1 + 2 * DAY);
    slots_close(&record);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_task_learns_what_the_story_says, data_sample_setup, data_sample_teardown),
        cmocka_unit_test_setup_teardown(a_removed_feature_changes_no_story, data_sample_setup, data_sample_teardown),
        cmocka_unit_test_setup_teardown(a_row_at_the_end_of_a_rewritten_file_is_learnt, data_sample_setup,
                                        data_sample_teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
