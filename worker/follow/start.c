/* Decides what a followed job does next, by the rules of start.h. The job runs in stages, each with one
 * configuration and one number of lanes. A stage that hands over to another has always processed at least one
 * journal event, so the job cannot loop for ever. */
#include "worker/follow/start.h"

#include <assert.h>

/* Whether the journal still has its first records, which rotation deletes in time. Only then can a model be learnt
 * from scratch by repeating it. */
static bool has_beginning(const struct history *h)
{
    return h->n_events ? h->events[0].configures : h->first_record <= 1;
}

/* Whether the job cannot go on from the checkpoint, because the journal lacks some records that come after it, or
 * ends before it. Without a checkpoint, the journal must be complete from its start. */
static bool has_gap(const struct start_facts *f)
{
    const struct history *h = f->history;
    if (f->checkpoint == CHECKPOINT_NONE) return !has_beginning(h);
    uint64_t end = h->n_events ? h->events[h->n_events - 1].n : h->first_record;
    return h->first_record > f->position + 1 || f->position > end;
}

/* Whether the job may start with the user's configuration. A changed one needs hot_start. It also needs --follow,
 * since it takes effect only with the next new pass. If it differs only because a rollback has undone the change to
 * it, no hot_start is needed: the user is just repeating the last command. */
static bool is_config_allowed(const struct start_facts *f)
{
    if (f->config == CONFIG_SAME) return true;
    return f->follows && (f->hot_start || f->config == CONFIG_UNDONE);
}

/* Whether the job must keep its earlier configuration for now, although the user has changed it. A new configuration
 * gets its model only with the next new pass, which may be far off. So the change waits whenever a model is needed
 * at once: to answer a user's request, to publish after a rollback, or to learn files that lack the new columns. If
 * the new configuration has no hot_start, the change never takes effect. */
static bool must_postpone(const struct start_facts *f)
{
    if (f->config == CONFIG_SAME) return false;
    bool serves_request = f->has_request && f->checkpoint != CHECKPOINT_NONE;
    return serves_request || f->rolled_back || f->postponed || !f->hot_start;
}

/* Returns the number of lanes for new passes. A postponed change of configuration keeps the earlier number, since
 * the new one may not fit. If the user leaves the number open, it never shrinks, and grows only for more workers, so
 * that a lost host does not change the model. */
static size_t new_pass_lanes(const struct start_facts *f)
{
    const struct pass_event *v = f->history->events;
    if (!f->history->n_events) return f->lanes;
    size_t i = f->history->n_events - 1, last = v[i].lanes;
    if (must_postpone(f)) {
        while (i > 0 && v[i].dropped && !v[i].configures) i--;
        return v[i].lanes;
    }
    bool can_keep_last = f->lanes_auto && f->batch_size % last == 0;
    bool has_idle_workers = f->n_workers > last && f->lanes > last;
    return can_keep_last && !has_idle_workers ? last : f->lanes;
}

static bool is_after_erasure(const struct start_facts *f, size_t event)
{
    return f->erasure && f->history->events[event].n > f->erasure;
}

/* Plans the job's next stage (stage.h) to train again on the journal's passes, from the index `leading` on. A stage
 * has one configuration and one number of lanes, so it ends before a pass that changes either, and before an erasure
 * of ids. If it reaches the journal's end instead, it goes on to new files, provided that these need no other
 * configuration or lanes. */
static struct start repeat_recorded(const struct start_facts *f, struct start s, size_t leading)
{
    const struct pass_event *v = f->history->events;
    size_t n = f->history->n_events;
    assert(s.first <= leading && leading < n);
    s.lanes = v[leading].lanes;
    for (s.end = leading + 1; s.end < n; s.end++) {
        bool has_other_lanes = pass_event_trains(&v[s.end]) && v[s.end].lanes != s.lanes;
        if (v[s.end].configures || has_other_lanes || is_after_erasure(f, s.end)) break;
    }
    bool is_last = s.end == n;
    if (v[leading].configures) {
        s.state = START_REBUILD;
        s.builds_model = true;
        s.config = USE_RECORDED_CONFIG;
        s.first = leading;
    } else {
        assert(f->checkpoint != CHECKPOINT_NONE);
        s.state = START_REPEAT;
        s.config = is_last && f->config == CONFIG_SAME ? USE_USER_CONFIG : USE_CHECKPOINT_CONFIG;
    }
    bool is_wanted = s.config == USE_USER_CONFIG && s.lanes == new_pass_lanes(f);
    bool suits_new_files = s.state == START_REPEAT && (is_wanted || s.postpones);
    if (!is_last || (f->follows && !suits_new_files)) s.then = THEN_NEXT_STAGE;
    s.precedes_erasure = f->erasure != 0;
    if (s.precedes_erasure) s.then = THEN_NEXT_STAGE;
    return s;
}

/* Plans a stage that learns new files. It is called when no pass of the journal remains to be learnt, or when the
 * model is built anew and so skips the remaining ones. */
static struct start go_on_to_new_files(const struct start_facts *f, struct start s)
{
    const struct history *h = f->history;
    s.lanes = new_pass_lanes(f);
    s.end = h->n_events;
    if (f->checkpoint == CHECKPOINT_NONE) {
        s.state = f->follows ? START_NEW_RUN : START_REFUSE_IDLE;
    } else if (s.postpones) {
        assert(f->config != CONFIG_SAME);
        s.state = START_POSTPONE;
        s.config = USE_CHECKPOINT_CONFIG;
    } else if (f->config != CONFIG_SAME) {
        s.state = START_RECONFIGURE;
    } else if (h->n_events && s.lanes != h->events[h->n_events - 1].lanes) {
        s.state = START_NEW_LANES;
    } else {
        s.state = START_RESUME;
    }
    s.builds_model = s.state == START_NEW_RUN || s.state == START_RECONFIGURE;
    if (s.builds_model) s.first = s.end;
    return s;
}

/* Plans the stage that must come before `next`, if that builds a model and so skips set-aside passes from the index
 * `first` on. Otherwise it returns `next`. */
static struct start update_guard_before(const struct start_facts *f, struct start next, size_t first)
{
    if (!next.builds_model || f->checkpoint != CHECKPOINT_OWN) return next;
    const struct pass_event *v = f->history->events;
    size_t end = next.first;
    while (end > first && (!v[end - 1].aside || v[end - 1].dropped)) end--;
    if (end == first) return next;
    return (struct start){.state = START_UPDATE_GUARD,
                          .config = USE_CHECKPOINT_CONFIG,
                          .postpones = next.postpones,
                          .lanes = v[end - 1].lanes,
                          .first = first,
                          .end = end,
                          .then = THEN_NEXT_STAGE};
}

struct start start_decide(const struct start_facts *f)
{
    const struct history *h = f->history;
    if (f->has_undone_checkpoint) return (struct start){.state = START_ROLL_BACK};
    if (f->checkpoint == CHECKPOINT_NONE && !has_beginning(h) && f->can_replay)
        return (struct start){.state = START_REPLAY};
    if (f->checkpoint == CHECKPOINT_UNFOLLOWED) return (struct start){.state = START_REFUSE_UNFOLLOWED};
    if (has_gap(f)) return (struct start){.state = START_REFUSE_GAP};
    if (!is_config_allowed(f)) return (struct start){.state = START_REFUSE_CHANGE};

    struct start s = {.postpones = must_postpone(f), .then = f->follows ? THEN_FOLLOW : THEN_FINISH};
    while (s.first < h->n_events && h->events[s.first].n <= f->position) s.first++;
    size_t leading = s.first;
    while (leading < h->n_events && !pass_event_shapes_model(&h->events[leading])) leading++;
    bool repeats = leading < h->n_events;
    bool is_erasure_due = repeats ? is_after_erasure(f, leading) : f->erasure != 0;
    if (is_erasure_due && f->checkpoint != CHECKPOINT_NONE) return (struct start){.state = START_ERASE};
    return update_guard_before(f, repeats ? repeat_recorded(f, s, leading) : go_on_to_new_files(f, s), s.first);
}
