/* worker/follow/start: what a start does, for each kind of journal, checkpoint and wish. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "worker/follow/start.h"

enum { MOST_EVENTS = 8, BATCH = 12 };

/* A journal has a letter for each record, numbered from 1: `C` is a pass that begins a
 * configuration, `p` one that is learnt, `w` one that is learnt with 4 lanes in place of 2, `a` one
 * that is set aside, `d` one that was rolled back, `D` such a one that began a configuration which
 * stays, `U` one with 4 lanes whose configuration is undone, and `-` a record that is lost
 * or is no pass. */
static struct history history_of(const char *journal, struct pass_event *events)
{
    struct history h = {.events = events, .first_record = *journal ? strspn(journal, "-") + 1 : 0};
    for (const char *c = journal; *c; c++)
        if (*c != '-')
            events[h.n_events++] = (struct pass_event){.n = (uint64_t)(c - journal) + 1,
                                                       .lanes = *c == 'w' || *c == 'U' ? 4 : 2,
                                                       .aside = *c == 'a',
                                                       .dropped = strchr("dDU", *c) != NULL,
                                                       .configures = *c == 'C' || *c == 'D'};
    return h;
}

#define AT(n) .checkpoint = CHECKPOINT_OWN, .position = (n)
#define HOT .config = CONFIG_CHANGED, .hot_start = true
#define REPLAY .can_replay = true
#define BUILDS .builds_model = true
#define RECORDED BUILDS, .config = USE_RECORDED_CONFIG
#define EARLIER .config = USE_CHECKPOINT_CONFIG
#define EVENTS(a, b) .first = (a), .end = (b)
#define NEXT .then = THEN_NEXT_STAGE

/* Unless a row says otherwise, 2 lanes are wanted and taken. It follows unless it finishes. */
static const struct {
    const char *fact, *journal;
    bool finishes;
    struct start_facts facts;
    struct start expected;
} ROWS[] = {
    // clang-format off
    {"an empty folder begins a run", "", false, {0}, {START_NEW_RUN, BUILDS}},
    {"an orderly stop resumes", "Cpp", false, {AT(3)}, {START_RESUME, EVENTS(3, 3)}},
    {"passes without training are still gone through", "Cpad", false, {AT(2)}, {START_RESUME, EVENTS(2, 4)}},
    {"a kill repeats passes", "Cpapp", false, {AT(2)}, {START_REPEAT, EVENTS(2, 5)}},
    {"without checkpoints all is repeated", "Cpp", false, {0}, {START_REBUILD, RECORDED, EVENTS(0, 3), NEXT}},
    {"a dropped first pass still gives the statistics", "Dd", false, {0}, {START_REBUILD, RECORDED, EVENTS(0, 2), NEXT}},
    {"a stage ends before a configuration", "CppCp", false, {AT(1)}, {START_REPEAT, EARLIER, EVENTS(1, 3), NEXT}},
    {"the guard sees what was set aside before it", "CpaCp", false, {AT(2)}, {START_UPDATE_GUARD, EARLIER, EVENTS(2, 3), NEXT}},
    {"the next one begins with it", "CpaCp", false, {AT(3)}, {START_REBUILD, RECORDED, EVENTS(3, 5), NEXT}},
    {"a stage ends before other lanes", "Cpww", false, {AT(1)}, {START_REPEAT, EARLIER, EVENTS(1, 2), NEXT}},
    {"passes keep their lanes", "Cpww", false, {AT(2)}, {START_REPEAT, .lanes = 4, EVENTS(2, 4), NEXT}},

    {"undone checkpoints go first", "Cpd", false, {AT(3), .has_undone_checkpoint = true}, {.state = START_ROLL_BACK}},
    {"the passes that stay are repeated", "Cdpp", false, {AT(1)}, {START_REPEAT, EVENTS(1, 4)}},

    {"an erasure rewrites the checkpoint", "Cp-", false, {AT(2), .erasure = 3}, {.state = START_ERASE}},
    {"before later passes are repeated", "Cp-p", false, {AT(2), .erasure = 3}, {.state = START_ERASE}},
    {"passes without training do not delay it", "Cad-p", false, {AT(1), .erasure = 4}, {.state = START_ERASE}},
    {"earlier passes are repeated up to it", "Cpp-p", false, {AT(1), .erasure = 4}, {START_REPEAT, EARLIER, EVENTS(1, 3), NEXT}},
    {"no new file comes before it", "Cp-", false, {AT(1), .erasure = 3}, {START_REPEAT, EVENTS(1, 2), NEXT}},
    {"nor does a replay end before it", "Cp-", true, {REPLAY, .erasure = 3}, {START_REBUILD, RECORDED, EVENTS(0, 2), NEXT}},

    {"a replay ends with the journal", "Cpp", true, {REPLAY}, {START_REBUILD, RECORDED, EVENTS(0, 3), .then = THEN_FINISH}},
    {"but not before it", "CpC", true, {REPLAY}, {START_REBUILD, RECORDED, EVENTS(0, 2), NEXT}},
    {"a trimmed one needs the other's checkpoint", "--pp", true, {REPLAY}, {.state = START_REPLAY}},
    {"and goes on from there", "--pp", true, {.checkpoint = CHECKPOINT_REPLAYED, .position = 2}, {START_REPEAT, EVENTS(0, 2), .then = THEN_FINISH}},
    {"a replay without passes would wait for ever", "", true, {REPLAY}, {.state = START_REFUSE_IDLE}},

    {"a finished run is not followed", "", false, {.checkpoint = CHECKPOINT_UNFOLLOWED}, {.state = START_REFUSE_UNFOLLOWED}},
    {"a trimmed journal needs a checkpoint", "--pp", false, {0}, {.state = START_REFUSE_GAP}},
    {"one that reaches it", "--pp", false, {AT(1)}, {.state = START_REFUSE_GAP}},
    {"a checkpoint is never ahead", "Cp", false, {AT(3)}, {.state = START_REFUSE_GAP}},
    {"a change needs a hot start", "Cp", false, {AT(2), .config = CONFIG_CHANGED}, {.state = START_REFUSE_CHANGE}},
    {"and new files", "Cp", true, {AT(2), HOT}, {.state = START_REFUSE_CHANGE}},

    {"a hot start alone changes nothing", "Cp", false, {AT(2), .hot_start = true}, {START_RESUME, EVENTS(2, 2)}},
    {"a change builds a model", "Cpad", false, {AT(3), HOT}, {START_RECONFIGURE, BUILDS, EVENTS(4, 4)}},
    {"once the guard knows what was set aside", "Cpad", false, {AT(2), HOT}, {START_UPDATE_GUARD, EARLIER, EVENTS(2, 3), NEXT}},
    {"after the earlier one has caught up", "Cpp", false, {AT(2), HOT}, {START_REPEAT, EARLIER, EVENTS(2, 3), NEXT}},
    {"a request postpones it", "Cp", false, {AT(2), HOT, .has_request = true}, {START_POSTPONE, EARLIER, .postpones = true, EVENTS(2, 2)}},
    {"so do old files, with the old lanes", "Cp", false, {AT(2), HOT, .postponed = true, .lanes = 4}, {START_POSTPONE, EARLIER, .postpones = true, EVENTS(2, 2)}},
    {"then repeating leads to following", "Cpp", false, {AT(2), HOT, .postponed = true}, {START_REPEAT, EARLIER, .postpones = true, EVENTS(2, 3)}},
    {"a rollback serves the earlier model", "CpU", false, {AT(2), HOT, .rolled_back = true}, {START_POSTPONE, EARLIER, .postpones = true, EVENTS(2, 3)}},
    {"the change is repeated afterwards", "CpU", false, {AT(2), .config = CONFIG_UNDONE, .hot_start = true}, {START_RECONFIGURE, BUILDS, EVENTS(3, 3)}},
    {"but only with a hot start", "CpU", false, {AT(2), .config = CONFIG_UNDONE}, {START_POSTPONE, EARLIER, .postpones = true, EVENTS(2, 3)}},

    {"a number sets the lanes", "Cp", false, {AT(2), .lanes = 1}, {START_NEW_LANES, .lanes = 1, EVENTS(2, 2)}},
    {"open lanes grow with the workers", "Cp", false, {AT(2), .lanes = 4, .lanes_auto = true, .n_workers = 3}, {START_NEW_LANES, .lanes = 4, EVENTS(2, 2)}},
    {"not after a kill", "Cp", false, {AT(2), .lanes = 4, .lanes_auto = true}, {START_RESUME, EVENTS(2, 2)}},
    {"they never shrink", "Cp", false, {AT(2), .lanes = 1, .lanes_auto = true, .n_workers = 1}, {START_RESUME, EVENTS(2, 2)}},
    {"unless a new batch demands it", "Cp", false, {AT(2), HOT, .lanes = 1, .lanes_auto = true, .batch_size = 7}, {START_RECONFIGURE, BUILDS, .lanes = 1, EVENTS(2, 2)}},
    // clang-format on
};

static void each_row_of_the_table_holds(UNUSED void **state)
{
    struct pass_event events[MOST_EVENTS];
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        const struct history h = history_of(ROWS[i].journal, events);
        struct start_facts f = ROWS[i].facts;
        f.history = &h;
        f.follows = !ROWS[i].finishes;
        if (!f.lanes) f.lanes = 2;
        if (!f.batch_size) f.batch_size = BATCH;
        const struct start got = start_decide(&f), want = ROWS[i].expected;
        if (got.state != want.state) fail_msg("%s: state %d", ROWS[i].fact, got.state);
        if (want.state < START_REBUILD) continue;
        if (got.builds_model != want.builds_model || got.config != want.config || got.postpones != want.postpones ||
            got.lanes != (want.lanes ? want.lanes : 2) || got.first != want.first || got.end != want.end ||
            got.then != want.then)
            fail_msg("%s: config %d, lanes %zu, events %zu to %zu, then %d", ROWS[i].fact, got.config, got.lanes,
                     got.first, got.end, got.then);
    }
}

/* Plays all stages of a journal from a checkpoint on. */
static void assert_stages_cover(const char *journal, size_t position)
{
    struct pass_event events[MOST_EVENTS];
    const struct history h = history_of(journal, events);
    struct start_facts f = {.history = &h, .follows = true, .lanes = 2, .batch_size = BATCH};
    for (struct start s = {NEXT}; s.then == THEN_NEXT_STAGE; position = s.end) {
        f.checkpoint = position ? CHECKPOINT_OWN : CHECKPOINT_NONE;
        f.position = position;
        s = start_decide(&f);
        assert_true(s.state >= START_REBUILD && s.first >= position);
        assert_true(s.then == THEN_FOLLOW ? s.end == h.n_events && s.lanes == 2 : s.end > position);
        for (size_t i = position; i < s.end; i++) {
            if (pass_event_trains(&events[i])) assert_true(i >= s.first && events[i].lanes == s.lanes);
            if (events[i].aside) assert_true(i >= s.first);
            assert_int_equal(events[i].configures, s.builds_model && i == s.first);
        }
    }
}

static void every_journal_is_learnt_once_with_its_lanes_and_configurations(UNUSED void **state)
{
    static const char letters[] = "CpwadDU";
    enum { N = sizeof letters - 1, LENGTH = 5 };
    for (size_t code = 0; code < (size_t)N * N * N * N; code++) {
        char journal[LENGTH + 1] = "C";
        for (size_t i = 1, rest = code; i < LENGTH; i++, rest /= N) journal[i] = letters[rest % N];
        for (size_t position = 0; position <= LENGTH; position++) assert_stages_cover(journal, position);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_row_of_the_table_holds),
        cmocka_unit_test(every_journal_is_learnt_once_with_its_lanes_and_configurations),
    };
    return cmocka_run_group_tests_name("start", tests, NULL, NULL);
}
