/* Opens a bundle as a model: its settings and schema, its statistics and parameters, and its
 * bases and parts. A bundle is input from outside, so whatever is wrong in it must become an
 * error. */
#include "serve/infer/loaded_impl.h"

#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/os/address.h"
#include "common/base/os/memory_use.h"
#include "common/base/text/raw_text.h"
#include "common/math/tiny.h"
#include "common/upgrade/config.h"
#include "data/feature/feature.h"
#include "data/feature/values/values.h"
#include "data/upgrade/misread_counters.h"
#include "model/assemble/assemble.h"
#include "model/assemble/calibration.h"
#include "model/assemble/factors.h"
#include "model/infer/infer_split.h"
#include "serve/infer/loaded_sides.h"
#include "serve/infer/named.h"
#include "serve/infer/rank/shared.h"
#include "serve/infer/rank/warm_up.h"
#include "serve/infer/sent_vectors.h"
#include "serve/upgrade/bundle.h"

struct loaded_options {
    unsigned flags; /* enum bundle_flags */
    bool all_tasks;
    struct mtps_model *const *open;
    size_t n_open;
    struct lent_threads threads;
    const struct ranking_cfg *ranking; /* NULL: the bundle's */
};

enum mtps_status loaded_fail(enum status st, const struct error *err, struct mtps_error *out)
{
    if (out) {
        snprintf(out->text, sizeof out->text, "%s", err->text);
        snprintf(out->hint, sizeof out->hint, "%s", err->hint);
        out->row = 0;
    }
    return (enum mtps_status)status_exit_code(st);
}

static enum status open_model(const char *path, const struct loaded_options *options, size_t above,
                              struct mtps_model **out, struct error *err);

enum status loaded_no_memory(struct error *err)
{
    return mem_error(err, "bundle", sizeof(struct mtps_model));
}

enum status loaded_fault(const struct mtps_model *m, struct error *err, const char *what)
{
    return error_set(err, ST_DATA, "%s: %s", m->bundle->path, what);
}

/* What is wrong with a bundle's contents is wrong data, whoever found it. */
static enum status as_fault(const struct mtps_model *m, enum status st, struct error *err)
{
    if (st == ST_OK || st == ST_NOMEM) return st;
    return error_wrap(err, ST_DATA, "%s", m->bundle->path);
}

/* ---- settings and schema ---- */

bool loaded_owner(const struct node *e, size_t n, int *out)
{
    uint64_t number = 0;
    bool main_rows = e->kind == NODE_SCALAR && e->plain && !strcmp(e->text, "-1");
    if (!main_rows && !(bundle_whole(e, &number) && number < n)) return false;
    *out = main_rows ? -1 : (int)number;
    return true;
}

static enum status member_fault(const struct mtps_model *m, const char *member, const char *what, struct error *err)
{
    return error_set(err, ST_DATA, "%s: header: %s: %s", m->bundle->path, member, what);
}

enum status loaded_columns(const struct mtps_model *m, const char *member, struct raw_columns *out,
                           struct error *err)
{
    const struct node *list = node_get(m->bundle->header, member);
    if (!list || list->kind != NODE_LIST || list->n > LOADED_MAX_FEATURES)
        return member_fault(m, member, "expected a list of at most 1048576 entries", err);
    const char **names = arena_take(m->arena, list->n + 1, sizeof *names);
    int *owner = arena_take(m->arena, list->n + 1, sizeof *owner);
    if (!names || !owner) return loaded_no_memory(err);
    for (size_t i = 0; i < list->n; i++) {
        const struct node *e = list->items[i];
        bool pair = e->kind == NODE_LIST && e->n == 2 && e->items[0]->kind == NODE_SCALAR &&
                    e->items[1]->kind == NODE_SCALAR;
        if (!pair) return member_fault(m, member, "each entry must be a name and the index of its source table", err);
        names[i] = e->items[0]->text;
        if (!loaded_owner(e->items[1], m->settings->data.n_joins, &owner[i]))
            return member_fault(m, member, "the index of a column's source table is out of range", err);
    }
    *out = (struct raw_columns){.names = names, .owner = owner, .n = list->n};
    return ST_OK;
}

static enum status make_schema(struct mtps_model *m, struct error *err)
{
    const char *text = m->bundle->settings;
    if (!text) {
        loaded_fault(m, err, "this file is only a part of a published version");
        return error_hint(err, ST_DATA, "give the folder that contains the numbered versions");
    }
    enum status st = settings_parse_flow(text, strlen(text), "settings", &m->settings, err);
    const char *by;
    if (st == ST_USAGE && bundle_text(m->bundle, "created_by", &by, NULL) == ST_OK)
        error_hint(err, st, "the bundle was written by mtps %s; open it with that version or a newer one", by);
    TRY(as_fault(m, st, err));
    TRY(bundle_text(m->bundle, "created_by", &m->info.created_by, err));
    TRY(upgrade_bundle(m, err));
    struct raw_columns columns;
    TRY(loaded_columns(m, "columns", &columns, err));
    TRY(as_fault(m, schema_build(m->settings, &columns, true, &m->schema, err), err));
    if (bundle_text(m->bundle, "trained_by", &by, NULL) != ST_OK) by = m->info.created_by;
    m->schema->plan->refuses_id_words = upgrade_refuses_id_words(by);
    return ST_OK;
}

/* ---- statistics and parameters ---- */

struct statistics {
    const struct mtps_model *model;
    bool no_memory; /* then an array only seems to be missing */
};

/* Calibrations and factors check their own numbers, because one that is missing is no error. A limit may be infinite. */
static const struct named_array *find_state(void *arg, const char *name)
{
    static const enum dtype types[SECTION_TYPES] = {DTYPE_U8,  DTYPE_U32, DTYPE_U64,   DTYPE_I64,
                                                    DTYPE_F32, DTYPE_F64, DTYPE_COUNT, DTYPE_COUNT};
    struct statistics *from = arg;
    const struct mtps_model *m = from->model;
    const char *full = arena_printf(m->arena, "state/%s", name);
    const struct bundle_section *s = full ? bundle_find(m->bundle, full) : NULL;
    bool good = s && (bundle_is_finite(s) || !strncmp(name, CALIBRATION_PREFIX, strlen(CALIBRATION_PREFIX)) ||
                      !strncmp(name, FACTOR_PREFIX, strlen(FACTOR_PREFIX)) ||
                      !strncmp(name, "limits/", strlen("limits/")));
    struct named_array *a = good ? arena_take(m->arena, 1, sizeof *a) : NULL;
    from->no_memory |= !full || (good && !a);
    if (a) *a = (struct named_array){name, types[s->type], s->rows, s->cols, 0, (void *)s->data};
    return a;
}

static enum status make_model(struct mtps_model *m, struct error *err)
{
    struct statistics statistics = {m, false};
    struct fit_source from = {find_state, &statistics};
    enum status st = fit_from_arrays(m->schema, &from, &m->fit, err);
    if (st == ST_OK) st = calibration_read(m->schema, &from, &m->calibration, err);
    if (st == ST_OK) st = factors_read(m->settings, &from, &m->factors, err);
    const struct named_array *times = find_state(&statistics, "learnt_times");
    bool has_times = times && times->type == DTYPE_F64 && times->rows == 2;
    m->learnt_until = has_times ? ((const double *)times->data)[1] : (double)NAN;
    if (statistics.no_memory) return loaded_no_memory(err);
    TRY(as_fault(m, st, err));
    TRY(as_fault(m, model_tables_make(m->settings, m->schema, &m->kinds, err), err));
    struct assembly a = {.settings = m->settings,
                         .schema = m->schema,
                         .fit = m->fit,
                         .tables = m->kinds,
                         .most_tensors = m->bundle->n_sections}; /* each tensor has one */
    for (size_t i = m->parts.n_of_rows; i < m->parts.n; i++) a.most_tensors += m->parts.v[i]->bundle->n_sections;
    return as_fault(m, assemble_model(&a, &m->model, err), err);
}

static enum status find_tensor(const struct mtps_model *m, const struct model_tensor *t,
                               const struct bundle_section **out, struct error *err)
{
    const char *name = arena_printf(m->arena, "tensor/%s", t->name);
    if (!name) return loaded_no_memory(err);
    const struct bundle_section *s = *out = bundle_find(loaded_part_with(m, name), name);
    if (!s) return error_set(err, ST_DATA, "%s: section %s is missing", m->bundle->path, name);
    if (s->type != SECTION_F32 || s->rows != t->rows || s->cols != t->cols)
        return error_set(err, ST_DATA, "%s: section %s has an unexpected type or shape", m->bundle->path, name);
    if (!bundle_is_finite(s))
        return error_set(err, ST_DATA, "%s: section %s contains a number that is not finite", m->bundle->path, name);
    return ST_OK;
}

static void place_tensor(const struct model_tensor *t, const float *from, float *flat)
{
    for (size_t r = 0; r < t->rows; r++)
        memcpy(flat + t->offset + r * t->stride, from + r * t->cols, t->cols * sizeof *flat);
}

enum status loaded_params(struct mtps_model *m, float **out, struct error *err)
{
    enum { PADDED = 32 }; /* rows of a tensor are padded to 16 floats at most */
    size_t n, floats = 0;
    const struct model_tensor *t = model_tensors(m->model, &n);
    const struct bundle_section **from = arena_take(m->arena, n + 1, sizeof *from);
    if (!from) return loaded_no_memory(err);
    for (size_t i = 0; i < n; i++) {
        TRY(find_tensor(m, &t[i], &from[i], err));
        floats += t[i].rows * t[i].cols;
    }
    if (model_n_params(m->model) / PADDED > floats + 65536)
        return loaded_fault(m, err, "the settings describe a larger model than the bundle contains");
    float *flat = *out = mem_zeroed(model_n_params(m->model), sizeof *flat);
    if (!flat) return mem_error(err, "parameters", model_n_params(m->model) * sizeof *flat);
    for (size_t i = 0; i < n; i++) place_tensor(&t[i], from[i]->data, flat);
    if (tiny_in_rows(1, model_n_params(m->model), (const float *const *)out)) {
        m->tables.had_tiny_weights = true;
        tiny_flush_values(model_n_params(m->model), flat, flat);
    }
    return ST_OK;
}

static enum status make_infer(struct mtps_model *m, struct error *err)
{
    float *flat;
    memory_use_expect(2 * model_n_params(m->model) * sizeof *flat, "the dense network", m->bundle->path);
    TRY(loaded_params(m, &flat, err));
    enum status st = infer_create(m->model, flat, &m->infer, err);
    mem_free(flat);
    return st;
}

/* ---- bases, parts and levels ---- */

/* The model with this id among the open ones and their bases, if m's chain of deltas has capacity for it. */
static struct mtps_model *find_open(const struct mtps_model *m, const struct loaded_options *options, const char *id)
{
    for (size_t i = 0; i < options->n_open; i++) {
        struct mtps_model *found = options->open[i];
        size_t length = m->above;
        while (found && strcmp(found->info.id, id) != 0) found = found->base;
        for (const struct mtps_model *b = found; b; b = b->base) length++;
        if (found && length <= LOADED_MOST_BASES) return found;
    }
    return NULL;
}

/* A delta's base is a version beside it. It must be there even if it is open already, because the next
 * process will need it. */
static enum status open_base(struct mtps_model *m, const struct loaded_options *options, struct error *err)
{
    const char *id;
    uint64_t version;
    char path[PATH_MAX];
    if (!node_get(m->bundle->header, "base")) return ST_OK;
    if (m->parts.n) return loaded_fault(m, err, "header: base: a version with parts cannot have a base");
    TRY(bundle_text(m->bundle, "base", &id, err));
    TRY(bundle_number(m->bundle, "base_version", &version, err));
    const char *own = m->bundle->path, *slash = strrchr(own, '/');
    int n = snprintf(path, sizeof path, "%.*s/../%llu/%s", slash ? (int)(slash - own) : 1, slash ? own : ".",
                     (unsigned long long)version, BUNDLE_FILE);
    if (n < 0 || (size_t)n >= sizeof path) return loaded_fault(m, err, "the path of this delta's base version is too long");
    if (m->above == LOADED_MOST_BASES) return loaded_fault(m, err, "the chain of deltas exceeds the maximum length of 16");
    if (access(path, F_OK) == 0 && (m->base = find_open(m, options, id))) {
        atomic_fetch_add(&m->base->holders, 1);
        return ST_OK;
    }
    enum status st = open_model(path, options, m->above + 1, &m->base, err);
    if (st == ST_NOINPUT && access(path, F_OK)) /* else it is a base of the base */
        error_hint(err, st, "this is a delta, so its base, version %llu, must be in the same folder of versions",
                            (unsigned long long)version);
    TRY(st);
    if (strcmp(m->base->info.id, id) != 0)
        return error_set(err, ST_DATA, "%s: this delta needs the base with id %s, but %s has id %s",
                                       own, id, path, m->base->info.id);
    return ST_OK;
}

static struct shared_part *find_open_part(const void *arg, const char *id)
{
    const struct loaded_options *options = arg;
    struct shared_part *part = NULL;
    for (size_t i = 0; !part && i < options->n_open; i++) part = version_parts_find(&options->open[i]->parts, id);
    return part;
}

const struct bundle *loaded_side_file(const struct mtps_model *m, const char *section, bool *is_new)
{
    bool ignored;
    if (!is_new) is_new = &ignored;
    *is_new = true;
    if (bundle_find(m->bundle, section) || !m->bundle->shares) return m->bundle;
    for (size_t i = m->parts.n_of_rows; i < m->parts.n; i++) {
        *is_new = m->parts.is_new[i];
        if (bundle_find(m->parts.v[i]->bundle, section)) return m->parts.v[i]->bundle;
    }
    *is_new = false;
    return m->base ? loaded_side_file(m->base, section, NULL) : m->bundle;
}

static int by_key(const void *a, const void *b)
{
    uint64_t x = ((const struct loaded_level *)a)->key, y = ((const struct loaded_level *)b)->key;
    return (x > y) - (x < y);
}

static enum status sort_levels(struct mtps_model *m, struct error *err)
{
    m->levels = arena_take(m->arena, m->schema->n_one_hot + 1, sizeof *m->levels);
    if (!m->levels) return loaded_no_memory(err);
    for (size_t k = 0; k < m->schema->n_one_hot; k++) {
        size_t n = m->fit->n_levels[k];
        m->levels[k] = arena_take(m->arena, n + 1, sizeof **m->levels);
        if (!m->levels[k]) return loaded_no_memory(err);
        for (size_t i = 0; i < n; i++)
            m->levels[k][i] = (struct loaded_level){m->fit->levels[k][i], (uint32_t)i};
        qsort(m->levels[k], n, sizeof **m->levels, by_key);
    }
    return ST_OK;
}

/* ---- the whole ---- */

static enum status find_warning(struct mtps_model *m, struct error *err)
{
    const struct node *build = node_get(m->bundle->header, "trained_by");
    const char *lists = m->schema->plan->lists_warning;
    const char *counters =
        build && build->kind == NODE_SCALAR ? misread_counters_warning(m->schema, m->settings, build->text) : NULL;
    m->warning = lists ? lists : counters;
    if (!lists || !counters) return ST_OK;
    m->warning = arena_printf(m->arena, "%s. Also, %s", lists, counters);
    return m->warning ? ST_OK : loaded_no_memory(err);
}

static enum status describe(struct mtps_model *m, struct error *err)
{
    const struct bundle *b = m->bundle;
    m->info.name = m->settings->name;
    m->info.id = b->id;
    m->info.path = b->path;
    m->info.bytes = b->bytes;
    for (size_t i = 0; i < m->parts.n; i++) m->info.bytes += m->parts.v[i]->bundle->bytes;
    TRY(bundle_number(b, "model_version", &m->info.version, err));
    return bundle_number(b, "step", &m->info.step, err);
}

static enum status load_named(struct mtps_model *m, const struct ranking_cfg *other, struct error *err)
{
    if (other && !m->above) m->settings->ranking = *other;
    enum status st = named_load(m, err);
    return st == ST_USAGE && !other ? as_fault(m, st, err) : st;
}

static enum status load(struct mtps_model *m, const char *path, const struct loaded_options *options,
                        struct error *err)
{
    bool check = !(options->flags & BUNDLE_CHECK_SMALL);
    TRY(bundle_open_on_threads(path, options->flags, options->threads, &m->bundle, err));
    TRY(version_parts_open(m->bundle, options->flags, find_open_part, options, &m->parts, err));
    TRY(make_schema(m, err));
    TRY(make_model(m, err));
    TRY(make_infer(m, err));
    TRY(open_base(m, options, err));
    TRY(loaded_tables_open(m, check, err));
    TRY(counter_states_load(m, check, err));
    TRY(sort_levels(m, err));
    TRY(sent_vectors_add_columns(m, err));
    TRY(loaded_open_sources(m, err));
    TRY(loaded_catalogue_open(m, err));
    TRY(load_named(m, options->ranking, err));
    TRY(loaded_list_inputs(m, check, err));
    TRY(loaded_catalogue_link(m, err));
    sent_vectors_mark_items(m);
    TRY(loaded_list_tasks(m, options->all_tasks, err));
    TRY(named_list(m, err));
    TRY(loaded_list_features(m, err));
    TRY(recent_items_open(m, err));
    TRY(find_warning(m, err));
    return describe(m, err);
}

static void destroy(struct mtps_model *m)
{
    warm_items_destroy(m->warm);
    recent_items_close(&m->recent);
    small_tables_close(&m->small);
    loaded_catalogue_close(&m->catalogue);
    loaded_history_close(&m->history);
    ranking_destroy(m->named.ranking);
    ranking_destroy(m->named.of_counters);
    infer_split_destroy(m->shared.split);
    infer_destroy(m->infer);
    model_destroy(m->model);
    model_tables_destroy(m->kinds);
    calibration_destroy(m->calibration);
    factors_destroy(m->factors);
    fit_destroy(m->fit);
    schema_destroy(m->schema);
    settings_destroy(m->settings);
    bundle_close(m->bundle);
    version_parts_close(&m->parts);
    loaded_release(m->base);
    arena_destroy(m->arena);
    if (m->plain) freelocale(m->plain);
    mem_free(m);
}

static enum status load_plain(struct mtps_model *m, const char *path, const struct loaded_options *options,
                              struct error *err)
{
    m->plain = newlocale(LC_ALL_MASK, "C", (locale_t)0);
    if (!m->plain) return loaded_no_memory(err);
    TRY(arena_create(&m->arena, err));
    locale_t before = uselocale(m->plain);
    enum status st = load(m, path, options, err);
    uselocale(before);
    return st;
}

static enum status open_model(const char *path, const struct loaded_options *options, size_t above,
                              struct mtps_model **out, struct error *err)
{
    *out = NULL;
    struct mtps_model *m = mem_zeroed(1, sizeof *m);
    if (!m) return loaded_no_memory(err);
    atomic_init(&m->holders, 1);
    m->above = above;
    enum status st = load_plain(m, path, options, err);
    if (st != ST_OK) {
        destroy(m);
        return st;
    }
    *out = m;
    return ST_OK;
}

/* A job that publishes into the folder may remove the newest version between finding and opening it. */
static enum status open_newest(const char *path, const struct loaded_options *options, struct mtps_model **out,
                               struct error *err)
{
    for (uint64_t newest = bundle_newest_version(path);;) {
        enum status st = open_model(path, options, 0, out, err);
        uint64_t before = newest;
        if (st != ST_NOINPUT || (newest = bundle_newest_version(path)) <= before) return st;
    }
}

enum status loaded_open(const char *path, unsigned flags, struct mtps_model **out, struct error *err)
{
    return open_newest(path, &(struct loaded_options){.flags = flags}, out, err);
}

static enum status open_with_flags(const char *path, unsigned open_flags, struct loaded_options options,
                                   struct mtps_model **out, struct error *err)
{
    options.all_tasks = open_flags & LOADED_ALL_TASKS;
    if (open_flags & MTPS_SKIP_BIG_CHECKS) options.flags |= BUNDLE_CHECK_SMALL;
    if (open_flags & MTPS_MMAP) options.flags |= BUNDLE_MAPPED;
    if (!(open_flags & LOADED_CHECK_WHOLE)) options.flags |= BUNDLE_CHECK_ON_USE;
    if (address_is(path)) {
        error_set(
            err, ST_USAGE,
            "%s: this is an address, but the scoring library opens only local files",
            path);
        return error_hint(err, ST_USAGE,
                          "copy the model into a folder with 'mtps fetch ADDRESS -o "
                          "DIR', and open that");
    }
    TRY(open_newest(path, &options, out, err));
    enum status st = open_flags & MTPS_BF16 ? infer_use_bf16((*out)->infer, err) : small_tables_open(*out, err);
    if (st == ST_OK) st = shared_open(*out, err);
    if (st == ST_OK) return ST_OK;
    loaded_release(*out);
    *out = NULL;
    return st;
}

enum status loaded_open_to_score(const char *path, unsigned open_flags, const struct loaded_server *server,
                                 struct mtps_model **out, struct error *err)
{
    struct loaded_options options = {0};
    if (server)
        options = (struct loaded_options){.open = server->open, .n_open = server->n_open, .threads = server->threads};
    return open_with_flags(path, open_flags, options, out, err);
}

enum status loaded_open_ranked(const char *path, unsigned open_flags, const struct ranking_cfg *ranking,
                               struct mtps_model **out, struct error *err)
{
    return open_with_flags(path, open_flags, (struct loaded_options){.ranking = ranking}, out, err);
}

void loaded_release(struct mtps_model *m)
{
    if (m && atomic_fetch_sub(&m->holders, 1) == 1) destroy(m);
}

void loaded_pick_outputs(const struct mtps_model *m, const float *all, size_t n_rows, float *out)
{
    for (size_t r = 0; r < n_rows; r++, all += m->settings->n_tasks)
        for (size_t k = 0; k < m->outputs.n; k++) *out++ = all[m->outputs.index[k]];
}

size_t loaded_widest_feature(const struct mtps_model *m)
{
    size_t width = 1;
    for (size_t i = 0; i < m->schema->n_features; i++)
        if (m->schema->features[i].width > width) width = m->schema->features[i].width;
    return width;
}
