#include "common/store/ckpt/ckpt_hold.h"
#include "worker/calibrate/applied/kept_calibration.h"
#include "worker/hot/hot_start.h"

#include <libgen.h>
#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/address.h"
#include "common/base/os/memory_use.h"
#include "common/kinds/optimizer.h"
#include "common/math/perturb.h"
#include "common/store/ckpt/ckpt_arrays.h"
#include "common/store/earlier_run.h"
#include "common/store/mirror/fetch.h"
#include "data/prepared/learnt/record.h"
#include "worker/ckpt/data_keys.h"
#include "worker/ckpt/dense.h"
#include "worker/hot/hot_erased.h"
#include "worker/hot/plan/hot_names.h"
#include "worker/hot/plan/rates.h"
#include "worker/ckpt/saver.h"
#include "worker/state/part_functions.h"

/* Added to other logits it makes a share of exactly 0, whatever they are. */
static const float CLOSED_BIAS = -1e30f;

/* ---- the checkpoint ---- */

static void warn_skipped(void *unused, const char *text)
{
    (void)unused;
    log_line(LOG_WARN, "ckpt", "%s", text);
}

void hot_start_fetched_folder(const char *run_dir, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/hot_start.fetched", run_dir);
}

void hot_start_discard_fetched(const char *run_dir)
{
    char folder[PATH_MAX];
    struct error why;
    hot_start_fetched_folder(run_dir, folder);
    if (file_remove_tree(folder, &why) != ST_OK) log_line(LOG_WARN, "ckpt", "%s", why.text);
}

enum status hot_start_find(const struct settings *s, bool hashes, struct hot_start *h, struct error *err)
{
    const struct settings *pretrain = s->pretrain.settings;
    const char *from = pretrain ? pretrain->run_dir : s->hot_start.from;
    char folder[PATH_MAX], local[PATH_MAX];
    if (!from) return ST_OK;
    snprintf(folder, sizeof folder, "%s", s->run_dir);
    if ((h->in_run_dir || h->precedes_move) && !pretrain) {
        const char *whole_run = s->split_by ? dirname(folder) : folder;
        if (earlier_run_find(whole_run, from, h->precedes_move, local)) from = local;
    }
    if (address_is(from)) {
        hot_start_fetched_folder(s->run_dir, folder);
        enum status fetched = h->in_run_dir ? fetch_checkpoints(from, folder, FETCH_CHOSEN, local, err)
                                            : fetch_for_reading(from, FETCH_CHOSEN, local, err);
        if (fetched != ST_OK) return error_wrap(err, fetched, "hot_start.from");
        from = local;
    }
    enum status st = (hashes ? ckpt_resolve : ckpt_resolve_to_load)(from, warn_skipped, NULL, &h->path, err);
    if (st == ST_OK)
        st = hashes ? ckpt_open(h->path, true, &h->ckpt, err) : ckpt_open_to_load(h->path, &h->ckpt, err);
    if (st == ST_OK) ckpt_trust(h->ckpt);
    if (st == ST_OK) return st;
    error_wrap(err, st, "%s", pretrain ? "pretrain" : "hot_start.from");
    if (pretrain) return error_hint(err, st,
                                    "run `mtps train` first: its pretraining stage creates this "
                                    "checkpoint");
    if (*err->hint) return st; /* it suits the cause */
    return error_hint(err, st,
                      "set hot_start.from to a checkpoint, a run directory or a folder of vectors; `mtps ckpt verify` "
                      "checks a checkpoint for damage");
}

enum status hot_start_open(const char *path, struct hot_start *h, struct error *err)
{
    if (!(h->path = mem_strdup(path))) return mem_error(err, "path", strlen(path));
    enum status st = ckpt_open(path, false, &h->ckpt, err);
    return st == ST_OK ? st : error_wrap(err, st, "hot_start.from");
}

enum status hot_start_match_hold(struct hot_start *h, struct error *err)
{
    struct ckpt *held;
    if (!h->ckpt || !h->hold || !strcmp(ckpt_sha256(h->ckpt), ckpt_hold_sha256(h->hold))) return ST_OK;
    const enum status st = ckpt_open_to_load(h->path, &held, err);
    if (st != ST_OK) return error_wrap(err, st, "hot_start.from");
    ckpt_close(h->ckpt);
    h->ckpt = held;
    return ST_OK;
}

void hot_start_release(struct hot_start *h)
{
    ckpt_close_idle_files(h->ckpt);
    ckpt_release(h->hold);
    h->hold = NULL;
}

void hot_start_close(struct hot_start *h)
{
    hot_plan_destroy(h->plan);
    ckpt_close(h->ckpt);
    ckpt_release(h->hold);
    mem_free(h->path);
    *h = (struct hot_start){.in_run_dir = h->in_run_dir};
}

/* ---- the plan ---- */

static struct state_origin origin_of_state(const struct hot_start *h, const struct session *s)
{
    return (struct state_origin){.hot = h->ckpt, .continues_job = s->continues_job};
}

/* The request to the servers must hold the whole name, or they would look for another table. */
static enum status check_table_names(const struct hot_plan *p, struct error *err)
{
    for (const struct hot_target *t = p->targets; t < p->targets + p->n_tables; t++) {
        if (t->action != HOT_LOADED || strlen(t->source) < strlen("table/") + WIRE_TABLE_NAME) continue;
        error_set(err, ST_MISMATCH, "hot start: %.80s... cannot be loaded, because its name has over %d bytes",
                  t->source, WIRE_TABLE_NAME - 1);
        return error_hint(err, ST_MISMATCH, "list it in hot_start.exclude, or train from scratch with a shorter name");
    }
    return ST_OK;
}

/* Gives the keys of each table that a sample of the training rows looks up. They are in the arena. */
static enum status sample_keys(const struct session *s, struct arena *arena, const struct hot_keys **out,
                               struct error *err)
{
    enum { SAMPLE_ROWS = 1 << 16 };
    struct data_keys *keys = NULL;
    struct hot_keys *used = NULL;
    ARENA_ARRAY(arena, used, s->tables->n + 1);
    TRY(arena_status(arena, "the ids of the examples", err));
    TRY(data_keys_create(s, &keys, err));
    enum status st = data_keys_add_sample(keys, s->train, SAMPLE_ROWS, err);
    for (size_t i = 0; st == ST_OK && i < s->tables->n; i++) {
        struct table_keys t;
        st = data_keys_of_table(keys, s->tables->source[i], &t, err);
        uint64_t *copy = st == ST_OK && t.n_keys ? arena_take(arena, t.n_keys, sizeof *copy) : NULL;
        if (copy) used[i] = (struct hot_keys){memcpy(copy, t.keys, t.n_keys * sizeof *copy), t.n_keys};
        table_keys_close(&t);
    }
    data_keys_destroy(keys);
    *out = used;
    return st == ST_OK ? arena_status(arena, "the ids of the examples", err) : st;
}

static enum status make_plan(struct hot_start *h, const struct session *s, struct hot_model m, struct error *err)
{
    struct arena arena = {0};
    enum status st = h->ckpt && s->train && hot_is_imported(h->ckpt) ? sample_keys(s, &arena, &m.used, err) : ST_OK;
    if (st == ST_OK) st = hot_plan_make(s->spec.settings, &m, h->ckpt, h->path, &h->plan, err);
    arena_close(&arena);
    return st;
}

enum status hot_start_plan(struct hot_start *h, struct session *s, struct error *err)
{
    size_t n_tensors;
    const struct model_tensor *tensors = model_tensors(s->model, &n_tensors);
    struct hot_model m = {.tables = s->tables->name,
                          .dims = s->tables->dim,
                          .n_tables = s->tables->n,
                          .tensors = tensors,
                          .n_tensors = n_tensors,
                          .graph = model_graph(s->model),
                          .changes = s->changes,
                          .freeze = s->freeze};
    if (h->ckpt) TRY(ckpt_read_state(h->ckpt, err));
    if (h->ckpt) stale_state_forget(h->ckpt);
    TRY(make_plan(h, s, m, err));
    TRY(check_table_names(h->plan, err));
    TRY(kept_calibration_check(s, h->plan, err));
    const struct run_parts state = {.session = s, .plan = h->plan};
    h->state = (struct state_notes){.arena = h->plan->arena};
    if (!h->plan->then) return ST_OK;
    TRY(kept_calibration_inherit(s, h->plan, err));
    TRY(state_describe(&state, origin_of_state(h, s), &h->state, err));
    /* Nobody expects vectors to bring a catalogue or the states of counters. */
    for (size_t i = 0; hot_is_imported(h->ckpt) && i < h->state.n; i++) h->state.v[i].warns = false;
    return ST_OK;
}

enum status hot_start_replace(struct hot_start *h, struct session *s, struct error *err)
{
    struct hot_start damaged = *h;
    *h = (struct hot_start){.in_run_dir = damaged.in_run_dir, .is_fallback = true};
    enum status st = hot_start_find(s->spec.settings, true, h, err);
    if (st == ST_OK) h->hold = ckpt_hold(h->path);
    /* Counters and statistics have been inherited from the damaged one, so no erasure may lie between the two. */
    if (st == ST_OK) st = ckpt_hold_check_in_place(damaged.path, err);
    if (st == ST_OK) st = hot_start_match_hold(h, err);
    if (st == ST_OK) st = saver_check_fallback(damaged.ckpt, h->ckpt, err);
    hot_start_close(&damaged);
    s->hot = h->ckpt;
    return st == ST_OK ? hot_start_plan(h, s, err) : st;
}

bool hot_start_is_whole(const struct hot_start *h)
{
    const struct hot_plan *p = h->plan;
    if (!p || p->n_loaded != p->n_tables + p->n_tensors) return false;
    for (size_t i = 0; i < p->n_loaded; i++)
        if (p->targets[i].resized) return false;
    return true;
}

/* ---- tensors ---- */

/* From which the values of a tensor come; NULL: the fresh model's stay. */
struct origin_of {
    const struct hot_target *t;
    const float *from;
    size_t stride;
    bool bias;
};

/* The source's index for index i; SIZE_MAX when it has none. */
static size_t source_index(const int *map, size_t i, size_t n)
{
    if (map) return map[i] < 0 ? SIZE_MAX : (size_t)map[i];
    return i < n ? i : SIZE_MAX;
}

static size_t source_row(const struct hot_target *t, size_t r)
{
    return source_index(t->inputs, r, t->source_rows);
}

static size_t source_column(const struct hot_target *t, size_t j)
{
    return source_index(t->columns ? t->columns : t->outputs, j, t->source_cols);
}

/* Value (r, j) of the source for place (r, j) now. */
static const float *source_value(const struct origin_of *o, size_t r, size_t j)
{
    size_t row = source_row(o->t, r), column = source_column(o->t, j);
    if (row >= o->t->source_rows || column >= o->t->source_cols) return NULL;
    return o->from + row * o->stride + column;
}

/* What stands where the source has nothing: closed columns; no weight from new inputs to
 * old outputs; else the fresh value. */
static void fill_gap(const struct origin_of *o, size_t r, size_t j, float *w)
{
    const struct hot_target *t = o->t;
    if (t->columns)
        *w = o->bias ? CLOSED_BIAS : 0;
    else if (source_column(t, j) == SIZE_MAX)
        *w *= (float)t->padding;
    else if (source_row(t, r) == SIZE_MAX)
        *w = 0;
}

static void load_values(const struct origin_of *o, const struct model_tensor *m, uint64_t seed,
                        float *flat)
{
    const struct hot_target *t = o->t;
    struct rng noise = rng_named(seed, RNG_HOT_NOISE, m->name);
    bool perturbed = t->shrink != 1 || t->noise != 0;
    for (size_t r = 0; r < m->rows; r++)
        for (size_t j = 0; j < m->cols; j++) {
            float *w = flat + m->offset + r * m->stride + j;
            const float *v = source_value(o, r, j);
            if (!v)
                fill_gap(o, r, j, w);
            else if (perturbed)
                *w = (float)(t->shrink * (double)*v +
                             t->noise * perturb_noise(&noise, r * m->cols + j, 0));
            else
                *w = *v;
            if (v && t->shift != 0) *w += (float)t->shift;
        }
}

static void load_state(const struct origin_of *o, const struct model_tensor *m, size_t slot,
                       struct dense *d)
{
    const struct hot_target *t = o->t;
    for (size_t r = 0; r < m->rows; r++)
        for (size_t j = 0; j < m->cols; j++) {
            const float *v = source_value(o, r, j);
            if (!v) continue;
            d->slots[slot][m->offset + r * m->stride + j] =
                t->converts_state ? optim_convert(&t->optimizer, &t->conversion, slot, *v) : *v;
        }
}

/* Gives the places that the source lacks the mean of those that load_state() has filled. */
static void pad_with_mean(const struct origin_of *o, const struct model_tensor *m, float *slot)
{
    double sum = 0, n = 0;
    for (size_t r = 0; r < m->rows; r++)
        for (size_t j = 0; j < m->cols; j++) {
            if (!source_value(o, r, j)) continue;
            sum += (double)slot[m->offset + r * m->stride + j];
            n++;
        }
    for (size_t r = 0; n > 0 && r < m->rows; r++)
        for (size_t j = 0; j < m->cols; j++)
            if (!source_value(o, r, j)) slot[m->offset + r * m->stride + j] = (float)(sum / n);
}

static void anchor(const struct origin_of *o, const struct model_tensor *m, struct dense *d)
{
    float *z = d->slots[0], *n = d->slots[1];
    for (size_t r = 0; r < m->rows; r++)
        for (size_t j = 0; j < m->cols; j++) {
            const size_t i = m->offset + r * m->stride + j;
            /* A schedule sets the bias of an expert that is still being phased in. */
            bool may_open = o->t->columns && o->bias && n[i] == 0;
            if (!may_open) z[i] = optim_anchor(&o->t->optimizer, d->params[i], z[i], n[i]);
        }
}

static bool is_bias(const char *name)
{
    size_t n = strlen(name);
    return n > 2 && !strcmp(name + n - 2, "/b");
}

static struct origin_of origin_of(const struct hot_target *t, const struct named_array *a)
{
    return (struct origin_of){t, a->data, a->stride ? a->stride : a->cols, is_bias(t->name)};
}

static void zero_tensor(const struct model_tensor *m, float *flat)
{
    for (size_t r = 0; r < m->rows; r++)
        memset(flat + m->offset + r * m->stride, 0, m->cols * sizeof *flat);
}

static enum status missing(const char *name, struct error *err)
{
    return error_set(err, ST_NOINPUT,
                     "dense.h5: tensor %s is listed in the manifest but missing from the file",
                     name);
}

/* What holds for all tensors of a hot start. */
struct loading {
    struct ckpt *ckpt;
    uint64_t seed;
    bool trains_from_mean;
    uint64_t updates; /* that count for a tensor whose source has no mean */
};

/* A run without a mean scores with the weights that it trains. If it adds a task or freezes a tensor,
 * they must be those that the source has scored with. */
static bool must_keep_scores(const struct hot_plan *p, const struct session *s)
{
    if (hot_adds_task(p)) return true;
    for (size_t i = 0; s->rates && i < s->rates->n_dense; i++) {
        const struct wire_rate *rate = &s->rates->v[s->rates->dense[i]];
        if (rate->from > p->first_step || rate->scale == 0) return true;
    }
    return s->is_idle || p->settings->train.optimizer.lr == 0;
}

static enum status load_tensor(const struct loading *how, const struct hot_target *t,
                               const struct model_tensor *m, struct dense *d, struct error *err)
{
    if (t->zero) zero_tensor(m, d->params);
    if (t->zero && d->mean) zero_tensor(m, d->mean);
    if (t->action != HOT_LOADED) return ST_OK;
    TRY(ckpt_read_dense(how->ckpt, NULL, NULL, err)); /* reads the file only the first time */
    const struct named_array *a = ckpt_find_tensor(how->ckpt, t->source);
    if (!a) return missing(t->source, err);
    struct origin_of o = origin_of(t, a);
    if (d->mean) {
        load_values(&o, m, how->seed, d->mean);
        dense_set_count(d, m, dense_stored_count(how->ckpt, t->source, how->updates));
    }
    if (!how->trains_from_mean) o = origin_of(t, dense_stored_raw(how->ckpt, t->source));
    load_values(&o, m, how->seed, d->params);
    const struct optim_layout *layout = dense_layout(d, m);
    for (size_t i = 0; i < layout->n_slots && t->keep_state; i++) {
        a = ckpt_find_slot(how->ckpt, layout->name[i], t->source);
        if (!a) return missing(t->source, err);
        o = origin_of(t, a);
        load_state(&o, m, i, d);
        if (t->pads_squares && optimizer_entry(&t->optimizer)->slots[i].has_squares)
            pad_with_mean(&o, m, d->slots[i]);
    }
    if (t->anchors) anchor(&o, m, d);
    return ST_OK;
}

static enum status fill_dense(const struct hot_start *h, const struct session *s,
                              struct dense *d, struct error *err)
{
    size_t n;
    const struct settings *settings = s->spec.settings;
    const struct model_tensor *tensors = model_tensors(s->model, &n);
    dense_init(s, d);
    dense_fresh(settings, d);
    struct train_state old;
    TRY(train_state_read(h->ckpt, &old, err));
    const struct loading how = {.ckpt = h->ckpt,
                                .seed = settings->seed,
                                .trains_from_mean = !d->mean && must_keep_scores(h->plan, s),
                                .updates = old.past.dense_updates + old.updates};
    for (size_t i = 0; i < n; i++)
        TRY(load_tensor(&how, &h->plan->targets[h->plan->n_tables + i], &tensors[i], d, err));
    return ST_OK;
}

/* ---- to the servers ---- */

static enum status load_rows(const struct hot_start *h, const struct session *s, struct client *client,
                             struct error *err)
{
    const struct hot_plan *p = h->plan;
    struct wire_load *loads = mem_zeroed(p->n_tables, sizeof *loads);
    if (!loads) return mem_error(err, "tables to load", p->n_tables * sizeof *loads);
    for (size_t i = 0; i < p->n_tables; i++) {
        const struct hot_target *t = &p->targets[i];
        loads[i] = (struct wire_load){.keep_state = t->keep_state,
                                      .resize = t->resized,
                                      .members = t->members,
                                      .source_members = t->source_members,
                                      .min_count = t->holds_vectors ? 0 : p->settings->hot_start.rows.min_count,
                                      .min_step = t->min_step,
                                      .shrink = t->shrink,
                                      .noise = t->noise,
                                      .padding = t->padding,
                                      .converts_state = t->converts_state,
                                      .anchors = t->anchors,
                                      .state_factor = {t->conversion.factor[0], t->conversion.factor[1]},
                                      .old_initial_state = t->conversion.old_initial};
        if (t->action != HOT_LOADED) continue;
        snprintf(loads[i].source, sizeof loads[i].source, "%s", t->source + strlen("table/"));
        loads[i].n_columns = t->columns ? t->cols / t->members : 0;
        for (size_t j = 0; j < loads[i].n_columns; j++)
            loads[i].from[j] = t->columns[j] == HOT_CLOSED ? WIRE_FRESH : (uint32_t)t->columns[j];
    }
    char *copy = NULL;
    enum status st = hot_erased_leave_out(h, s, &copy, err);
    if (st == ST_OK) st = client_load_tables(client, copy ? copy : h->path, loads, err);
    mem_free(copy);
    mem_free(loads);
    return st;
}

/* These targets share one count of updates. The targets whose optimisers read it decide, if there are any. */
static bool continues_count(const struct hot_target *targets, size_t n)
{
    bool is_read = false, keeps_state = false;
    for (const struct hot_target *t = targets; t < targets + n; t++) {
        if (optimizer_entry(&t->optimizer)->counts_updates && t->keep_state) return true;
        is_read |= optimizer_entry(&t->optimizer)->counts_updates;
        keeps_state |= t->keep_state;
    }
    return keeps_state && !is_read;
}

/* Rows' ages go on when rows were loaded, t of an optimiser where its state was kept. */
static struct wire_past past_of(const struct hot_plan *p, const struct train_state *old)
{
    struct wire_past past = {0};
    for (size_t i = 0; i < p->n_tables; i++)
        if (p->targets[i].action == HOT_LOADED) past.steps = old->past.steps + old->step;
    if (continues_count(p->targets, p->n_tables))
        past.sparse_updates = old->past.sparse_updates + old->updates;
    if (continues_count(p->targets + p->n_tables, p->n_tensors))
        past.dense_updates = old->past.dense_updates + old->updates;
    return past;
}

/* Only the optimisers' counts begin anew. */
static void continue_run(const struct train_state *old, uint64_t step, struct train_state *start)
{
    struct wire_past past = start->past;
    past.steps = old->past.steps;
    *start = *old;
    start->step = step;
    start->updates = 0;
    start->past = past;
}

enum status inherit_progress(struct run_parts *state, struct ckpt *from, struct error *err)
{
    struct train_state old, *start = state->progress;
    if (!from) return ST_OK;
    TRY(train_state_read(from, &old, err));
    start->past = past_of(state->plan, &old);
    if (state->plan->first_step)
        continue_run(&old, state->plan->first_step, start);
    else if (start->past.steps)
        train_state_next_day(&old, start);
    return ST_OK;
}

void describe_progress(const struct run_parts *state, struct state_notes *out)
{
    const struct hot_plan *p = state->plan;
    if (p->then->train.early_stop && p->settings->train.early_stop)
        state_note(out, "early stopping", note_restarted("the new run chooses its own best checkpoint", false));
}

enum status hot_start_load(const struct hot_start *h, const struct session *s,
                           struct client *client, struct train_state *start, struct error *err)
{
    struct run_parts state = {.plan = h->plan, .progress = start};
    struct dense d;
    *start = (struct train_state){0};
    if (!h->plan->n_loaded && !h->plan->first_step) {
        TRY(saver_init(s, client, err));
        return s->rates ? rates_put(s->rates, client, err) : ST_OK;
    }
    TRY(state_start(STATE_WITH_WEIGHTS, &state, origin_of_state(h, s), err));
    TRY(dense_make(s, &d, err));
    enum status st = fill_dense(h, s, &d, err);
    ckpt_forget_dense(h->ckpt);
    memory_use_give_back(dense_bytes(s));
    if (st == ST_OK) st = load_rows(h, s, client, err);
    if (st == ST_OK) st = dense_put(s, client, &d, start, err);
    if (st == ST_OK && s->rates) st = rates_put(s->rates, client, err);
    dense_close(&d);
    if (st != ST_OK) return st;
    log_line(LOG_DETAIL, "train", "hot start from %s: %zu tables and tensors loaded", h->path,
             h->plan->n_loaded);
    return ST_OK;
}
