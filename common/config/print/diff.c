#include "common/config/print/diff.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/os/same_place.h"
#include "common/config/config.h"
#include "common/config/presets/presets.h"
#include "common/config/print/flat.h"
#include "common/config/same_meaning.h"

enum { MAX_SHOWN = 80 };

typedef bool (*compared_fn)(const struct flat_line *line);

static bool compared_for_resume(const struct flat_line *line)
{
    return !line->effect.resumable;
}

static bool is_rate(const struct flat_line *line)
{
    return !strcmp(line->option->key, "lr");
}

/* A followed job changes its rates by a hot start, which its journal records. */
static bool compared_for_following(const struct flat_line *line)
{
    return compared_for_resume(line) || is_rate(line);
}

/* The data's digest has the names and the contents of these files. */
static bool lists_files(const struct flat_line *line)
{
    const char *last = strrchr(line->key, '.');
    if (!strcmp(line->key, "pretrain.data.files")) return true;
    return compared_for_resume(line) && !strncmp(line->key, "data.", 5) &&
           !strcmp(last, ".files");
}

static bool compared_beside_files(const struct flat_line *line)
{
    return compared_for_resume(line) && !lists_files(line);
}

static bool is_under(const char *key, const char *section)
{
    const size_t n = strlen(section);
    return !strncmp(key, section, n) && (!key[n] || key[n] == '.');
}

static bool is_of_hot_start(const struct flat_line *line)
{
    return is_under(line->key, "hot_start");
}

/* A new key that shapes training and may change on resume counts here, unless it joins this list. */
static bool needs_steps(const struct flat_line *line)
{
    static const char *const others[] = {
        /* A finished run obeys these, or says why it does not. */
        "data.holdout", "train.early_stop", "train.epochs", "train.max_steps",
        "hot_start",
        /* It refuses other batch settings. */
        "train.batch_size", "train.lanes", "train.staleness", "train.network_staleness",
        "train.rescale_beta2", "cluster.wire",
        /* These are meant for a followed job, which has no end. */
        "data.joins", "follow", "guard"};
    if (!line->effect.resumable || line->effect.shapes != SHAPES_TRAINING) return false;
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (is_under(line->key, others[i])) return false;
    return true;
}

static bool shapes_outcome(const struct flat_line *line)
{
    return line->effect.shapes & SHAPES_RESULT || is_under(line->key, "publish");
}

static bool compared_for_model(const struct flat_line *line)
{
    return line->effect.shapes & SHAPES_MODEL;
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct flat_line *)a)->key, ((const struct flat_line *)b)->key);
}

static const struct flat_line *find_line(const struct flat *sorted, const char *key)
{
    struct flat_line line = {.key = key};
    return bsearch(&line, sorted->lines, sorted->n, sizeof line, by_key);
}

static const char *look_up(const struct flat *sorted, const char *key)
{
    const struct flat_line *found = find_line(sorted, key);
    return found ? found->value : NULL;
}

/* A table that is not written is like `default`. */
static const char *value_of(const struct flat *sorted, const char *key)
{
    const char *value = look_up(sorted, key);
    if (value || strncmp(key, "tables.", 7) != 0) return value;
    char path[512];
    for (const char *dot = key + 7; (dot = strchr(dot, '.')); dot++) {
        snprintf(path, sizeof path, "tables.default%s", dot);
        value = look_up(sorted, path);
        if (value) return value;
    }
    return NULL;
}

static void put_shown(struct buffer *out, const char *value)
{
    if (!value || !*value)
        buffer_puts(out, value ? "none" : "not set");
    else if (strlen(value) > MAX_SHOWN)
        buffer_printf(out, "%.*s...", MAX_SHOWN, value);
    else
        buffer_puts(out, value);
}

static void put_difference(struct buffer *out, const char *key, const char *old,
                           const char *now)
{
    buffer_printf(out, "%s%s: ", out->n ? "; " : "", key);
    put_shown(out, old);
    buffer_puts(out, " (checkpoint) != ");
    put_shown(out, now);
    buffer_puts(out, " (config)");
}

static void put_change(struct buffer *out, const char *key, const char *old,
                       const char *now)
{
    buffer_printf(out, "%s%s from ", out->n ? ", " : "", key);
    put_shown(out, old);
    buffer_puts(out, " to ");
    put_shown(out, now);
}

/* What only one side says follows from another line when the part that it
 * belongs to differs as a whole: another optimizer, a feature that is new. */
static bool follows(const struct flat *from, const struct flat *other, const char *key)
{
    const char *type = look_up(from, "model.type"),
               *other_type = look_up(other, "model.type");
    bool typed = !strncmp(key, "model.", 6) || !strncmp(key, "tasks.", 6);
    if (typed && strcmp(type, other_type) != 0) return true;
    /* The other side has values: as_written. */
    if (!strcmp(key, "data.hex_ids") || !strcmp(key, "data.typed_values") || !strcmp(key, "data.match_spelling"))
        return true;
    char part[512];
    for (const char *dot = strchr(key, '.'); dot; dot = strchr(dot + 1, '.')) {
        snprintf(part, sizeof part, "%.*s", (int)(dot - key), key);
        const char *value = look_up(from, part), *other_value = look_up(other, part);
        if (value && (!other_value || strcmp(value, other_value) != 0)) return true;
    }
    return false;
}

static const char order_key[] = "features (order)", base_key[] = "train.base_batch_size";

struct diff_side {
    struct flat lines, sorted;
    bool has_base_batch; /* without the key, its line repeats that of the batch */
};

/* Earlier releases stored `standardize: true` and `weight: 1` for a file without these keys. The run keeps
 * them, also in its later checkpoints (auto_weight_keep()). */
static bool leaves_weight_open(const struct flat_line *old, const char *now)
{
    if (strcmp(now, "auto") != 0) return false;
    if (!strcmp(old->option->key, "weight"))
        return old->option->word && !strcmp(old->value, "1");
    return !strcmp(old->value, "true") && !strcmp(old->option->key, "standardize");
}

/* Copies the next path of a line's list. False if it is too long. */
static bool take_path(const char **list, char out[PATH_MAX])
{
    const char *end = strstr(*list, ", ");
    const size_t n = end ? (size_t)(end - *list) : strlen(*list);
    snprintf(out, PATH_MAX, "%.*s", (int)n, *list);
    *list = end ? end + 2 : *list + n;
    return n < PATH_MAX;
}

/* Whether the line has paths or addresses, and `other` only spells them differently. */
static bool names_same_places(const struct flat_line *line, const char *other)
{
    char a[PATH_MAX], b[PATH_MAX];
    if (!strcmp(line->key, "hot_start.from")) return same_place(line->value, other);
    if (strcmp(line->option->key, "files") != 0) return false;
    for (const char *own = line->value; *own || *other;)
        if (!take_path(&own, a) || !take_path(&other, b) || !same_place_pattern(a, b))
            return false;
    return true;
}

/* Whether another spelling of the line's paths is a difference. The data's digest and the journal of a followed job
 * both know files by the text of their paths. */
static bool compares_spelling(const struct flat_line *line, compared_fn compared)
{
    return compared == lists_files ||
           (compared == compared_for_following && is_under(line->key, "data"));
}

/* Lines of `one` that `two` says differently. new_only: only those that `two`
 * does not write at all; `one` is then the new configuration. */
static size_t compare(const struct diff_side *one, const struct diff_side *two,
                      bool new_only, compared_fn compared, bool *features_differ,
                      struct buffer *out)
{
    const struct flat *from = &one->sorted, *other = &two->sorted;
    size_t n = 0;
    for (size_t i = 0; i < one->lines.n; i++) {
        const struct flat_line *line = &one->lines.lines[i];
        if (!compared(line) || !strcmp(line->key, order_key)) continue;
        if (!one->has_base_batch && !two->has_base_batch && !strcmp(line->key, base_key))
            continue;
        if (new_only && look_up(other, line->key)) continue;
        const char *value = value_of(other, line->key);
        if (value && !strcmp(value, line->value)) continue;
        if (value && !compares_spelling(line, compared) && names_same_places(line, value))
            continue;
        if (value && !new_only && leaves_weight_open(line, value)) continue;
        if (!value && follows(from, other, line->key)) continue;
        const char *own = flat_public_value(one->lines.arena, line, line->value);
        value = flat_public_value(one->lines.arena, line, value);
        (compared == is_rate ? put_change : put_difference)(out, line->key, new_only ? value : own,
                                                            new_only ? own : value);
        *features_differ |= !strncmp(line->key, "features.", strlen("features."));
        n++;
    }
    return n;
}

/* Another order of features is worth a word when nothing else about them differs. */
static size_t compare_order(const struct diff_side *old, const struct diff_side *new,
                            compared_fn compared, struct buffer *out)
{
    const char *a = look_up(&old->sorted, order_key),
               *b = look_up(&new->sorted, order_key);
    if (!compared(find_line(&old->sorted, order_key)) || !strcmp(a, b)) return 0;
    put_difference(out, order_key, a, b);
    return 1;
}

static void sort_lines(struct diff_side *side)
{
    memcpy(side->sorted.lines, side->lines.lines,
           side->lines.n * sizeof *side->sorted.lines);
    qsort(side->sorted.lines, side->sorted.n, sizeof *side->sorted.lines, by_key);
}

static enum status make_side(struct arena *a, const struct settings *s,
                             struct diff_side *out, struct error *err)
{
    TRY(flat_make(a, s, &out->lines, err));
    out->has_base_batch = config_node(s, base_key) != NULL;
    out->sorted = out->lines;
    out->sorted.lines = arena_take(a, out->lines.n, sizeof *out->sorted.lines);
    if (!out->sorted.lines) return config_no_memory(err);
    sort_lines(out);
    return ST_OK;
}

static enum status diff(const struct settings *checkpoint, const struct settings *now,
                        compared_fn compared, struct arena *a, struct buffer *out,
                        size_t *n_diff, struct error *err)
{
    struct diff_side old, new;
    TRY(make_side(a, checkpoint, &old, err));
    TRY(make_side(a, now, &new, err));
    bool features_differ = false;
    *n_diff = compare(&old, &new, false, compared, &features_differ, out);
    *n_diff += compare(&new, &old, true, compared, &features_differ, out);
    if (!features_differ) *n_diff += compare_order(&old, &new, compared, out);
    return ST_OK;
}

static enum status settings_diff(const struct settings *checkpoint,
                                 const struct settings *now, compared_fn compared,
                                 char **out, size_t *n_diff, struct error *err)
{
    struct arena a = {0};
    struct buffer text = {0};
    size_t n = 0;
    enum status st = diff(checkpoint, now, compared, &a, &text, &n, err);
    arena_close(&a);
    if (st == ST_OK) st = buffer_take(&text, out, err);
    buffer_close(&text);
    if (st == ST_OK) *n_diff = n;
    return st;
}

enum status settings_diff_resume(const struct settings *checkpoint,
                                 const struct settings *now, char **out, size_t *n_diff,
                                 struct error *err)
{
    return settings_diff(checkpoint, now,
                         now->follow.enabled ? compared_for_following
                                             : compared_for_resume,
                         out, n_diff, err);
}

enum status settings_diff_part(const struct settings *checkpoint,
                               const struct settings *now, enum diff_part part,
                               char **out, size_t *n_diff, struct error *err)
{
    static const compared_fn compared[] = {
        [DIFF_FILES] = lists_files,         [DIFF_BESIDE_FILES] = compared_beside_files,
        [DIFF_HOT_START] = is_of_hot_start, [DIFF_RATES] = is_rate,
        [DIFF_NEEDS_STEPS] = needs_steps,   [DIFF_OUTCOME] = shapes_outcome};
    return settings_diff(checkpoint, now, compared[part], out, n_diff, err);
}

enum status settings_diff_model(const struct settings *checkpoint,
                                const struct settings *now, char **out, size_t *n_diff,
                                struct error *err)
{
    return settings_diff(checkpoint, now, compared_for_model, out, n_diff, err);
}

/* The task that the key belongs to, or NULL. */
static const struct task_cfg *task_of_key(const char *key, const struct settings *s)
{
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        const size_t n = strlen(t->name);
        if (strncmp(key, "tasks.", 6) != 0 || strncmp(key + 6, t->name, n) != 0) continue;
        if (!key[6 + n] || key[6 + n] == '.') return t;
    }
    return NULL;
}

/* Whether the funnel of `b` is that of `a` with added tasks at its end, where they change no earlier step. */
static bool only_extends_funnel(const struct settings *a, const struct settings *b)
{
    const struct sizes_cfg *x = &a->model.steps, *y = &b->model.steps;
    for (size_t i = 0; i < x->n && i < y->n; i++)
        if (strcmp(a->tasks[x->v[i]].name, b->tasks[y->v[i]].name) != 0) return false;
    for (size_t i = x->n; i < y->n; i++)
        for (size_t k = 0; k < a->n_tasks; k++)
            if (!strcmp(a->tasks[k].name, b->tasks[y->v[i]].name)) return false;
    return x->n && x->n <= y->n;
}

/* Whether the key is a task's `present`, and holds a condition on neither side. */
static bool is_no_condition(const char *key, const struct settings *a, const struct settings *b)
{
    const struct task_cfg *x = task_of_key(key, a), *y = task_of_key(key, b);
    return x && y && !strcmp(key + strlen("tasks.") + strlen(x->name), ".present") && !task_condition(x) &&
           !task_condition(y);
}

static void ignore_harmless(struct flat *f, const struct settings *a,
                            const struct settings *b)
{
    for (struct flat_line *l = f->lines; l < f->lines + f->n; l++)
        if (!task_of_key(l->key, a) != !task_of_key(l->key, b) ||
            !strcmp(l->key, "data.one_pass") || !strcmp(l->key, "seed") ||
            is_no_condition(l->key, a, b) ||
            (!strcmp(l->key, "model.funnel") && only_extends_funnel(a, b)))
            l->effect.shapes = 0;
}

static bool is_added_feature(const struct diff_side *old, const struct diff_side *new,
                             const char *name, size_t n)
{
    char key[512];
    snprintf(key, sizeof key, "features.%.*s", (int)n, name);
    const struct flat_line *line = find_line(&new->sorted, key);
    return line && !strcmp(line->option->key, "features") && !look_up(&old->sorted, key);
}

/* Whether the list `now` is the list `then` with some added features. */
static bool only_gains_features(const struct diff_side *old, const struct diff_side *new,
                                const char *then, const char *now)
{
    static const char separators[] = ", []";
    for (size_t n;; now += n) {
        then += strspn(then, separators);
        now += strspn(now, separators);
        if (!(n = strcspn(now, separators))) return !*then;
        if (n == strcspn(then, separators) && !strncmp(then, now, n))
            then += n;
        else if (!is_added_feature(old, new, now, n))
            return false;
    }
}

static bool may_list_inputs(const struct flat_line *line)
{
    return is_under(line->key, "model") || strstr(line->key, ".retrieve.");
}

/* Ignores the features that only `more` has: their own keys, those of their tables, and their names in the lists of
 * inputs. `old` is one of the two sides. */
static void ignore_extra_features(struct diff_side *fewer, struct diff_side *more,
                                  struct diff_side *old)
{
    for (struct flat_line *l = more->lines.lines; l < more->lines.lines + more->lines.n;
         l++) {
        if (!is_under(l->key, "features") && !is_under(l->key, "tables")) continue;
        const char *name = strchr(l->key, '.') + 1;
        for (size_t n = 1; n <= strlen(name); n++)
            if ((!name[n] || name[n] == '.') && is_added_feature(fewer, more, name, n))
                l->effect.shapes = 0;
    }
    for (struct flat_line *l = old->lines.lines; l < old->lines.lines + old->lines.n;
         l++) {
        const char *shorter = look_up(&fewer->sorted, l->key),
                   *longer = look_up(&more->sorted, l->key);
        if (may_list_inputs(l) && shorter && longer && *shorter &&
            only_gains_features(fewer, more, shorter, longer))
            l->effect.shapes = 0;
    }
}

/* A checkpoint's key or value, with the names of this kind that hot_start.rename gives them today. NULL without memory. */
static const char *with_new_names(struct arena *a, const struct hot_start_cfg *then,
                                  const struct hot_start_cfg *now, const char *kind,
                                  const char *text)
{
    const struct pairs_cfg *r = &now->rename;
    const size_t skip = strlen(kind);
    for (size_t at = 0, n; text && text[at]; at += n ? n : 1) {
        n = strcspn(text + at, "., []");
        for (size_t i = 0; i < r->n; i++) {
            if (strncmp(r->key[i], kind, skip) != 0) continue;
            const char *name = r->key[i] + skip,
                       *old = rename_old_name(now, then, kind, name);
            if (!old || strlen(old) != n || strncmp(old, text + at, n) != 0) continue;
            text = arena_printf(a, "%.*s%s%s", (int)at, text, name, text + at + n);
            n = strlen(name);
            break;
        }
    }
    return text;
}

static enum status apply_renames(struct arena *a, const struct hot_start_cfg *then,
                                 const struct hot_start_cfg *now, struct diff_side *old,
                                 struct error *err)
{
    for (struct flat_line *l = old->lines.lines; l < old->lines.lines + old->lines.n;
         l++) {
        const bool is_of_feature = is_under(l->key, "features");
        if (is_of_feature || may_list_inputs(l))
            l->value = with_new_names(
                a, then, now, strcmp(l->option->key, "table") ? "feature/" : "table/",
                l->value);
        if (is_of_feature || is_under(l->key, "tables"))
            l->key = with_new_names(a, then, now, is_of_feature ? "feature/" : "table/",
                                    l->key);
        if (!l->key || !l->value) return config_no_memory(err);
    }
    sort_lines(old);
    return ST_OK;
}

/* Gives a checkpoint's value the tasks' names of `renamed`, or NULL without memory. Tasks stand in lists of tasks, and
 * behind a slash in the names of blocks. */
static const char *with_new_tasks(struct arena *a, const struct settings *then,
                                  const struct settings *renamed,
                                  const struct flat_line *l)
{
    const char *key = l->option->key, *text = l->value;
    const bool lists_tasks =
        !strcmp(key, "funnel") || !strcmp(key, "for") || !strcmp(key, "tasks");
    if (!lists_tasks && !is_under(l->key, "model") && !is_under(l->key, "tasks"))
        return text;
    for (size_t at = 0, n; text && text[at]; at += n ? n : 1) {
        n = strcspn(text + at, "/, []{}");
        if (!lists_tasks && (!at || text[at - 1] != '/')) continue;
        for (size_t k = 0; k < then->n_tasks; k++) {
            const char *old = then->tasks[k].name, *name = renamed->tasks[k].name;
            if (strlen(old) != n || strncmp(old, text + at, n) != 0) continue;
            text = arena_printf(a, "%.*s%s%s", (int)at, text, name, text + at + n);
            n = strlen(name);
            break;
        }
    }
    return text;
}

/* Gives a checkpoint's line today's name for the biases of a renamed retrieval task. Its key is NULL without memory. */
static void rename_biases(struct arena *a, const struct settings *then,
                          const struct settings *now, struct flat_line *l)
{
    if (!is_under(l->key, "features") && !is_under(l->key, "tables")) return;
    const char *part = strchr(l->key, '.');
    for (size_t k = now->n_ranking_tasks; part && k < now->n_tasks; k++) {
        const char *name = now->tasks[k].retrieve.bias_feature;
        const char *old = name ? rename_old_biases(now, then, name) : NULL;
        if (!old || !is_under(part + 1, old)) continue;
        if (!strcmp(l->value, old)) l->value = name;
        l->key = arena_printf(a, "%.*s.%s%s", (int)(part - l->key), l->key, name,
                              part + 1 + strlen(old));
        return;
    }
}

/* Gives the checkpoint's lines today's names of the tasks. *renamed becomes a view of `then` with those names. */
static enum status rename_tasks(struct arena *a, const struct settings *then,
                                const struct settings *now, struct diff_side *old,
                                struct settings *renamed, struct error *err)
{
    struct task_cfg *tasks = arena_take(a, then->n_tasks, sizeof *tasks);
    if (!tasks) return config_no_memory(err);
    for (size_t k = 0; k < then->n_tasks; k++) {
        const char *name = rename_new_task_name(now, then, &then->tasks[k]);
        tasks[k] = then->tasks[k];
        tasks[k].name = name ? name : "(replaced)";
    }
    renamed->tasks = tasks;
    for (struct flat_line *l = old->lines.lines; l < old->lines.lines + old->lines.n;
         l++) {
        const struct task_cfg *t = task_of_key(l->key, then);
        l->value = with_new_tasks(a, then, renamed, l);
        if (t)
            l->key = arena_printf(a, "tasks.%s%s", tasks[t - then->tasks].name,
                                  l->key + strlen("tasks.") + strlen(t->name));
        else if (l->value)
            rename_biases(a, then, now, l);
        if (!l->key || !l->value) return config_no_memory(err);
    }
    sort_lines(old);
    return ST_OK;
}

/* Whether a hot start loads the same weights with any value of this key. */
static bool keeps_weights(const struct flat_line *l, const struct hot_start_cfg *then,
                          const struct hot_start_cfg *now)
{
    static const char *const keys[] = {"init",  "normal",      "uniform",    "constant",
                                       "dtype", "huber_delta", "list_weight"};
    const char *key = l->option->key;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (!strcmp(key, keys[i])) return true;
    if (!is_under(l->key, "features") ||
        (strcmp(key, "column") != 0 && strcmp(key, "expr") != 0))
        return false;
    char feature[512];
    const char *name = strchr(l->key, '.') + 1;
    snprintf(feature, sizeof feature, "%.*s", (int)(strrchr(name, '.') - name), name);
    return rename_old_name(now, then, "feature/", feature) != NULL;
}

static void ignore_kept_weights(struct flat *f, const struct hot_start_cfg *then,
                                const struct hot_start_cfg *now)
{
    for (struct flat_line *l = f->lines; l < f->lines + f->n; l++)
        if (keeps_weights(l, then, now)) l->effect.shapes = 0;
}

/* Whether both values are sizes, or equally long lists of sizes, and none has shrunk. */
static bool is_no_smaller(const char *then, const char *now)
{
    static const char separators[] = ", []";
    for (char *old_end, *new_end;; then = old_end, now = new_end) {
        then += strspn(then, separators);
        now += strspn(now, separators);
        if (strtoul(now, &new_end, 10) < strtoul(then, &old_end, 10)) return false;
        if (old_end == then || new_end == now) return !*then && !*now;
    }
}

static bool ends_with(const char *key, const char *end)
{
    return strlen(key) >= strlen(end) && !strcmp(key + strlen(key) - strlen(end), end);
}

/* Whether the key model.blocks.NAME.count is that of experts of a mixture. A block without a count has
 * another name than its first copy, so it would not be loaded. */
static bool counts_written_experts(const struct settings *then, const char *key)
{
    const struct block_cfg *first = then->model.blocks,
                           *end = first + then->model.n_blocks;
    for (const struct block_cfg *b = first; b < end; b++) {
        char own_key[512];
        snprintf(own_key, sizeof own_key, "model.blocks.%s.count", b->name);
        if (!b->count || strcmp(key, own_key) != 0) continue;
        for (const struct block_cfg *mixture = b + 1; mixture < end; mixture++) {
            const struct node *experts = node_get(mixture->kind.value, "experts");
            for (size_t i = 0; experts && i < (experts->n ? experts->n : 1); i++) {
                const char *name = experts->n ? experts->items[i]->text : experts->text;
                if (name &&
                    settings_names_fit(&(struct list_cfg){.v = &name, .n = 1}, b->name))
                    return true;
            }
        }
    }
    return false;
}

/* Whether the key tables.NAME.dim is that of trained embeddings. Longer vectors from a side table replace the old ones. */
static bool is_trained_dim(const struct diff_side *old, const char *key)
{
    char path[512];
    snprintf(path, sizeof path, "%.*svectors", (int)(strlen(key) - strlen("dim")), key);
    const char *vectors = look_up(&old->sorted, path);
    return !vectors || !*vectors;
}

/* Whether the line has the widths of layers. Where `layers` is no list, as in model.cross, it is a depth. */
static bool has_layer_widths(const struct flat_line *l)
{
    if (ends_with(l->key, ".layers"))
        return *l->value == '[' || ends_with(l->key, ".mlp.layers");
    return is_under(l->key, "model.blocks") && ends_with(l->key, ".mlp.out");
}

/* Whether the line has a number of experts, the widths of layers or a table's dim. */
static bool can_grow(const struct flat_line *l, const struct diff_side *old,
                     const struct settings *then)
{
    const char *key = l->option->key;
    if (is_under(l->key, "tables"))
        return !strcmp(key, "dim") && is_trained_dim(old, l->key);
    if (!is_under(l->key, "model") && !is_under(l->key, "tasks") &&
        !is_under(l->key, "features"))
        return false;
    if (has_layer_widths(l)) return true;
    if (is_under(l->key, "model.blocks")) return counts_written_experts(then, l->key);
    return !strcmp(key, "count") || !strcmp(key, "own") || !strcmp(key, "shared");
}

/* Ignores the sizes that have grown. `f` has the lines of either side, since only one of them may write a table. */
static void ignore_growth(struct flat *f, const struct diff_side *old,
                          const struct diff_side *new, const struct settings *checkpoint)
{
    for (struct flat_line *l = f->lines; l < f->lines + f->n; l++) {
        const char *then = value_of(&old->sorted, l->key),
                   *now = value_of(&new->sorted, l->key);
        if (then && now && strcmp(then, now) != 0 && can_grow(l, old, checkpoint) &&
            is_no_smaller(then, now))
            l->effect.shapes = 0;
    }
}

static enum status differs_only_by(struct arena *a, const struct settings *checkpoint,
                                   const struct settings *now,
                                   enum model_change change, bool *out, struct error *err)
{
    struct diff_side old, new;
    TRY(make_side(a, checkpoint, &old, err));
    TRY(make_side(a, now, &new, err));
    struct settings renamed = *checkpoint;
    TRY(rename_tasks(a, checkpoint, now, &old, &renamed, err));
    ignore_harmless(&old.lines, &renamed, now);
    ignore_harmless(&new.lines, &renamed, now);
    if (change == CHANGE_ADDS_FEATURES) ignore_extra_features(&old, &new, &old);
    if (change == CHANGE_KEEPS_WEIGHTS || change == CHANGE_GROWS) {
        TRY(apply_renames(a, &checkpoint->hot_start, &now->hot_start, &old, err));
        ignore_extra_features(&new, &old, &old);
        ignore_kept_weights(&old.lines, &checkpoint->hot_start, &now->hot_start);
        ignore_kept_weights(&new.lines, &checkpoint->hot_start, &now->hot_start);
    }
    /* The new columns of a retrieval model start near 0, and the new rows alone cannot train them. */
    if (change == CHANGE_GROWS && now->n_ranking_tasks == now->n_tasks) {
        ignore_growth(&old.lines, &old, &new, checkpoint);
        ignore_growth(&new.lines, &old, &new, checkpoint);
    }
    struct buffer text = {0};
    bool unused = false;
    *out = !compare(&old, &new, false, compared_for_model, &unused, &text) &&
           !compare(&new, &old, true, compared_for_model, &unused, &text) &&
           !compare_order(&old, &new, compared_for_model, &text);
    buffer_close(&text);
    return ST_OK;
}

enum status settings_model_change(const struct settings *checkpoint,
                                  const struct settings *now,
                                  enum model_change *out, struct error *err)
{
    for (*out = CHANGE_NONE; *out < CHANGE_OTHER; ++*out) {
        struct arena a = {0};
        bool is_all = false;
        const enum status st =
            differs_only_by(&a, checkpoint, now, *out, &is_all, err);
        arena_close(&a);
        if (st != ST_OK || is_all) return st;
    }
    return ST_OK;
}

static bool has_row_width(const struct flat_line *l, const struct diff_side *old)
{
    if (is_under(l->key, "tables"))
        return !strcmp(l->option->key, "dim") && is_trained_dim(old, l->key);
    return !strcmp(l->key, "model.members") || !strcmp(l->option->key, "own_dim");
}

static enum status find_resize(struct arena *a, const struct settings *checkpoint,
                               const struct settings *now, bool loads_layers,
                               struct needed_resize *out, struct error *err)
{
    struct diff_side old, new;
    TRY(make_side(a, checkpoint, &old, err));
    TRY(make_side(a, now, &new, err));
    ignore_extra_features(&old, &new, &old);
    ignore_extra_features(&new, &old, &old);
    const struct flat *sides[2] = {&old.lines, &new.lines};
    bool grows = false, shrinks = false;
    for (size_t i = 0; i < 2; i++)
        for (const struct flat_line *l = sides[i]->lines;
             l < sides[i]->lines + sides[i]->n; l++) {
            if (!l->effect.shapes ||
                !(has_row_width(l, &old) || (loads_layers && has_layer_widths(l))))
                continue;
            const char *had = value_of(&old.sorted, l->key),
                       *has = value_of(&new.sorted, l->key);
            /* With the width 0, one of the models lacks the part. */
            if (!had || !has || !strcmp(had, has) || !strcmp(had, "0") ||
                !strcmp(has, "0"))
                continue;
            grows |= is_no_smaller(had, has);
            shrinks |= is_no_smaller(has, had);
        }
    out->is_mixed = grows && shrinks;
    if (grows != shrinks)
        out->option =
            grows ? " --set hot_start.resize=pad" : " --set hot_start.resize=cut";
    return ST_OK;
}

enum status settings_needed_resize(const struct settings *checkpoint,
                                   const struct settings *now, bool loads_layers,
                                   struct needed_resize *out, struct error *err)
{
    struct arena a = {0};
    *out = (struct needed_resize){.option = ""};
    const enum status st = find_resize(&a, checkpoint, now, loads_layers, out, err);
    arena_close(&a);
    return st;
}

static bool has_ids(const struct settings *s)
{
    for (size_t i = 0; i < s->n_features; i++)
        if (s->features[i].kind == FEATURE_ID) return true;
    return false;
}

bool settings_may_share_tables(const struct settings *checkpoint,
                               const struct settings *now)
{
    return has_ids(checkpoint) && has_ids(now) &&
           preset_lacks_embeddings(&checkpoint->model) ==
               preset_lacks_embeddings(&now->model);
}
