#include "cli/job/edited_inputs.h"

#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/os/launcher.h"
#include "common/config/print/flat.h"
#include "data/feature/column_sources.h"
#include "data/feature/schema_compare.h"
#include "data/feature/schema_index.h"
#include "data/prepared/fit/trained_model.h"
#include "data/raw/raw.h"

enum { MOST_SHOWN = 3, MAX_KEY = 128 };

struct comparison {
    const struct data_cfg *then, *now;
    struct flat old_lines, new_lines;
    struct column_sources read; /* the columns that the model's scores depend on */
    bool may_read_any_join;
    struct buffer shown;
    size_t n_edits;
    struct arena arena; /* owns old_lines and new_lines */
};

/* ---- what the model reads ---- */

static enum status add_counted_columns(struct column_sources *read, const struct counter_cfg *c, struct error *err)
{
    const struct text_cfg texts[] = {c->time, c->where, c->sum, c->mean, c->value, c->once_per};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) TRY(column_sources_add_text(read, &texts[i], err));
    return column_sources_add_group(read, c, err);
}

static enum status find_read_columns(struct column_sources *read, struct error *err)
{
    const struct schema *s = read->schema;
    for (size_t f = 0; f < s->n_features; f++) TRY(column_sources_add_feature(read, f, err));
    TRY(column_sources_add_scores(read, err));
    for (size_t i = 0; i < read->n; i++) {
        const struct counter_cfg *c = counter_named(&s->settings->data, read->names[i]);
        if (c) TRY(add_counted_columns(read, c, err));
    }
    return ST_OK;
}

/* Whether the model may depend on columns that `read` does not list. A bundle records only the columns that its
 * features read directly. If one of those is a counter or is joined from a side table, it depends on further
 * columns, such as a join key, which may come from any side table. */
static bool has_unrecorded_columns(const struct column_sources *read)
{
    const struct schema *s = read->schema;
    for (size_t i = 0; i < read->n; i++)
        if (counter_named(&s->settings->data, read->names[i]) ||
            name_index_find(&s->plan->index->known, read->names[i]) == SIZE_MAX)
            return true;
    return false;
}

static bool reads_join(const struct column_sources *read, size_t join)
{
    for (size_t i = 0; i < read->n; i++)
        if (column_owner(read->schema, read->names[i]) == (int)join) return true;
    return false;
}

static bool reads_items(const struct column_sources *read, const struct items_cfg *items)
{
    for (size_t i = 0; i < items->in.n; i++)
        if (column_sources_have(read, items->in.key[i])) return true;
    return items->given && column_sources_have(read, items->name);
}

/* ---- comparing keys ---- */

/* Whether a setting of a side table says only where its rows come from and how they are laid out. */
static bool describes_files(const struct flat_line *line)
{
    static const char *const keys[] = {"files",      "command",         "format",   "columns", "header",
                                       "delimiter",  "skip_lines",      "encoding", "quotes",  "backslash",
                                       "short_rows", "skip_empty_rows", "timeout"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (!strcmp(line->option->key, keys[i])) return true;
    return false;
}

static const char *value_of(const struct flat *f, const char *key)
{
    for (size_t i = 0; i < f->n; i++)
        if (!strcmp(f->lines[i].key, key)) return f->lines[i].value;
    return NULL;
}

/* Whether the setting has this value. Spaces are ignored in expressions, but count in a text such as `split`. */
static bool has_value(const struct flat_line *line, const char *value)
{
    const struct option *o = line->option;
    if (o->type == OPTION_TEXT || !strcmp(o->key, "of")) return schema_same_expression(line->value, value);
    return !strcmp(line->value, value);
}

/* Notes the first setting at or below a key that differs between the trained and the present configuration. The key
 * has a path in each, since a list entry such as a counter may have moved to another index. `counter` is the name of
 * the counter that the key belongs to, or NULL. */
static void compare_key(struct comparison *c, const char *old_path, const char *new_path, const char *counter)
{
    const size_t n = strlen(old_path);
    for (size_t i = 0; i < c->old_lines.n; i++) {
        const struct flat_line *old = &c->old_lines.lines[i];
        char key[MAX_KEY];
        if (strncmp(old->key, old_path, n) != 0) continue;
        if ((old->key[n] && old->key[n] != '.') || describes_files(old)) continue;
        snprintf(key, sizeof key, "%s%s", new_path, old->key + n);
        const char *value = value_of(&c->new_lines, key);
        if (!value || has_value(old, value)) continue;
        if (c->n_edits++ >= MOST_SHOWN) return;
        buffer_printf(&c->shown, "%s%s", c->shown.n ? ", " : "", key);
        if (counter) buffer_printf(&c->shown, " of the counter %.80s", counter);
        buffer_printf(&c->shown, " from '%.80s' to '%.80s'", old->value, value);
        return;
    }
}

static void compare_entry(struct comparison *c, const char *list, size_t then, size_t now, const char *counter)
{
    char old_path[MAX_KEY], new_path[MAX_KEY];
    snprintf(old_path, sizeof old_path, "%s.%zu", list, then);
    snprintf(new_path, sizeof new_path, "%s.%zu", list, now);
    compare_key(c, old_path, new_path, counter);
}

/* Compares the trained and the present settings of the counters that the model reads. A removed counter is no
 * difference: its column must then come from the data files, which are taken to hold the same values. */
static void compare_counters(struct comparison *c)
{
    for (size_t i = 0; i < c->then->n_counters; i++) {
        const char *name = c->then->counters[i].name;
        const struct counter_cfg *now = counter_named(c->now, name);
        if (now && column_sources_have(&c->read, name))
            compare_entry(c, "data.counters", i, (size_t)(now - c->now->counters), name);
    }
}

static bool have_same_file_name(const struct source_cfg *a, const struct source_cfg *b)
{
    if (!a->files.n || !b->files.n) return false;
    const char *x = strrchr(a->files.v[0], '/'), *y = strrchr(b->files.v[0], '/');
    return !strcmp(x ? x + 1 : a->files.v[0], y ? y + 1 : b->files.v[0]);
}

/* Returns the index of the present side table that is most like the trained model's side table `trained`, or
 * SIZE_MAX if none is alike. Side tables have no names, so it goes by the file, then by the key, and then by the
 * position. */
static size_t find_join(const struct comparison *c, size_t trained)
{
    const struct join_cfg *then = &c->then->joins[trained];
    size_t best = SIZE_MAX;
    int best_likeness = 0;
    for (size_t j = 0; j < c->now->n_joins; j++) {
        const struct join_cfg *now = &c->now->joins[j];
        const int likeness = 4 * have_same_file_name(&then->source, &now->source) +
                             2 * !strcmp(then->key.text, now->key.text) +
                             (j == trained && c->now->n_joins == c->then->n_joins);
        if (likeness <= best_likeness) continue;
        best = j;
        best_likeness = likeness;
    }
    return best;
}

/* Compares the trained and the present settings of the side tables that the model reads. A table that is computed
 * from lists (the setting `items`) is skipped, since lists_attach() warns of its changes. */
static void compare_joins(struct comparison *c)
{
    bool reads_time = false;
    for (size_t j = 0; j < c->then->n_joins; j++) {
        if (!c->may_read_any_join && !reads_join(&c->read, j)) continue;
        const size_t now = find_join(c, j);
        if (now == SIZE_MAX || c->now->joins[now].source.items.given) continue;
        compare_entry(c, "data.joins", j, now, NULL);
        reads_time |= c->then->joins[j].as_of.text || c->then->joins[j].events.given;
    }
    if (reads_time) compare_key(c, "data.time", "data.time", NULL);
}

static void compare_log(struct comparison *c)
{
    compare_key(c, "data.train.missing", "data.train.missing", NULL);
    compare_key(c, "data.train.trim", "data.train.trim", NULL);
    if (c->now->train.items.given && reads_items(&c->read, &c->then->train.items))
        compare_key(c, "data.train.items", "data.train.items", NULL);
}

/* ---- the warning ---- */

static bool begins_with(const char *text, const char *start)
{
    return !strncmp(text, start, strlen(start));
}

/* Whether a key, or an assignment to it, may change the model's inputs. The keys of the test rows and the cache do
 * not. */
static bool may_be_input(const char *key)
{
    return begins_with(key, "data") && !begins_with(key, "data.eval") && !begins_with(key, "data.cache");
}

/* Whether the command's options may change the model's inputs: it has -c, or a --set under `data`. Otherwise it uses
 * the stored configuration, which has no environment variables and so cannot have changed. */
static bool may_edit_data(const struct common_args *args)
{
    for (size_t i = 0; i < args->n_sets; i++)
        if (may_be_input(args->sets[i])) return true;
    return args->config != NULL;
}

/* Begins a comparison by flattening the trained and the present configuration into lists of keys and values. Returns
 * false if no comparison is needed on this rank, or if that fails. */
static bool begin(struct comparison *c, const struct common_args *args, const struct settings *then,
                  const struct settings *now)
{
    struct error ignored;
    *c = (struct comparison){.then = &then->data, .now = &now->data};
    if (!may_edit_data(args) || launcher_rank() != 0) return false;
    return flat_make(&c->arena, then, &c->old_lines, &ignored) == ST_OK &&
           flat_make(&c->arena, now, &c->new_lines, &ignored) == ST_OK;
}

/* Whether a data setting differs between the model's training and this command, apart from the settings that name or
 * describe files. Usually none does, which saves reading the list of columns from the checkpoint. */
static bool has_other_data(const struct comparison *c)
{
    for (size_t i = 0; i < c->old_lines.n; i++) {
        const struct flat_line *old = &c->old_lines.lines[i];
        if (!may_be_input(old->key) || describes_files(old)) continue;
        const char *value = value_of(&c->new_lines, old->key);
        if (!value || strcmp(value, old->value) != 0) return true;
    }
    return false;
}

static void warn(struct comparison *c, const struct schema *trained, bool is_bundle)
{
    struct error ignored;
    c->read.schema = trained;
    if (find_read_columns(&c->read, &ignored) != ST_OK) return;
    c->may_read_any_join = is_bundle && has_unrecorded_columns(&c->read);
    compare_log(c);
    compare_counters(c);
    compare_joins(c);
    if (c->n_edits > MOST_SHOWN) buffer_printf(&c->shown, ", and %zu more", c->n_edits - MOST_SHOWN);
    if (c->n_edits && !c->shown.failed)
        log_line(LOG_WARN, "data",
                 "-c or --set changes inputs that the model was trained with, "
                 "so its scores may be wrong: %s; undo the change, or train again",
                 c->shown.text);
}

static void end(struct comparison *c)
{
    buffer_close(&c->shown);
    column_sources_close(&c->read);
    arena_close(&c->arena);
}

void edited_inputs_warn_of_bundle(const struct common_args *args, const struct schema *bundle,
                                  const struct settings *now)
{
    struct comparison c;
    if (begin(&c, args, bundle->settings, now)) warn(&c, bundle, true);
    end(&c);
}

/* The columns that the model depends on are taken from a schema built for evaluation. A schema built for scoring
 * would lack the columns of event logs, which counters may read. */
void edited_inputs_warn_of_ckpt(const struct common_args *args, struct ckpt *ckpt, const struct settings *then,
                                const struct settings *now)
{
    struct comparison c;
    struct schema *trained = NULL;
    struct raw_columns columns = {0};
    struct error ignored;
    if (begin(&c, args, then, now) && has_other_data(&c) && trained_model_columns(ckpt, &columns, &ignored) == ST_OK &&
        columns.n && schema_build_evaluation(then, &columns, &trained, &ignored) == ST_OK)
        warn(&c, trained, false);
    end(&c);
    raw_columns_close(&columns);
    schema_destroy(trained);
}

/* Whether the command names other files for a side table than the trained ones. Any --set of the files counts, even
 * with the same names, since a file may have new rows under its old name. */
static bool names_other_files(const struct list_cfg *then, const struct list_cfg *now)
{
    bool differs = then->n != now->n || (now->at.file && !strcmp(now->at.file, "--set"));
    for (size_t i = 0; !differs && i < now->n; i++) differs = strcmp(then->v[i], now->v[i]) != 0;
    return differs;
}

void edited_inputs_warn_of_own_table(const struct settings *then, size_t join, const struct settings *now)
{
    const struct comparison c = {.then = &then->data, .now = &now->data};
    const size_t j = find_join(&c, join);
    if (j == SIZE_MAX || !names_other_files(&c.then->joins[join].source.files, &c.now->joins[j].source.files)) return;
    log_line(
        LOG_WARN, "data",
        "-c or --set gives data.joins.%zu.files, but the bundle's features read its own copy of that side table%s; "
        "to use the given rows, score with the run, or export it without --with-joins",
        j, c.now->n_counters ? ", and only counters may read the files" : "");
}
