/* worker/learnt/learning_rule.h: the table of what each task learns, and what follows from it for the run. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "worker/learnt/learning_rule.h"

enum { ROWS = 10000 };
enum new_rows { NONE, USABLE, UNLABELLED, ALL_NEGATIVE, ALL_POSITIVE };

static const struct hot_remains INTACT = {.is_intact = true, .suits_scores = true};
static const struct hot_remains RESTARTED = {.has_new_weights = true, .suits_scores = true};
static const struct hot_remains REDEFINED = {.has_new_weights = true};
static const struct task_facts ADDED = {
    .is_added = true, .is_active = true, .n_new = ROWS, .n_labels = ROWS, .rate = NAN};

/* An old task with a rate of a fifth, which has learnt ROWS rows. */
static struct task_facts old(struct hot_remains remains, enum new_rows rows)
{
    const double n_positive[] = {[USABLE] = ROWS / 5.0, [ALL_POSITIVE] = ROWS};
    return (struct task_facts){.is_active = true,
                               .remains = remains,
                               .n_learnt = ROWS,
                               .n_kept = ROWS,
                               .n_new = rows == NONE ? 0 : ROWS,
                               .n_labels = rows == NONE || rows == UNLABELLED ? 0 : ROWS,
                               .n_positive = n_positive[rows],
                               .rate = 0.2};
}

static struct learning_verdict decide(struct task_facts first, struct task_facts second, struct task_facts third)
{
    const struct learning_facts f = {{first, second, third}, 2 + third.is_active, .source_can_score = true};
    struct learning_verdict v;
    learning_rule_decide(&f, &v);
    return v;
}

static struct learning_verdict of_two(struct task_facts first, struct task_facts second)
{
    return decide(first, second, (struct task_facts){0});
}

static void the_table_decides_for_each_task(UNUSED void **state)
{
    const struct {
        struct hot_remains remains;
        enum new_rows rows;
        enum label_use of_learnt, of_new;
    } table[] = {
        {INTACT, USABLE, LEARNS_NOTHING, LEARNS_LABEL},         {INTACT, UNLABELLED, LEARNS_NOTHING, LEARNS_NOTHING},
        {INTACT, ALL_NEGATIVE, LEARNS_NOTHING, LEARNS_NOTHING}, {INTACT, ALL_POSITIVE, LEARNS_NOTHING, LEARNS_NOTHING},
        {RESTARTED, USABLE, LEARNS_SCORE, LEARNS_LABEL},        {RESTARTED, UNLABELLED, LEARNS_SCORE, LEARNS_SCORE},
        {RESTARTED, ALL_NEGATIVE, LEARNS_SCORE, LEARNS_SCORE},  {RESTARTED, ALL_POSITIVE, LEARNS_SCORE, LEARNS_SCORE},
        {REDEFINED, USABLE, LEARNS_LABEL, LEARNS_LABEL},        {REDEFINED, ALL_NEGATIVE, LEARNS_LABEL, LEARNS_NOTHING},
    };
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        const struct learning_verdict v = of_two(old(table[i].remains, table[i].rows), old(INTACT, USABLE));
        assert_int_equal(v.outcome, START_TRAINS);
        assert_int_equal(v.tasks[0].of_learnt, table[i].of_learnt);
        assert_int_equal(v.tasks[0].of_new, table[i].of_new);
        assert_int_equal(v.tasks[1].of_new, LEARNS_LABEL);
    }
}

static void a_class_is_lacking_under_a_twentieth_of_at_least_fifty(UNUSED void **state)
{
    assert_int_equal(learning_rule_lacking_class(0.25, 199, 0), FLAW_NONE);
    assert_int_equal(learning_rule_lacking_class(0.25, 200, 2), FLAW_NO_POSITIVES);
    assert_int_equal(learning_rule_lacking_class(0.25, 400, 5), FLAW_NONE);
    assert_int_equal(learning_rule_lacking_class(0.75, 400, 396), FLAW_NO_NEGATIVES);
    assert_int_equal(learning_rule_lacking_class(NAN, ROWS, 0), FLAW_NONE);
}

static void a_selected_sample_spoils_all_old_tasks_beside_an_added_one(UNUSED void **state)
{
    struct learning_verdict v = decide(old(INTACT, ALL_POSITIVE), old(INTACT, USABLE), ADDED);
    assert_int_equal(v.outcome, START_FREEZES);
    assert_int_equal(v.tasks[1].of_new, LEARNS_NOTHING);
    assert_true(v.tasks[2].of_learnt == LEARNS_LABEL && v.tasks[2].of_new == LEARNS_LABEL);
    v = decide(old(INTACT, ALL_NEGATIVE), old(INTACT, USABLE), ADDED);
    assert_int_equal(v.outcome, START_TRAINS);
    assert_int_equal(v.tasks[1].of_new, LEARNS_LABEL);
}

static void only_intact_tasks_without_work_are_frozen(UNUSED void **state)
{
    struct task_facts muted = old(INTACT, USABLE);
    muted.is_active = false;
    assert_int_equal(of_two(old(INTACT, NONE), ADDED).outcome, START_FREEZES);
    assert_int_equal(of_two(old(INTACT, UNLABELLED), ADDED).outcome, START_FREEZES);
    assert_int_equal(decide(old(INTACT, NONE), muted, ADDED).outcome, START_FREEZES);
    assert_int_equal(of_two(old(INTACT, USABLE), ADDED).outcome, START_TRAINS);
    assert_int_equal(of_two(old(RESTARTED, NONE), ADDED).outcome, START_TRAINS);
}

static void a_run_without_work_is_idle_or_refused(UNUSED void **state)
{
    assert_int_equal(of_two(old(INTACT, NONE), old(INTACT, NONE)).outcome, START_IS_IDLE);
    struct learning_verdict v = of_two(old(INTACT, NONE), old(RESTARTED, ALL_NEGATIVE));
    assert_true(v.outcome == START_IS_UNUSABLE && v.culprit == 1);

    const struct learning_facts lacks_column = {{old(RESTARTED, NONE), ADDED}, 2, .source_can_score = false};
    learning_rule_decide(&lacks_column, &v);
    assert_true(v.outcome == START_LACKS_TEACHER && v.culprit == 0 && v.tasks[0].misses_scores);
}

static void a_later_step_of_a_funnel_needs_the_earlier_labels(UNUSED void **state)
{
    struct task_facts later = old(INTACT, USABLE);
    later.follows = 1;
    const struct learning_verdict v = decide(old(INTACT, ALL_NEGATIVE), later, old(INTACT, USABLE));
    assert_true(v.tasks[1].of_new == LEARNS_NOTHING && v.tasks[2].of_new == LEARNS_LABEL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_table_decides_for_each_task),
        cmocka_unit_test(a_class_is_lacking_under_a_twentieth_of_at_least_fifty),
        cmocka_unit_test(a_selected_sample_spoils_all_old_tasks_beside_an_added_one),
        cmocka_unit_test(only_intact_tasks_without_work_are_frozen),
        cmocka_unit_test(a_run_without_work_is_idle_or_refused),
        cmocka_unit_test(a_later_step_of_a_funnel_needs_the_earlier_labels),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
