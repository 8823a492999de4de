/* The main steps of `mtps init --from-feed`: it reads a feed's configuration and the log of the lists that the feed
 * has recommended, drafts a configuration that trains on that log, and checks the draft. */
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/lists/step_plan.h"
#include "cli/init/write/guess_text.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/config/load/unsaved.h"
#include "common/config/seen.h"
#include "data/raw/schema_check.h"

/* ---- the feed and its lists ---- */

static bool are_lists(const char *const *columns, size_t n)
{
    static const char *const own[] = {"request_id", "served_at", "endpoint", "probability"};
    for (size_t i = 0; i < sizeof own / sizeof *own; i++)
        if (!guess_contains(columns, n, own[i])) return false;
    return true;
}

enum status step_refuse_bare_lists(const struct guess *g, const struct guess_request *q, struct error *err)
{
    if (!q->may_retrieve || q->labels.n || q->user || q->item || !are_lists(g->names, g->n_columns)) return ST_OK;
    for (size_t i = 0; i < g->n_columns; i++) {
        const bool is_score = !strncmp(g->names[i], "score_", strlen("score_"));
        if (!is_score && guess_hints(g->names[i]) & HINT_OUTCOME) return ST_OK; /* the user added a label to learn */
    }
    error_set(err, ST_USAGE, "%s: this is a server's log of lists, which does not say what users chose", q->files.v[0]);
    return error_hint(err, ST_USAGE,
                      "add --from-feed with the feed's configuration, "
                      "and --actions with the users' events (docs/serve/impressions.md)");
}

static enum status read_feed(struct step *s, struct error *err)
{
    const char *file = s->q->feed, *fault = NULL;
    TRY(settings_load(file, NULL, 0, &s->feed, err));
    for (size_t j = 0; j < s->feed->data.n_joins; j++)
        if (s->feed->data.joins[j].events.given) fault = "already joins an event log";
    if (s->feed->n_ranking_tasks) fault = "already has ranking tasks";
    if (!s->feed->retrieve) fault = "has no retrieval task";
    if (!fault) return ST_OK;
    return error_set(err, ST_USAGE, "%s: this configuration %s; --from-feed needs a feed that learns from events alone",
                     file, fault);
}

/* Returns the name of a column that `mtps serve` logs. It has the prefix mtps_ if the model already uses the plain
 * name. */
static const char *server_column(struct step *s, const char *name)
{
    const char *prefixed = guess_print(s->g, "mtps_%s", name);
    return guess_contains(s->lists.names, s->lists.n, prefixed) ? prefixed : name;
}

static enum status read_lists(struct step *s, struct error *err)
{
    struct data_cfg data = s->feed->data;
    data.train = s->g->data.train;
    data.train.files = s->q->lists;
    data.train.format = SOURCE_JSONL;
    enum status st = raw_columns_read(&data, &data.train, &s->lists, err);
    if (st == ST_OK && !are_lists(s->lists.names, s->lists.n))
        st = error_set(err, ST_USAGE, "%s: this is not a server's log of lists", s->q->lists.v[0]);
    if (st != ST_OK)
        return error_hint(err, st,
                          "--data takes the folder PLACE/MODEL, "
                          "once mtps serve --log-lists PLACE has written some lists");
    s->request = server_column(s, "request_id");
    s->position = server_column(s, "position");
    s->served_at = server_column(s, "served_at");
    return ST_OK;
}

/* ---- the text ---- */

/* Gives the feed's path for `include`, which is relative to the draft's folder. */
static enum status find_include(struct step *s, const char **out, struct error *err)
{
    char feed[PATH_MAX], folder[PATH_MAX];
    char *output = arena_strdup(s->g->arena, s->q->output ? s->q->output : ".");
    if (!output) return guess_no_memory(err);
    const char *parent = dirname(output);
    *out = s->q->feed;
    if (**out == '/' || !strcmp(parent, ".")) return ST_OK;
    if (!realpath(s->q->feed, feed)) return file_error(ST_NOINPUT, err, "open", s->q->feed);
    if (!realpath(parent, folder)) return file_error(ST_CANTCREATE, err, "open", parent);
    const char *from = guess_print(s->g, "%s/", folder[1] ? folder : "");
    size_t shared = 0;
    for (size_t i = 0; from[i] && from[i] == feed[i]; i++)
        if (from[i] == '/') shared = i + 1;
    *out = guess_copy(s->g, feed + shared);
    for (const char *c = from + shared; *c; c++)
        if (*c == '/') *out = guess_print(s->g, "../%s", *out);
    return ST_OK;
}

static enum status write_draft(struct step *s, struct buffer *b, struct error *err)
{
    const char *include = NULL;
    TRY(find_include(s, &include, err));
    text_comment(b, 0,
                 "Drafted by mtps init: the feed of %s learns from the lists that it has shown "
                 "(docs/serve/impressions.md). Review it. Then stop the feed's job, and start it again with this file.",
                 s->q->feed);
    if (s->feed->version == 1) buffer_puts(b, "version: 1\n"); /* repeated, since `include` does not pass it on */
    text_entry(b, "include: ", include, "\n");
    step_write_body(s, b);
    return b->failed ? guess_no_memory(err) : guess_status(s->g, ST_OK, err);
}

static enum status check_draft(const struct step *s, const char *text, struct error *err)
{
    struct settings *draft = NULL;
    char *unread = NULL;
    enum status st = settings_load_unsaved(text, s->q->output ? s->q->output : "draft", &draft, err);
    if (st == ST_OK) st = schema_check(draft, &unread, err);
    mem_free(unread);
    settings_destroy(draft);
    return st == ST_OK ? st : error_wrap(err, st, "the feed cannot learn from these lists and events");
}

static enum status tell(struct step *s, struct error *err)
{
    for (const struct step_join *j = s->joins; j < s->joins + s->n_joins; j++) {
        uint64_t n;
        const char *where = j->where ? j->where : "any event";
        TRY(step_count_events(s, j->where, &n, err));
        if (n)
            log_line(LOG_INFO, "init", "the flag %s stands for %s (%llu of the inspected events)", j->flag, where,
                     (unsigned long long)n);
        else
            log_line(LOG_WARN, "init",
                     "no inspected event has %s and a request's id; the job will wait for such events", where);
    }
    if (seen_items(&s->feed->data) && !s->feed->retrieve->keep_seen)
        log_line(LOG_INFO, "init",
                 "lists will leave out every item that the user was shown; "
                 "to offer skipped items again, see `seen` in docs/serve/retrieval.md");
    if (!s->displayed)
        log_line(LOG_INFO, "init",
                 "no kind of event is called display or impression, "
                 "so every listed item counts as shown");
    return ST_OK;
}

static enum status run_stages(struct step *s, struct buffer *b, struct error *err)
{
    TRY(read_feed(s, err));
    TRY(read_lists(s, err));
    TRY(step_read_actions(s, err));
    TRY(step_plan_joins(s, err));
    TRY(write_draft(s, b, err));
    TRY(check_draft(s, b->text, err));
    return tell(s, err);
}

enum status step_draft(const struct step_request *q, char **out, struct error *err)
{
    struct step s = {.q = q};
    struct buffer text = {0};
    TRY(guess_create(&s.g, err));
    enum status st = guess_status(s.g, run_stages(&s, &text, err), err);
    if (st == ST_OK) st = buffer_take(&text, out, err);
    buffer_close(&text);
    text_set_close(&s.names);
    raw_columns_close(&s.lists);
    settings_destroy(s.feed);
    guess_destroy(s.g);
    return st;
}
