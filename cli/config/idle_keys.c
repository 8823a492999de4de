#include "cli/config/idle_keys.h"

#include <string.h>

#include "cli/config/model_views.h"
#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "common/base/os/launcher.h"
#include "common/config/needs/unmet.h"
#include "common/config/rules/rules.h"

static enum status find(struct arena *a, const struct settings *s, struct need_command command, struct unmet_keys *out,
                        struct error *err)
{
    struct option_group kinds;
    *out = (struct unmet_keys){0};
    TRY(model_view_kinds(a, &kinds, err));
    return unmet_find(a, s, &command, &kinds, out, err);
}

/* ---- keys that a rule skips ---- */

struct warning {
    struct settings *s;
    struct error *err;
};

static enum status warn_if_typed(void *arg, const struct skipped_key *key)
{
    const struct warning *w = arg;
    if (!value_is_typed(key->value)) return ST_OK;
    return config_warn(w->s, w->err, (struct origin){.file = "--set"}, "%s; %s", key->text, key->hint);
}

static enum status log_unless_typed(UNUSED void *arg, const struct skipped_key *key)
{
    if (!value_is_typed(key->value)) log_line(LOG_INFO, "config", "%s", key->text);
    return ST_OK;
}

enum status idle_keys_log_skipped(const struct settings *s, struct error *err)
{
    return rules_find_skipped(s, log_unless_typed, NULL, err);
}

/* ---- keys that lack a need ---- */

/* Gives the Python package a machine-readable reason why the key has no effect. The warning itself is logged later. */
static void announce(const struct unmet_key *key)
{
    if (launcher_rank() == 0) log_cause(key->need ? need_words[key->need].name : "MODEL_TYPE", key->path, key->text);
}

enum status idle_keys_warn(struct settings *s, bool retrains, struct error *err)
{
    struct arena a = {0};
    struct unmet_keys keys;
    enum status st = find(&a, s, (struct need_command){.retrains = retrains}, &keys, err);
    for (size_t i = 0; st == ST_OK && i < keys.n; i++) {
        if (!keys.v[i].deserves_warning) continue;
        announce(&keys.v[i]);
        st = config_warn(s, err, keys.v[i].at, "%s", keys.v[i].text);
    }
    arena_close(&a);
    TRY(st);
    return rules_find_skipped(s, warn_if_typed, &(struct warning){s, err}, err);
}

/* Keys that only `mtps retrain` reads are not logged as ineffective, because that command may be running this
 * training. */
enum status idle_keys_log(const struct settings *s, struct error *err)
{
    struct arena a = {0};
    struct unmet_keys keys;
    enum status st = find(&a, s, (struct need_command){.retrains = true}, &keys, err);
    for (size_t i = 0; st == ST_OK && i < keys.n; i++)
        if (!keys.v[i].deserves_warning) log_line(LOG_DETAIL, "config", "%s", keys.v[i].text);
    arena_close(&a);
    return st;
}

enum status idle_keys_warn_in_scoring(const struct settings *s, const struct common_args *args, const char *source,
                                      const char **files, size_t n_files, struct error *err)
{
    if (launcher_rank() != 0) return ST_OK;
    const struct need_command command = {
        .scored = source, .files = {.v = files, .n = n_files}, .has_config = args->config};
    struct arena a = {0};
    struct unmet_keys keys;
    enum status st = find(&a, s, command, &keys, err);
    for (size_t i = 0; st == ST_OK && i < keys.n; i++) {
        if (!keys.v[i].deserves_warning) continue;
        announce(&keys.v[i]);
        log_line(LOG_WARN, "config", "%s: %s", keys.v[i].at.file, keys.v[i].text);
    }
    arena_close(&a);
    return st;
}

static bool is_within(const char *key, const char *section)
{
    const size_t n = strlen(section);
    return !strncmp(key, section, n) && (!key[n] || key[n] == '.');
}

static void warn_if_replaced(struct arena *a, const char *key, const struct node *value)
{
    if (!key || node_is_null(value)) return;
    const bool is_test = is_within(key, "data.eval") || is_within(key, "data.holdout");
    if (is_test || is_within(key, "follow.publish"))
        log_line(LOG_WARN, "config", "--set: %s has no effect with mtps retrain, because %s", key,
                 is_test ? "--test takes its place, and all its rows are used; give --test "
                           "files that have only the test rows"
                         : "--publish takes its place; remove it");
    else
        for (size_t i = 0; value->kind == NODE_MAP && i < value->n; i++)
            warn_if_replaced(a, arena_printf(a, "%s.%s", key, value->keys[i]->text), value->items[i]);
}

void idle_keys_warn_in_retraining(const struct common_args *args)
{
    struct arena a = {0};
    struct assignment set;
    struct error ignored; /* loading the configuration has reported any error */
    for (size_t i = 0; i < args->n_sets && launcher_rank() == 0; i++)
        if (set_parse(&a, args->sets[i], &set, &ignored) == ST_OK) warn_if_replaced(&a, set.key, set.value);
    arena_close(&a);
}
