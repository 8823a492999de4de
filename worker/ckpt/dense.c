#include "worker/ckpt/dense.h"

#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/os/memory_use.h"
#include "common/base/smaller.h"
#include "common/math/running_mean.h"
#include "data/feature/schema_index.h"
#include "worker/client/client_mean.h"
#include "worker/hot/plan/hot_names.h"

void dense_close(struct dense *d)
{
    mem_free(d->params);
    mem_free(d->mean);
    mem_free(d->mean_counts);
    for (size_t i = 0; i < OPTIM_MAX_SLOTS; i++) mem_free(d->slots[i]);
    memory_use_give_back((1 + d->n_slots) * d->n * sizeof(float));
    *d = (struct dense){0};
}

static bool has_wide(const struct dense *d)
{
    return d->wide.end > d->wide.first;
}

static bool is_wide(const struct dense *d, size_t offset)
{
    size_t at = offset % d->wide.every;
    return at >= d->wide.first && at < d->wide.end;
}

static struct dense without_vectors(const struct session *s)
{
    const struct settings *settings = s->spec.settings;
    struct dense d = {.n = model_n_params(s->model),
                      .layout = optim_layout(settings->train.optimizer.kind, 1),
                      .wide_layout = optim_layout(settings->model.wide_optimizer.kind, 1),
                      .wide = model_direct_params(s->model)};
    d.n_slots = d.layout.n_slots;
    if (has_wide(&d) && d.wide_layout.n_slots > d.n_slots) d.n_slots = d.wide_layout.n_slots;
    return d;
}

uint64_t dense_bytes(const struct session *s)
{
    const struct dense d = without_vectors(s);
    return (1 + d.n_slots + (s->spec.settings->train.average_weights ? 2 : 0)) * d.n * sizeof(float);
}

static enum status make(const struct session *s, bool has_state, void *(*allocate)(size_t, size_t),
                        struct dense *d, struct error *err)
{
    *d = without_vectors(s);
    if (!has_state) d->n_slots = 0;
    d->params = allocate(d->n, sizeof *d->params);
    bool ok = d->params;
    for (size_t i = 0; i < d->n_slots; i++)
        ok = (d->slots[i] = allocate(d->n, sizeof **d->slots)) && ok;
    if (has_state && s->spec.settings->train.average_weights) {
        d->mean = allocate(d->n, sizeof *d->mean);
        d->mean_counts = allocate(d->n, sizeof *d->mean_counts);
        ok = ok && d->mean && d->mean_counts;
    }
    if (ok) return ST_OK;
    dense_close(d);
    return mem_error(err, "dense parameters", model_n_params(s->model) * sizeof(float));
}

enum status dense_make(const struct session *s, struct dense *d, struct error *err)
{
    return make(s, true, mem_hot, d, err);
}

enum status dense_make_weights(const struct session *s, struct dense *d, struct error *err)
{
    return make(s, false, mem_hot, d, err);
}

const struct optim_layout *dense_layout(const struct dense *d, const struct model_tensor *t)
{
    return is_wide(d, t->offset) ? &d->wide_layout : &d->layout;
}

static bool is_always_zero(const struct fit *fit, size_t column)
{
    double low, high;
    return fit_input_range(fit, column, &low, &high) && low == 0 && high == 0;
}

/* The feature whose inputs the rows of a tensor stand for, or NULL. In u/F and b/F of cross
 * layers they stand for outputs. */
static const struct schema_feature *feature_of_rows(const struct schema *schema, const char *tensor)
{
    struct hot_part p[HOT_FEATURES];
    const struct name_index *features = &schema->plan->index->features;
    if (!hot_features(tensor, &features->names, p) || strncmp(p[0].at - 3, "/u/", 3) == 0 ||
        strncmp(p[0].at - 3, "/b/", 3) == 0)
        return NULL;
    char name[HOT_NAME];
    snprintf(name, sizeof name, "%.*s", (int)p[0].n, p[0].at);
    size_t i = name_index_find(features, name);
    return i == SIZE_MAX ? NULL : &schema->features[i];
}

void dense_init(const struct session *s, struct dense *d)
{
    size_t n;
    model_init_params(s->model, s->spec.settings->seed, d->params);
    for (const struct model_tensor *t = model_tensors(s->model, &n); n > 0; n--, t++) {
        const struct schema_feature *f = feature_of_rows(s->schema, t->name);
        for (size_t j = 0; f && f->kind == FEATURE_DENSE && j < f->width && j < t->rows; j++)
            if (is_always_zero(s->fit, f->place + j))
                memset(d->params + t->offset + j * t->stride, 0, t->cols * sizeof *d->params);
    }
    if (d->mean) memcpy(d->mean, d->params, d->n * sizeof *d->mean);
}

void dense_fresh(const struct settings *s, struct dense *d)
{
    float rest = optim_initial_state(&s->train.optimizer);
    float wide = optim_initial_state(&s->model.wide_optimizer);
    for (size_t k = 0; k < d->n_slots; k++) {
        for (size_t i = 0; i < d->n; i++) d->slots[k][i] = is_wide(d, i) ? wide : rest;
    }
}

static struct named_array view(const struct model_tensor *t, float *flat)
{
    return (struct named_array){.name = t->name,
                                .type = DTYPE_F32,
                                .rows = t->rows,
                                .cols = t->cols,
                                .stride = t->stride,
                                .data = flat + t->offset};
}

void dense_views(const struct model *m, float *flat, struct named_array *out)
{
    size_t n;
    const struct model_tensor *tensors = model_tensors(m, &n);
    for (size_t i = 0; i < n; i++) out[i] = view(&tensors[i], flat);
}

/* The slots of one optimiser. */
static size_t slots_of(const struct model *m, const struct dense *d, bool wide,
                       struct named_array **views, struct ckpt_slot *out)
{
    size_t n;
    const struct model_tensor *tensors = model_tensors(m, &n);
    const struct optim_layout *layout = wide ? &d->wide_layout : &d->layout;
    for (size_t k = 0; k < layout->n_slots; k++) {
        out[k] = (struct ckpt_slot){layout->name[k], *views, 0};
        for (size_t i = 0; i < n; i++) {
            if (is_wide(d, tensors[i].offset) != wide) continue;
            *(*views)++ = view(&tensors[i], d->slots[k]);
            out[k].n++;
        }
    }
    return layout->n_slots;
}

/* The weights of a tensor are frozen together, so the count of the first stands for all. */
static size_t slots_of_mean(const struct model *m, const struct dense *d, struct named_array *views,
                            struct ckpt_slot *out)
{
    size_t n;
    model_tensors(m, &n);
    dense_views(m, d->params, views);
    dense_views(m, d->mean_counts, views + n);
    for (struct named_array *a = views + n; a < views + 2 * n; a++) a->rows = a->cols = a->stride = 1;
    out[0] = (struct ckpt_slot){DENSE_RAW_SLOT, views, n};
    out[1] = (struct ckpt_slot){DENSE_COUNT_SLOT, views + n, n};
    return 2;
}

size_t dense_slots(const struct model *m, const struct dense *d, struct named_array *views,
                   struct ckpt_slot *out)
{
    size_t n = slots_of(m, d, false, &views, out);
    if (has_wide(d)) n += slots_of(m, d, true, &views, out + n);
    return d->mean ? n + slots_of_mean(m, d, views, out + n) : n;
}

const struct named_array *dense_stored_raw(struct ckpt *c, const char *tensor)
{
    const struct named_array *raw = ckpt_find_slot(c, DENSE_RAW_SLOT, tensor);
    return raw ? raw : ckpt_find_tensor(c, tensor);
}

uint64_t dense_stored_count(struct ckpt *c, const char *tensor, uint64_t otherwise)
{
    return dense_count_in(ckpt_find_slot(c, DENSE_COUNT_SLOT, tensor), otherwise);
}

uint64_t dense_count_in(const struct named_array *a, uint64_t otherwise)
{
    if (!a || a->type != DTYPE_F32 || !a->rows) return otherwise;
    const float count = *(const float *)a->data;
    return count >= 0 && count <= RUNNING_MEAN_MOST ? (uint64_t)count : otherwise;
}

void dense_set_count(struct dense *d, const struct model_tensor *t, uint64_t count)
{
    for (size_t r = 0; r < t->rows; r++)
        for (size_t j = 0; j < t->cols; j++)
            d->mean_counts[t->offset + r * t->stride + j] = (float)smaller(count, RUNNING_MEAN_MOST);
}

enum status dense_get(const struct session *s, struct client *client, struct dense *d,
                      struct error *err)
{
    uint64_t step, updates;
    TRY(make(s, true, mem_huge, d, err));
    TRY(client_dense_get(client, d->params, d->slots, &step, &updates, err));
    return d->mean ? client_mean_get(client, d->mean, d->mean_counts, err) : ST_OK;
}

static enum status decay_mask(const struct session *s, uint8_t **out, struct error *err)
{
    *out = mem_zeroed(model_n_params(s->model), 1);
    if (!*out) return mem_error(err, "weight decay mask", model_n_params(s->model));
    model_decay_mask(s->model, *out);
    return ST_OK;
}

enum status dense_put(const struct session *s, struct client *client, const struct dense *d,
                      const struct train_state *at, struct error *err)
{
    uint8_t *decay;
    TRY(decay_mask(s, &decay, err));
    struct wire_dense put = {.step = at->step,
                             .updates = at->updates,
                             .past = at->past,
                             .n = d->n,
                             .n_slots = d->n_slots,
                             .params = d->params,
                             .decay = decay};
    for (size_t i = 0; i < d->n_slots; i++) put.slots[i] = d->slots[i];
    enum status st = client_dense_put(client, &put, err);
    if (st == ST_OK && d->mean) st = client_mean_put(client, d->mean, d->mean_counts, err);
    mem_free(decay);
    return st;
}
