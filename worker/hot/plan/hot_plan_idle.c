/* Warns of settings of a hot start that have no effect. That depends on the checkpoint, so common/config/needs
 * cannot judge them. */
#include "common/config/needs/writers.h"
#include "worker/hot/plan/hot_plan_impl.h"

static void warn(struct planning *pl, const char *key, enum writer least, const char *reason)
{
    if (writers_of_key(pl->now.settings, key) >= least)
        hot_note_once(pl, (struct hot_note){key, "ignored", reason, true});
}

static bool fits_loaded(const struct planning *pl, const char *pattern)
{
    for (size_t i = 0; i < pl->now.n; i++)
        if (pl->p->targets[i].action == HOT_LOADED &&
            hot_fits(pattern, pl->now.names[i], pl->now.settings, pl->now.features))
            return true;
    return false;
}

/* Warns of patterns in hot_start.perturb that match nothing that is loaded. If hot_start.mode was set on the command
 * line, patterns from the configuration file get no warning: the user has then turned them off on purpose. */
static void note_perturb(struct planning *pl)
{
    const bool is_mode_typed = value_is_typed(config_node(pl->now.settings, "hot_start.mode"));
    for (const struct perturb_cfg *p = pl->h->perturb; p < pl->h->perturb + pl->h->n_perturb; p++) {
        if (fits_loaded(pl, p->name)) continue;
        warn(pl, "hot_start.perturb", is_mode_typed ? WRITER_TYPED : WRITER_IN_FILE,
             hot_text(pl, "'%s' matches nothing that is loaded; %s", p->name,
                      pl->h->mode == HOT_SPARSE ? "for dense tensors, set hot_start.mode to sparse+shared or all"
                                                : "remove that pattern"));
    }
}

static bool has_new_expert(const struct hot_target *gate)
{
    for (size_t j = 0; gate->columns && j < gate->cols; j++)
        if (gate->columns[j] == HOT_CLOSED) return true;
    return false;
}

/* Warns of hot_start.new_task settings on the command line that have no effect. Those in a configuration file get no
 * warning, since it may keep them for the day on which a task is added. Nor do the settings for gates if no gate is
 * loaded, because common/config/needs already reports that. */
static void note_new_task(struct planning *pl)
{
    static const char no_task[] = "the model has no task that the checkpoint lacks; remove it";
    const struct hot_plan *p = pl->p;
    const bool adds_task = hot_adds_task(p);
    bool loads_gate = false, adds_expert = false;
    for (size_t i = p->n_tables; i < pl->now.n; i++) {
        const struct hot_target *t = &p->targets[i];
        if (t->action != HOT_LOADED || !hot_is_gate(t)) continue;
        loads_gate = true;
        adds_expert |= has_new_expert(t);
    }
    if (!adds_task) warn(pl, "hot_start.new_task.ramp", WRITER_TYPED, no_task);
    if (!adds_task && loads_gate) warn(pl, "hot_start.new_task.gate", WRITER_TYPED, no_task);
    if (!adds_expert && loads_gate)
        warn(pl, "hot_start.new_task.open", WRITER_TYPED, "no loaded gate gets a new expert; remove it");
}

/* Warns of a hot start's settings that have no effect. A followed job gets no warning, because they may take effect
 * later, when a change of its configuration causes another hot start. */
void hot_note_idle_keys(struct planning *pl)
{
    if (pl->now.settings->follow.enabled) return;
    /* hot_start.perturb is not checked here if the hot start loads no weights at all. The checks in
     * common/config/needs have then already warned that it has no effect. */
    if (pl->h->mode != HOT_COLD || pl->h->include.n) note_perturb(pl);
    note_new_task(pl);
}
