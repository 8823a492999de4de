#include "worker/hot/plan/hot_names.h"

#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "model/assemble/tables.h"
#include "worker/hot/plan/hot_plan_impl.h"

/* ---- parts of a name ---- */

static struct hot_part component(const char *at)
{
    return (struct hot_part){at, strcspn(at, "/")};
}

/* Whether the part is the word and a number, such as level0. */
static bool is_numbered(struct hot_part p, const char *word)
{
    size_t n = strlen(word);
    return p.n > n && !strncmp(p.at, word, n) && strspn(p.at + n, "0123456789") == p.n - n;
}

static const char member_word[] = "member";

static bool names_member(const char *text)
{
    size_t n = strlen(member_word);
    return !strncmp(text, member_word, n) && strchr("0123456789*?[", text[n]);
}

struct hot_part hot_member(const char *name)
{
    struct hot_part p = component(name);
    return (struct hot_part){name, is_numbered(p, member_word) && name[p.n] ? p.n + 1 : 0};
}

size_t hot_member_of(const char *name)
{
    return hot_member(name).n ? strtoul(name + strlen(member_word), NULL, 10) : 0;
}

/* What of a name is held against a pattern, or a side of a rename. */
static const char *seen_by(const char *pattern, const char *name)
{
    return names_member(pattern) ? name : name + hot_member(name).n;
}

/* The units whose second component is a feature. */
static bool is_of_feature(struct hot_part unit)
{
    return (hot_part_is(unit, "vector") || hot_part_is(unit, "attention")) && unit.at[unit.n];
}

static const char table_prefix[] = "table/";

/* The TABLE of table/own_dim/TASK/TABLE, or NULL for any other name. */
static const char *shared_table(const char *name)
{
    size_t n = strlen(table_prefix);
    bool is_own = !strncmp(name, table_prefix, n) && model_tables_is_of_task(name + n);
    return is_own ? model_tables_source(name + n) : NULL;
}

bool hot_is_own(const char *name)
{
    return shared_table(name) || model_tables_is_of_task(name + hot_member(name).n);
}

struct hot_part hot_task(const char *name)
{
    if (shared_table(name)) return component(name + strlen(table_prefix) + strlen(MODEL_OWN_PREFIX));
    const struct hot_part none = {name, 0};
    struct hot_part p = component(name + hot_member(name).n);
    if (hot_part_is(p, "table") || is_of_feature(p) || !p.at[p.n]) return none;
    p = component(p.at + p.n + 1);
    if (!is_numbered(p, "level")) return p;
    return p.at[p.n] ? component(p.at + p.n + 1) : none;
}

static struct hot_part rest_of(const char *at)
{
    return (struct hot_part){at, strlen(at)};
}

/* The feature of attention/FEATURE/layer0/w, given the text after "attention/". */
static struct hot_part attended(const char *at)
{
    struct hot_part p = rest_of(at);
    for (const char *layer = at; (layer = strstr(layer, "/layer")); layer++) p.n = (size_t)(layer - at);
    return p;
}

/* The text after /w/, /v/, /u/ or /b/, which follows a layer or the task of a wide part. */
static const char *feature_text(const char *name)
{
    bool wide = hot_part_is(component(name), "wide");
    for (const char *at = name; (at = strchr(at, '/'));) {
        struct hot_part p = component(++at);
        const char *kind = at + p.n;
        bool before = wide || is_numbered(p, "layer");
        if (before && kind[0] && kind[1] && strchr("wvub", kind[1]) && kind[2] == '/') return kind + 3;
    }
    return NULL;
}

/* FROM/TO is cut after the first feature, or else at its first slash. */
static size_t split_pair(const char *at, const struct text_set *features, struct hot_part out[HOT_FEATURES])
{
    const char *cut = strchr(at, '/');
    out[0] = rest_of(at);
    if (!cut) return 1;
    for (const char *slash = cut; features && slash; slash = strchr(slash + 1, '/')) {
        if (text_set_find(features, (struct text){at, (size_t)(slash - at)}) == SET_NONE) continue;
        cut = slash;
        break;
    }
    out[0].n = (size_t)(cut - at);
    out[1] = rest_of(cut + 1);
    return 2;
}

static const char cross_bias[] = "/layer0/b/"; /* every field of a cross block has one */

static bool is_cross(const char *name, const struct text_set *features)
{
    char key[HOT_NAME];
    if (hot_part_is(component(name), "cross")) return true;
    snprintf(key, sizeof key, "%.*s%s", (int)hot_unit(name), name, cross_bias);
    return features && text_set_find(features, raw_text_of(key)) != SET_NONE;
}

size_t hot_features(const char *name, const struct text_set *features, struct hot_part out[HOT_FEATURES])
{
    struct hot_part unit = component(name + hot_member(name).n);
    if (is_of_feature(unit)) {
        const char *at = unit.at + unit.n + 1;
        out[0] = hot_part_is(unit, "vector") ? rest_of(at) : attended(at);
        return 1;
    }
    const char *at = hot_part_is(unit, "table") ? NULL : feature_text(unit.at);
    if (!at || !*at) return 0;
    if (at[-2] == 'w' && is_cross(unit.at, features)) return split_pair(at, features, out);
    out[0] = rest_of(at);
    return 1;
}

bool hot_is_bias(const char *name)
{
    size_t n = strlen(name);
    return n > 2 && !strcmp(name + n - 2, "/b") && !feature_text(name + hot_member(name).n);
}

bool hot_part_is(struct hot_part p, const char *text)
{
    return strlen(text) == p.n && !strncmp(p.at, text, p.n);
}

size_t hot_task_of(const struct settings *s, const char *name)
{
    struct hot_part p = hot_task(name);
    for (size_t k = 0; p.n && k < s->n_tasks; k++)
        if (hot_part_is(p, s->tasks[k].name)) return k;
    return SIZE_MAX;
}

size_t hot_unit(const char *name)
{
    const char *layer = strstr(name, "/layer");
    return layer ? (size_t)(layer - name) : strlen(name);
}

/* ---- patterns ---- */

static bool glob(const char *pattern, const char *text, size_t n)
{
    char part[HOT_NAME];
    if (n >= sizeof part) return false;
    memcpy(part, text, n);
    part[n] = '\0';
    return fnmatch(pattern, part, FNM_NOESCAPE) == 0;
}

bool hot_fits(const char *pattern, const char *name, const struct settings *s,
              const struct text_set *features)
{
    if (!strncmp(pattern, "task/", 5)) {
        struct hot_part p = hot_task(name);
        return hot_task_of(s, name) != SIZE_MAX && glob(pattern + 5, p.at, p.n);
    }
    if (!strncmp(pattern, "feature/", 8)) {
        struct hot_part p[HOT_FEATURES];
        for (size_t i = hot_features(name, features, p); i-- > 0;)
            if (glob(pattern + 8, p[i].at, p[i].n)) return true;
        return false;
    }
    if (shared_table(name)) {
        char shared[HOT_NAME];
        snprintf(shared, sizeof shared, "%s%s", table_prefix, shared_table(name));
        if (glob(pattern, shared, strlen(shared))) return true;
    }
    name = seen_by(pattern, name);
    for (const char *end = name; *end;) {
        end += strcspn(end, "/");
        if (glob(pattern, name, (size_t)(end - name))) return true;
        if (*end) end++;
    }
    return false;
}

/* ---- renaming ---- */

/* What a side of a rename names: all of a task, all of a feature, or a beginning. */
static struct hot_part named_part(const char *side, const char *name, const struct text_set *features)
{
    const struct hot_part none = {name, 0};
    if (!strncmp(side, "task/", 5)) {
        struct hot_part p = hot_task(name);
        return hot_part_is(p, side + 5) ? p : none;
    }
    if (!strncmp(side, "feature/", 8)) {
        struct hot_part p[HOT_FEATURES];
        for (size_t i = hot_features(name, features, p); i-- > 0;)
            if (hot_part_is(p[i], side + 8)) return p[i];
        return none;
    }
    name = seen_by(side, name);
    size_t n = strlen(side);
    bool begins = !strncmp(name, side, n) && (!name[n] || name[n] == '/');
    return (struct hot_part){name, begins ? n : 0};
}

bool hot_concerns(const char *side, const char *name, const struct text_set *features)
{
    return named_part(side, name, features).n > 0;
}

static const char *value_of(const char *old)
{
    if (!strncmp(old, "task/", 5)) return old + 5;
    return !strncmp(old, "feature/", 8) ? old + 8 : old;
}

static const char *replace(struct arena *a, const char *name, struct hot_part p,
                           const char *with)
{
    return arena_printf(a, "%.*s%s%s", (int)(p.at - name), name, with, p.at + p.n);
}

/* The pair whose key is this part of a name, as KIND/PART, or SIZE_MAX. */
static size_t pair_of(const struct pairs_cfg *renames, const char *kind, struct hot_part p)
{
    size_t n = strlen(kind);
    for (size_t i = 0; p.n && i < renames->n; i++)
        if (!strncmp(renames->key[i], kind, n) && hot_part_is(p, renames->key[i] + n)) return i;
    return SIZE_MAX;
}

/* Its task and its features by their old names, all looked up as the name stands, so that
 * names may change places. From the end: parts before stay where they are. */
static const char *rename_parts(struct arena *a, const struct pairs_cfg *renames,
                                const char *name, const struct text_set *features, size_t *by)
{
    struct hot_part p[1 + HOT_FEATURES];
    const char *out = name;
    size_t n = 1 + hot_features(name, features, p + 1);
    p[0] = hot_task(name);
    size_t table = shared_table(name) ? pair_of(renames, table_prefix, rest_of(shared_table(name))) : SIZE_MAX;
    if (table != SIZE_MAX && !strncmp(renames->value[table], table_prefix, strlen(table_prefix))) {
        *by = table;
        out = replace(a, name, rest_of(shared_table(name)), renames->value[table] + strlen(table_prefix));
    }
    for (size_t i = n; i-- > 0 && out;) {
        size_t pair = pair_of(renames, i ? "feature/" : "task/", p[i]);
        if (pair == SIZE_MAX) continue;
        *by = pair;
        out = replace(a, out, (struct hot_part){out + (p[i].at - name), p[i].n},
                      value_of(renames->value[pair]));
    }
    return out;
}

/* A task's and a feature's rename may both change one name; a beginning stands alone. */
const char *hot_renamed(struct arena *a, const struct pairs_cfg *renames, const char *name,
                        const struct text_set *features, size_t *by, size_t *by2)
{
    const char *whole = NULL, *parts;
    size_t whole_by = SIZE_MAX;
    *by = *by2 = SIZE_MAX;
    if (!(parts = rename_parts(a, renames, name, features, by))) return NULL;
    for (size_t i = 0; i < renames->n; i++) {
        const char *new = renames->key[i], *with = renames->value[i];
        if (value_of(new) != new || !named_part(new, name, features).n) continue;
        struct hot_part part = named_part(new, name, features);
        const char *result = replace(a, names_member(with) ? part.at : name, part, value_of(with));
        if (!result) return NULL;
        if (!whole) {
            whole = result;
            whole_by = i;
        } else if (strcmp(whole, result) != 0) {
            *by2 = i;
        }
    }
    if (!whole) return parts;
    if (parts != name && strcmp(parts, whole) != 0) *by2 = *by;
    *by = whole_by;
    return whole;
}

enum status hot_no_memory(struct planning *pl)
{
    return mem_error(pl->err, "plan of the hot start", 0);
}

const char *hot_text(struct planning *pl, const char *format, ...)
{
    char text[2 * HOT_NAME];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    const char *kept = arena_strdup(pl->p->arena, text);
    return kept ? kept : "";
}

const char *hot_old_name(struct planning *pl, const char *name)
{
    size_t by, by2;
    const char *old = hot_renamed(pl->p->arena, &pl->h->rename, name, pl->now.features, &by, &by2);
    return old ? old : "";
}

/* ---- finding names ---- */

bool hot_add_prefixes(struct text_set *prefixes, const char *name)
{
    for (const char *at = name; (at = strchr(at, '/'));)
        if (text_set_add(prefixes, (struct text){name, (size_t)(++at - name)}) == SET_NONE) return false;
    return true;
}

enum status hot_side_index(struct planning *pl, struct hot_side *side)
{
    TRY(name_index_add_all(&side->index, side->names, side->n, pl->err));
    for (size_t i = side->n_tables; i < side->n; i++) {
        const char *name = side->names[i];
        if (!hot_add_prefixes(&side->prefixes, name)) return hot_no_memory(pl);
        const char *field = strstr(name, cross_bias);
        if (!field || field + strlen(cross_bias) != feature_text(name)) continue;
        field += strlen(cross_bias);
        if (text_set_add(side->features, raw_text_of(field)) == SET_NONE ||
            text_set_add(side->features, (struct text){name, (size_t)(field - name)}) == SET_NONE)
            return hot_no_memory(pl);
    }
    return ST_OK;
}

void hot_side_close(struct hot_side *side)
{
    name_index_close(&side->index);
    text_set_close(&side->prefixes);
    hot_graph_close(&side->graph);
    name_index_close(&side->by_task);
}

size_t hot_side_find(const struct hot_side *side, const char *name)
{
    return name_index_find(&side->index, name);
}

bool hot_fits_counter(const char *pattern, const struct counter_cfg *counter)
{
    static const char prefix[] = "counter/";
    return !counter_is_untimed(counter) && !strncmp(pattern, prefix, strlen(prefix)) &&
           !fnmatch(pattern + strlen(prefix), counter->name, FNM_NOESCAPE);
}
