/* A `version` record has the members version, step, withheld (names of tasks) and, if a pass
 * led to it, pass. */
#include "worker/follow/versions.h"

#include <string.h>

static bool has_name(const json_t *names, const char *name)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *text = json_string_value(json_array_get(names, i));
        if (text && !strcmp(text, name)) return true;
    }
    return false;
}

static enum status publish_record(struct follow_run *f, const json_t *record,
                                  struct error *err)
{
    const struct settings *s = f->settings;
    const struct data_cfg *side_tables;
    TRY(carry_side_tables(f->stage->carried.carry, &side_tables, err));
    bool *withheld = mem_zeroed(s->n_tasks, sizeof *withheld);
    if (!withheld) return mem_error(err, "tasks to publish", s->n_tasks);
    for (size_t k = 0; k < s->n_tasks; k++)
        withheld[k] = has_name(json_object_get(record, "withheld"), s->tasks[k].name);
    const struct publish_request request = {.session = f->spec->session,
                                            .client = f->spec->client,
                                            .version = journal_number(record, "version"),
                                            .step = f->run.state.step,
                                            .withheld = withheld,
                                            .side_tables = side_tables};
    enum status st = publisher_publish(f->spec->publisher, &request, err);
    mem_free(withheld);
    return st;
}

/* pass 0: none. */
static enum status publish_new(struct follow_run *f, uint64_t pass,
                               const struct version_offer *offer, struct error *err)
{
    uint64_t version = publisher_next_version(f->spec->publisher);
    uint64_t recorded = journal_number(journal_last(f->journal, "version"), "version");
    if (version <= recorded) version = recorded + 1;
    json_t *names = json_array();
    bool complete = true;
    for (size_t k = 0; offer->withheld && k < f->settings->n_tasks; k++)
        if (offer->withheld[k])
            complete &=
                !json_array_append_new(names, json_string(f->settings->tasks[k].name));
    if (json_array_size(names) == f->settings->n_tasks) {
        json_decref(names);
        return ST_OK;
    }
    json_t *record = json_pack("{s:I, s:I, s:I, s:o}", "pass", (json_int_t)pass,
                               "version", (json_int_t)version, "step",
                               (json_int_t)f->run.state.step, "withheld", names);
    enum status st = journal_add(f->journal, "version", complete ? record : NULL, err);
    if (st == ST_OK) st = publish_record(f, record, err);
    json_decref(record);
    return st;
}

static bool is_of_this_step(const struct follow_run *f, const json_t *record)
{
    return record && journal_number(record, "step") == f->run.state.step;
}

enum status versions_after_pass(struct follow_run *f, const struct follow_pass *p,
                                const struct version_offer *offer, struct error *err)
{
    if (!f->spec->publisher) return ST_OK;
    f->last_trained = p->number;
    if (!p->replayed) return offer->fit ? publish_new(f, p->number, offer, err) : ST_OK;
    /* A rollback changes the steps of the passes after it, and voids their versions. */
    const json_t *record = json_object_get(p->notes, "version");
    return is_of_this_step(f, record) ? publish_record(f, record, err) : ST_OK;
}

enum status versions_caught_up(struct follow_run *f, const struct version_offer *offer,
                               struct error *err)
{
    if (!f->spec->publisher) return ST_OK;
    const json_t *last = journal_last(f->journal, "version");
    bool undone = last && journal_number(last, "n") < f->stage->at.rollback;
    if (!undone && is_of_this_step(f, last)) return publish_record(f, last, err);
    /* Even an unfit model must replace a version that has learnt from dropped passes. */
    uint64_t n = journal_number(last, "n");
    bool tainted =
        undone && history_undoes(&f->stage->history, (struct journal_position){n, n});
    if (tainted || (offer->fit && (undone || f->run.state.step)))
        return publish_new(f, f->last_trained, offer, err);
    return ST_OK;
}
