/* worker/hot_start: values and counters that servers get, against the checkpoint's. */
#include <stdio.h>
#include <unistd.h>

#include "tests/unit/worker/hot_started.h"

/* Mode all: values and state are those of the checkpoint, counters begin anew and know the
 * past. */
static void all_is_taken_as_it_is(void **state)
{
    (void)state;
    struct started s;
    float w[4];
    start(&s, SETS(ALL));
    struct named_array now = view(&s, s.now.params, "tower/like/layer0/w");
    equal(&now, saved(&s, "tower/like/layer0/w"), 1);
    assert_true(is_saved_state(&s, 1, "tower/like/layer0/w"));
    for (size_t i = 0; i < HOT_ROWS; i++) {
        row(&s, 1, hot_sample_key(i), w);
        for (size_t j = 0; j < 4; j++) assert_true(w[j] == hot_sample_row(i, j));
    }
    assert_int_equal(n_rows(&s), TABLES * HOT_ROWS);
    assert_true(s.state.step == 0 && s.state.updates == 0);
    assert_int_equal(s.state.past.steps, 100 + HOT_STEP);
    assert_int_equal(s.state.past.sparse_updates, 90 + HOT_UPDATES);
    assert_int_equal(s.state.past.dense_updates, 80 + HOT_UPDATES);
    release(&s);
}

/* Mode sparse: tensors are a fresh model's, their state too; t starts anew for them alone. */
static void sparse_leaves_tensors_fresh(void **state)
{
    (void)state;
    struct started s;
    start(&s, SETS(SPARSE));
    assert_memory_equal(s.now.params, s.fresh.params, s.now.n * sizeof(float));
    for (size_t i = 0; i < s.now.n; i++) assert_true(s.now.slots[0][i] == 0);
    assert_int_equal(s.state.past.sparse_updates, 90 + HOT_UPDATES);
    assert_int_equal(s.state.past.dense_updates, 0);
    release(&s);
    start(&s, SETS(SPARSE, "hot_start.state.sparse=reset"));
    assert_int_equal(s.state.past.sparse_updates, 0);
    assert_int_equal(s.state.past.steps, 100 + HOT_STEP);
    release(&s);
}

/* A new expert's column is closed: weights 0, a bias that makes its share 0. */
static void closed_columns_have_no_share(void **state)
{
    (void)state;
    struct started s;
    start(&s, SETS(ALL, "model.experts.own=2"));
    struct named_array b = view(&s, s.now.params, "gate/level0/click/layer0/b");
    struct named_array w = view(&s, s.now.params, "gate/level0/click/layer0/w/user");
    const struct named_array *old_b = saved(&s, "gate/level0/click/layer0/b");
    const struct named_array *old_w = saved(&s, "gate/level0/click/layer0/w/user");
    static const int column[] = {0, HOT_CLOSED, 1, 2};
    for (size_t j = 0; j < 4; j++) {
        bool closed = column[j] == HOT_CLOSED;
        size_t from = closed ? 0 : (size_t)column[j];
        assert_true(at(&b, 0, j) == (closed ? -1e30f : at(old_b, 0, from)));
        for (size_t r = 0; r < w.rows; r++)
            assert_true(at(&w, r, j) == (closed ? 0 : at(old_w, r, from)));
    }
    release(&s);
}

/* Padding: old inputs and outputs as they were, no weight from new inputs to old outputs,
 * new outputs and dimensions fresh. */
static void padding_keeps_the_old_part(void **state)
{
    (void)state;
    struct started s;
    float w[6];
    start(&s, SETS(ALL, "model.towers.layers=[6]", "tables.default.dim=6", "hot_start.resize=pad"));
    struct named_array now = view(&s, s.now.params, "tower/click/layer0/w");
    struct named_array fresh = view(&s, s.fresh.params, "tower/click/layer0/w");
    const struct named_array *old = saved(&s, "tower/click/layer0/w");
    for (size_t r = 0; r < now.rows; r++)
        for (size_t j = 0; j < now.cols; j++)
            assert_true(at(&now, r, j) == (j < old->cols ? at(old, r, j) : at(&fresh, r, j)));
    now = view(&s, s.now.params, "tower/click/layer1/w");
    old = saved(&s, "tower/click/layer1/w");
    for (size_t r = 0; r < now.rows; r++)
        assert_true(at(&now, r, 0) == (r < old->rows ? at(old, r, 0) : 0));
    now = view(&s, s.now.slots[0], "tower/click/layer1/w");
    for (size_t r = 0; r < now.rows; r++)
        assert_true(at(&now, r, 0) == (r < old->rows ? 2 * fabsf(at(old, r, 0)) : 0));
    row(&s, 0, hot_sample_key(3), w);
    for (size_t j = 0; j < 6; j++) assert_true(w[j] == (j < 4 ? hot_sample_row(3, j) : 0.5f));
    release(&s);
    start(&s, SETS(SPARSE, "tables.default.dim=2", "hot_start.resize=cut"));
    row(&s, 0, hot_sample_key(3), w);
    assert_true(w[0] == hot_sample_row(3, 0) && w[1] == hot_sample_row(3, 1));
    release(&s);
}

/* A new feature's weights are 0 in loaded layers and fresh in others. */
static void new_features_have_no_weight(void **state)
{
    (void)state;
    struct started s;
    start(&s, SETS(ALL, "hot_start.exclude=[expert/level0/like]",
                   "features=[{name: new, column: phone, table: item}, {names: [user, item]}, "
                   "{name: seen, split: ' ', pool: mean, table: item}, {name: age, kind: dense, "
                   "transform: [standardize]}, {name: phone, kind: one_hot}]"));
    struct named_array now = view(&s, s.now.params, "expert/level0/shared/0/layer0/w/new");
    for (size_t r = 0; r < now.rows; r++)
        for (size_t j = 0; j < now.cols; j++) assert_true(at(&now, r, j) == 0);
    now = view(&s, s.now.params, "expert/level0/like/0/layer0/w/new");
    struct named_array fresh = view(&s, s.fresh.params, "expert/level0/like/0/layer0/w/new");
    equal(&now, &fresh, 1);
    assert_true(at(&now, 0, 0) != 0);
    release(&s);
}

/* Rows seen too rarely, or too long ago, stay behind. */
static void rows_are_filtered(void **state)
{
    (void)state;
    struct started s;
    float w[4];
    start(&s, SETS(SPARSE, "hot_start.rows.min_count=11"));
    assert_int_equal(n_rows(&s), TABLES * (HOT_ROWS - 10));
    row(&s, 0, hot_sample_key(9), w);
    assert_true(w[0] == 0.5f); /* its first value */
    row(&s, 0, hot_sample_key(10), w);
    assert_true(w[0] == hot_sample_row(10, 0));
    release(&s);
    /* Now is step 150 of all runs; the rows' last steps are 0 to 39. */
    start(&s, SETS(SPARSE, "hot_start.rows.max_age=115"));
    assert_int_equal(n_rows(&s), TABLES * (HOT_ROWS - 35));
    release(&s);
}

/* A table leaves behind what its last days have not seen, others keep all; the new run's days
 * are those of the checkpoint and that of its own run. */
static void unseen_rows_are_evicted(void **state)
{
    (void)state;
    struct started s;
    float w[4];
    const size_t kept[] = {0, 10, 20, HOT_ROWS, HOT_ROWS}; /* seen since steps 100, 30, 20 */
    for (size_t days = 1; days <= 5; days++) {
        char set[64];
        snprintf(set, sizeof set, "tables.user.evict.unseen_days=%zu", days);
        start(&s, SETS(SPARSE, set));
        assert_int_equal(n_rows(&s), kept[days - 1] + HOT_ROWS);
        assert_true(s.state.n_days == 3 && s.state.days[0] == 20 && s.state.days[2] == 100);
        release(&s);
    }
    start(&s, SETS(SPARSE, "tables.user.evict.unseen_days=2", "hot_start.rows.max_age=115"));
    assert_int_equal(n_rows(&s), HOT_ROWS - 35 + HOT_ROWS - 35); /* the stricter one counts */
    row(&s, 0, hot_sample_key(34), w);
    assert_true(w[0] == 0.5f);
    release(&s);
}

/* Columns that stand for tasks follow their names; those of a new task, or of one that is
 * excluded, start fresh. */
static void columns_of_tasks_follow_names(void **state)
{
    (void)state;
    struct hot_side_sample old;
    struct started s;
    float w[4];
    char *plain = path;
    hot_sample_open(&dir, SETS("model.type=lr"), NULL, &old);
    hot_sample_save(&dir, "lr", &old, &path);
    hot_sample_close(&old);
    const char *const sets[] = {"tasks={buy: {label: buy}, like: {label: like}, tap: {label: click}}",
                                "hot_start.rename={task/tap: task/click}", "model.type=lr", FROM,
                                NULL, NULL};
    start(&s, sets);
    row(&s, 0, hot_sample_key(3), w);
    assert_true(w[0] == 0.5f && w[1] == hot_sample_row(3, 1) && w[2] == hot_sample_row(3, 0));
    release(&s);
    const char *excluded[] = {sets[0], sets[1], sets[2], FROM, "hot_start.exclude=[task/like]", NULL};
    start(&s, excluded);
    row(&s, 0, hot_sample_key(3), w);
    assert_true(w[0] == 0.5f && w[1] == 0.5f && w[2] == hot_sample_row(3, 0));
    release(&s);
    const char *perturbed[] = {sets[0], sets[1], sets[2], FROM,
                               "hot_start.perturb={\"table/*\": {shrink: 0.5}}", NULL};
    start(&s, perturbed);
    row(&s, 0, hot_sample_key(3), w);
    assert_true(w[0] == 0.5f && w[1] == 0.5f * hot_sample_row(3, 1));
    release(&s);
    mem_free(path);
    path = plain;
}

/* shrink and noise change what is loaded, in a way that depends on names and keys alone. */
static void loaded_values_are_perturbed(void **state)
{
    (void)state;
    struct started s, again;
    float w[4], v[4];
    start(&s, SETS(ALL, "hot_start.perturb={\"table/us*\": {shrink: 0.1}, table/user: {shrink: 0.5}, tower/click: {shrink: 0.25}}"));
    row(&s, 1, hot_sample_key(5), w);
    row(&s, 0, hot_sample_key(5), v);
    for (size_t j = 0; j < 4; j++)
        assert_true(w[j] == 0.5f * hot_sample_row(5, j) && v[j] == hot_sample_row(5, j));
    struct named_array now = view(&s, s.now.params, "tower/click/layer0/w");
    equal(&now, saved(&s, "tower/click/layer0/w"), 0.25);
    now = view(&s, s.now.params, "tower/like/layer0/w");
    equal(&now, saved(&s, "tower/like/layer0/w"), 1);
    release(&s);
    const char *noise = "hot_start.perturb={\"*\": {noise: 0.5}}";
    start(&s, SETS(ALL, noise));
    start(&again, SETS(ALL, noise));
    assert_memory_equal(s.now.params, again.now.params, s.now.n * sizeof(float));
    /* Each weight has noise of its own, in tensors, too. */
    now = view(&s, s.now.params, "tower/click/layer0/w");
    const struct named_array *old = saved(&s, "tower/click/layer0/w");
    const float *a = now.data, *b = old->data;
    assert_true(fabsf((a[now.stride] - b[old->stride ? old->stride : old->cols]) - (a[0] - b[0])) > 1e-4f);
    double sum = 0, squares = 0;
    for (size_t i = 0; i < HOT_ROWS; i++) {
        row(&s, 1, hot_sample_key(i), w);
        row(&again, 1, hot_sample_key(i), v);
        assert_memory_equal(w, v, sizeof w);
        for (size_t j = 0; j < 4; j++) {
            double z = ((double)w[j] - (double)hot_sample_row(i, j)) / 0.5;
            sum += z;
            squares += z * z;
        }
    }
    /* 160 normal numbers: 5 standard errors of mean and variance. */
    assert_true(sum / 160 < 5 / 12.6 && sum / 160 > -5 / 12.6);
    assert_true(squares / 160 > 1 - 5 * 0.112 && squares / 160 < 1 + 5 * 0.112);
    release(&again);
    release(&s);
}

static bool same_statistics(const struct started *s, const char *name)
{
    size_t n;
    const struct named_array *fit = fit_arrays(s->side.session->fit, &n);
    const struct named_array *old = ckpt_find_state(s->hot.ckpt, name);
    assert_non_null(old);
    for (size_t i = 0; i < n; i++)
        if (!strcmp(fit[i].name, name))
            return fit[i].rows == old->rows &&
                   !memcmp(fit[i].data, old->data, old->rows * dtype_bytes(old->type));
    fail_msg("no statistics %s", name);
    return false;
}

/* Statistics come from the checkpoint, or from the new rows; rates of labels always from
 * these; a feature with another transform is fitted anew. */
static void statistics_are_kept_or_fitted(void **state)
{
    (void)state;
    struct started s;
    const char *where = "data.train.where=age > 30";
    start(&s, SETS(ALL, where));
    assert_true(same_statistics(&s, "fit/feature/age/statistics"));
    assert_false(same_statistics(&s, "fit/task/click"));
    release(&s);
    start(&s, SETS(ALL, where, "hot_start.statistics=fit"));
    assert_false(same_statistics(&s, "fit/feature/age/statistics"));
    release(&s);
    start(&s, SETS(SPARSE, where));
    assert_false(same_statistics(&s, "fit/feature/age/statistics"));
    release(&s);
    start(&s, SETS(ALL, where, "features.age.transform=[minmax]"));
    assert_false(same_statistics(&s, "fit/feature/age/statistics"));
    release(&s);
}

/* Starts from a checkpoint of the sample with other settings. */
static void start_after(struct started *s, const char *name, const char *const *then, const char *const *now)
{
    struct hot_side_sample old;
    char *plain = path;
    hot_sample_open(&dir, then, NULL, &old);
    hot_sample_save(&dir, name, &old, &path);
    hot_sample_close(&old);
    start(s, now);
    mem_free(path);
    path = plain;
}

/* The old levels are p2 (100 examples) and p1 (fewer). The new ones are p1, then p0 and p2. */
static void weights_follow_their_levels(void **state)
{
    (void)state;
    const char *then = "data.train.where=phone == 'p2' or phone == 'p1' and age < 30";
    const char *now = "data.train.where=phone == 'p1' or phone == 'p0' and age < 40 or age < 25";
    const char *name = "expert/level0/shared/0/layer0/w/phone";
    static const int from[2][3] = {{0, 1, FIT_NEW_INPUT}, {1, FIT_NEW_INPUT, 0}};
    for (size_t fit = 0; fit < 2; fit++) {
        struct started s;
        start_after(&s, fit ? "levels-fit" : "levels-keep", SETS(then, "tasks.click.label=buy"),
                    SETS(ALL, now, fit ? "hot_start.statistics=fit" : "hot_start.statistics=keep"));
        struct named_array w = view(&s, s.now.params, name), slot = view(&s, s.now.slots[0], name);
        assert_int_equal(w.rows, 3);
        for (size_t r = 0; r < w.rows; r++)
            for (size_t j = 0; j < w.cols; j++) {
                float want = from[fit][r] < 0 ? 0 : at(saved(&s, name), (size_t)from[fit][r], j);
                assert_true(at(&w, r, j) == want && at(&slot, r, j) == 2 * fabsf(want));
            }
        release(&s);
    }
}

/* One click in three becomes one in two: the odds double. */
static void the_bias_follows_the_base_rate(void **state)
{
    (void)state;
    struct started s;
    start(&s, SETS(ALL, "tasks.click.present=phone != 'p1'"));
    struct named_array b = view(&s, s.now.params, "tower/click/layer1/b");
    assert_true(fabsf(at(&b, 0, 0) - at(saved(&s, "tower/click/layer1/b"), 0, 0) - logf(2)) < 1e-6f);
    assert_true(is_saved(&s, "tower/click/layer1/w") && is_saved(&s, "tower/like/layer1/b"));
    release(&s);
}

/* Random weights of an input that is always 0 would never be trained. */
static void a_constant_input_has_no_weights(void **state)
{
    (void)state;
    struct started s;
    start(&s, SETS(SPARSE, "features.age.expr=0 * age + 7"));
    struct named_array w = view(&s, s.now.params, "expert/level0/shared/0/layer0/w/age");
    struct named_array other = view(&s, s.now.params, "expert/level0/shared/0/layer0/w/phone");
    for (size_t j = 0; j < w.cols; j++) assert_true(at(&w, 0, j) == 0 && at(&other, 0, j) != 0);
    release(&s);
}

static void sparse_reads_no_tensors(UNUSED void **state)
{
    struct started s;
    struct error err;
    char file[1024], aside[1024];
    snprintf(file, sizeof file, "%s/dense.h5", path);
    snprintf(aside, sizeof aside, "%s/aside", path);
    plan_start(&s, SETS(SPARSE));
    assert_true(s.hot.plan->n_loaded > 0);
    assert_int_equal(rename(file, aside), 0);
    uint64_t bytes;
    hot_sample_check(file_size(aside, &bytes, &err), &err);
    hot_sample_check(file_write_atomic(file, "", 0, &err), &err);
    assert_int_equal(truncate(file, (off_t)bytes), 0); /* zeros of the right size */
    const enum status st = hot_start_load(&s.hot, s.side.session, s.client, &s.state, &err);
    assert_int_equal(rename(aside, file), 0);
    hot_sample_check(st, &err);
    release(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_is_taken_as_it_is),
        cmocka_unit_test(sparse_leaves_tensors_fresh),
        cmocka_unit_test(sparse_reads_no_tensors),
        cmocka_unit_test(closed_columns_have_no_share),
        cmocka_unit_test(padding_keeps_the_old_part),
        cmocka_unit_test(new_features_have_no_weight),
        cmocka_unit_test(rows_are_filtered),
        cmocka_unit_test(unseen_rows_are_evicted),
        cmocka_unit_test(columns_of_tasks_follow_names),
        cmocka_unit_test(loaded_values_are_perturbed),
        cmocka_unit_test(statistics_are_kept_or_fitted),
        cmocka_unit_test(weights_follow_their_levels),
        cmocka_unit_test(the_bias_follows_the_base_rate),
        cmocka_unit_test(a_constant_input_has_no_weights),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
