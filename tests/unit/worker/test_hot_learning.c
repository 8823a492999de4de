/* worker/hot_start: how a model learns after its hot start. */
#include "common/base/threads.h"
#include "tests/unit/worker/hot_started.h"
#include "worker/hot/plan/rates.h"
#include "worker/step/trainer.h"

/* So many steps, then what the server holds. */
static void learn(struct started *s, uint64_t steps)
{
    struct error err;
    struct threads *threads;
    struct trainer *trainer;
    uint64_t step, updates;
    hot_sample_check(threads_create(1, &threads, &err), &err);
    struct trainer_spec spec = {.session = s->side.session,
                                .client = s->client,
                                .threads = threads,
                                .lane_table = lane_table_even(1),
                                .end_step = steps};
    hot_sample_check(trainer_create(&spec, &trainer, &err), &err);
    hot_sample_check(trainer_begin(trainer, &err), &err);
    for (uint64_t i = 0; i < steps; i++) {
        uint32_t flags = 0;
        hot_sample_check(trainer_step(trainer, &flags, &err), &err);
    }
    trainer_destroy(trainer);
    threads_destroy(threads);
    hot_sample_check(client_dense_get(s->client, s->now.params, s->now.slots, &step, &updates, &err), &err);
    assert_int_equal(updates, steps);
}

/* Rows of the training data's users, which the checkpoint does not hold. */
static void user_row(const struct started *s, float *w)
{
    row(s, 1, hash_id("u1", 2), w);
}

static const float FIRST = 0.5f; /* of every row */

/* What is frozen keeps its values until its step, while Adam's moments follow the gradients. */
static void frozen_parts_thaw(void **state)
{
    (void)state;
    struct started s;
    float w[4];
    const char *freeze = "hot_start.freeze=[{names: [tower/click], until: 3}, {names: [table/user]}]";
    start(&s, SETS(ALL, freeze));
    learn(&s, 3);
    assert_true(is_saved(&s, "tower/click/layer0/w"));
    assert_false(is_saved_state(&s, 0, "tower/click/layer0/w"));
    assert_false(is_saved(&s, "tower/like/layer0/w"));
    user_row(&s, w);
    assert_true(w[0] == FIRST && w[3] == FIRST);
    /* Rows of other users and of all items are born all the same. */
    assert_int_equal(n_rows(&s), TABLES * HOT_ROWS + HOT_FIRST_USER + HOT_DATA_ITEMS);
    release(&s);
    start(&s, SETS(ALL, freeze));
    learn(&s, 4);
    assert_false(is_saved(&s, "tower/click/layer0/w"));
    release(&s);
}

/* A factor scales the change of a step: of tensors and of rows. */
static void factors_scale_changes(void **state)
{
    (void)state;
    struct started full, half;
    float a[4], b[4];
    start(&full, SETS(ALL));
    start(&half, SETS(ALL, "hot_start.lr_scale={tower/click: 0.5, table/user: 0.25}"));
    learn(&full, 1);
    learn(&half, 1);
    struct named_array x = view(&full, full.now.params, "tower/click/layer0/w");
    struct named_array y = view(&half, half.now.params, "tower/click/layer0/w");
    const struct named_array *old = saved(&full, "tower/click/layer0/w");
    for (size_t r = 0; r < x.rows; r++)
        for (size_t j = 0; j < x.cols; j++) {
            float o = at(old, r, j);
            assert_true(at(&y, r, j) == o + 0.5f * (at(&x, r, j) - o));
        }
    x = view(&full, full.now.params, "tower/like/layer0/w");
    y = view(&half, half.now.params, "tower/like/layer0/w");
    equal(&x, &y, 1);
    user_row(&full, a);
    user_row(&half, b);
    assert_true(a[0] != FIRST);
    for (size_t j = 0; j < 4; j++) assert_true(b[j] == FIRST + 0.25f * (a[j] - FIRST));
    release(&full);
    release(&half);
}

static float closed_bias(struct started *s)
{
    struct named_array b = view(s, s->now.params, "gate/level0/click/layer0/b");
    return at(&b, 0, 1);
}

/* The bias of a closed column follows the logarithm of a rising share, then learns. */
static void closed_columns_open(void **state)
{
    (void)state;
    struct started s;
    static const float log_of_share[] = {-1.38629436f, -0.693147181f, -0.287682072f, 0};
    for (uint64_t steps = 1; steps <= 4; steps++) {
        start(&s, SETS(ALL, "model.experts.own=2", "hot_start.new_task.open=4"));
        learn(&s, steps);
        assert_true(closed_bias(&s) == log_of_share[steps - 1]);
        release(&s);
    }
    start(&s, SETS(ALL, "model.experts.own=2", "hot_start.new_task.open=4"));
    learn(&s, 5);
    assert_true(closed_bias(&s) != 0 && closed_bias(&s) > -0.1f && closed_bias(&s) < 0.1f);
    release(&s);
    start(&s, SETS(ALL, "model.experts.own=2", "hot_start.new_task.open=4", "hot_start.new_task.only_new=2"));
    learn(&s, 2);
    assert_true(closed_bias(&s) == -1e30f);
    release(&s);
}

/* A start from the middle of an opening goes on with it, whatever `open` says by then; one
 * from its end has nothing to open. */
static void an_opening_goes_on(void **state)
{
    (void)state;
    struct started s;
    char *const plain = path, *half, *whole;
    start(&s, SETS(ALL, "model.experts.own=2", "hot_start.new_task.open=100"));
    hot_sample_save(&dir, "half-open", &s.side, &half);
    release(&s);
    path = half;
    start(&s, SETS(ALL, "model.experts.own=2", "hot_start.new_task.open=7"));
    learn(&s, 1);
    assert_true(closed_bias(&s) == -0.673344553f); /* 50 steps are done: log 51 / 100 */
    hot_sample_save(&dir, "open", &s.side, &whole);
    release(&s);
    /* Steps before the opening began open nothing: 50 - 20 are done. */
    path = plain;
    char *late;
    start(&s, SETS(ALL, "model.experts.own=2", "hot_start.new_task.open=100", "hot_start.new_task.only_new=20"));
    hot_sample_save(&dir, "late", &s.side, &late);
    release(&s);
    path = late;
    start(&s, SETS(ALL, "model.experts.own=2"));
    learn(&s, 1);
    assert_true(fabsf(closed_bias(&s) - logf(0.31f)) < 1e-6f);
    mem_free(late);
    release(&s);
    path = whole;
    start(&s, SETS(ALL, "model.experts.own=2"));
    assert_null(s.side.session->rates);
    release(&s);
    path = plain;
    mem_free(half);
    mem_free(whole);
}

#define BUY "tasks={click: {label: click}, like: {label: like}, buy: {label: buy}}"

/* At first only what was not loaded learns. */
static void only_new_parts_learn_at_first(void **state)
{
    (void)state;
    struct started s;
    start(&s, SETS(ALL, BUY, "hot_start.new_task.only_new=2"));
    learn(&s, 2);
    assert_true(is_saved(&s, "tower/click/layer0/w"));
    assert_true(is_saved(&s, "expert/level0/shared/0/layer0/w/user"));
    struct named_array now = view(&s, s.now.params, "tower/buy/layer1/b");
    struct named_array fresh = view(&s, s.fresh.params, "tower/buy/layer1/b");
    assert_true(at(&now, 0, 0) != at(&fresh, 0, 0));
    release(&s);
    start(&s, SETS(ALL, BUY, "hot_start.new_task.only_new=2"));
    learn(&s, 3);
    assert_false(is_saved(&s, "tower/click/layer0/w"));
    release(&s);
}

/* The loss of a new task rises from 0 behind that; losses of old ones do not. */
static void the_loss_of_a_new_task_rises(void **state)
{
    (void)state;
    struct started s, plain;
    const char *sgd = "train.optimizer=sgd", *reset = "hot_start.state.dense=reset";
    start(&s, SETS(ALL, BUY, "hot_start.new_task.only_new=2", "hot_start.new_task.ramp=4"));
    const struct rates *r = s.side.session->rates;
    static const double want[] = {1, 1, 0.25, 0.5, 0.75, 1, 1};
    for (uint64_t step = 0; step < 7; step++) {
        assert_true(rates_loss(r, 2, step) == want[step]);
        assert_true(rates_loss(r, 0, step) == 1);
        assert_true(rates_loss(NULL, 2, step) == 1);
    }
    release(&s);
    /* With sgd a step is linear in the loss. */
    start(&s, SETS(ALL, BUY, sgd, reset, "hot_start.new_task.ramp=4"));
    start(&plain, SETS(ALL, BUY, sgd, reset));
    learn(&s, 1);
    learn(&plain, 1);
    struct named_array a = view(&s, s.now.params, "tower/buy/layer1/b");
    struct named_array b = view(&plain, plain.now.params, "tower/buy/layer1/b");
    struct named_array fresh = view(&s, s.fresh.params, "tower/buy/layer1/b");
    double change = (double)at(&a, 0, 0) - (double)at(&fresh, 0, 0);
    double whole = (double)at(&b, 0, 0) - (double)at(&fresh, 0, 0);
    assert_true(whole != 0 && change / whole > 0.249 && change / whole < 0.251);
    release(&plain);
    release(&s);
}

/* What a checkpoint keeps of the rates is all of them. */
static void rates_come_back_from_a_checkpoint(void **state)
{
    (void)state;
    struct started s;
    struct error err;
    start(&s, SETS(ALL, BUY, "model.experts.own=2", "hot_start.new_task.only_new=2", "hot_start.new_task.ramp=4",
                   "hot_start.freeze=[{names: [tower/like]}]", "hot_start.lr_scale={table/user: 0.5}"));
    const struct rates *r = s.side.session->rates;
    struct hot_side_sample again = s.side;
    char *with_rates;
    hot_sample_save(&dir, "with-rates", &again, &with_rates);
    again.session->rates = NULL;
    struct ckpt *c;
    hot_sample_check(ckpt_open(with_rates, true, &c, &err), &err);
    hot_sample_check(ckpt_read_state(c, &err), &err);
    hot_sample_check(session_after_model(again.session, c, NULL, &err), &err);
    const struct rates *back = again.session->rates;
    assert_non_null(back);
    assert_int_equal(back->n, r->n);
    for (size_t i = 0; i < r->n; i++)
        assert_true(back->v[i].scale == r->v[i].scale && back->v[i].from == r->v[i].from &&
                    back->v[i].open == r->v[i].open);
    assert_memory_equal(back->dense, r->dense, r->n_dense);
    assert_memory_equal(back->tables, r->tables, r->n_tables);
    assert_memory_equal(back->ramped, r->ramped, r->n_tasks);
    assert_true(back->ramp_from == 2 && back->ramp == 4);
    rates_destroy((struct rates *)r);
    ckpt_close(c);
    mem_free(with_rates);
    release(&s);
}

/* A run that everything learns plainly in keeps no rates. */
static void plain_runs_have_no_rates(void **state)
{
    (void)state;
    struct started s;
    start(&s, SETS(ALL));
    assert_null(s.side.session->rates);
    release(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(frozen_parts_thaw),
        cmocka_unit_test(factors_scale_changes),
        cmocka_unit_test(closed_columns_open),
        cmocka_unit_test(an_opening_goes_on),
        cmocka_unit_test(only_new_parts_learn_at_first),
        cmocka_unit_test(the_loss_of_a_new_task_rises),
        cmocka_unit_test(rates_come_back_from_a_checkpoint),
        cmocka_unit_test(plain_runs_have_no_rates),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
