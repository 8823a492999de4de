/* The part of a run's state that says which tables are imported, and has their scales (ckpt_imported.h). */
#include "common/base/log.h"
#include "common/store/ckpt/ckpt_imported.h"
#include "worker/hot/plan/hot_plan.h"
#include "worker/session/session.h"
#include "worker/state/part_functions.h"

static enum status make_marks(struct session *s, struct error *err)
{
    s->imported = arena_take(s->tables->arena, s->tables->n + 1, sizeof *s->imported);
    s->got_vectors = arena_take(s->tables->arena, s->tables->n + 1, sizeof *s->got_vectors);
    s->scales = arena_take(s->tables->arena, s->tables->n + 1, sizeof *s->scales);
    for (size_t t = 0; s->scales && t < s->tables->n; t++) s->scales[t] = 1;
    /* Starts by marking the tables of vectors as imported, since their rows come from a side table. Checkpoints need
     * not record those marks, because the configuration implies them. */
    if (s->imported) memcpy(s->imported, s->tables->is_given, s->tables->n * sizeof *s->imported);
    return arena_status(s->tables->arena, "imported tables", err);
}

static void warn_if_spared(const struct session *s)
{
    const struct settings *cfg = s->spec.settings;
    const bool filters = cfg->publish.min_count || cfg->publish.max_age;
    if (!cfg->follow.publish || !filters || !s->spec.carried || team_self(s->team)) return;
    for (size_t t = 0; t < s->tables->n; t++)
        if (s->imported[t] && !s->tables->is_given[t])
            log_line(LOG_WARN, "publish",
                     "table %s keeps all its embedding rows despite publish.%s, "
                     "because imported vectors have no counts or ages",
                     s->tables->name[t], cfg->publish.min_count ? "min_count" : "max_age");
}

enum status store_imported(const struct run_parts *state, struct state_arrays *out, struct error *err)
{
    const struct session *s = state->session;
    for (size_t t = 0; s->imported && t < s->tables->n; t++) {
        if (!s->got_vectors[t] || s->tables->is_given[t]) continue;
        const char *name = arena_printf(&out->arena, CKPT_IMPORTED "%s", s->tables->name[t]);
        const struct named_array mark = state_bytes(name, s->imported[t] ? "\1" : "", 1);
        if (name) state_arrays_lend(out, &mark, 1);
    }
    const struct named_array all_marked = state_bytes(CKPT_MARKED, "\1", 1);
    if (!s->lacks_import_marks) state_arrays_lend(out, &all_marked, 1);
    for (size_t t = 0; s->scales && t < s->tables->n; t++) {
        if (s->scales[t] == 1) continue;
        const char *name = arena_printf(&out->arena, CKPT_SCALE "%s", s->tables->name[t]);
        if (name) state_arrays_copy(out, &(struct named_array){name, DTYPE_F64, 1, 0, 0, &s->scales[t]}, 1);
    }
    return arena_status(&out->arena, "imported tables", err);
}

enum status load_imported(struct run_parts *state, struct ckpt *from, struct error *err)
{
    struct session *s = state->session;
    TRY(make_marks(s, err));
    s->lacks_import_marks = ckpt_lacks_import_marks(from);
    for (size_t t = 0; t < s->tables->n; t++) {
        s->imported[t] |= ckpt_table_is_imported(from, s->tables->name[t]);
        s->got_vectors[t] = ckpt_table_got_vectors(from, s->tables->name[t]);
        s->scales[t] = ckpt_table_scale(from, s->tables->name[t]);
    }
    warn_if_spared(s);
    return ST_OK;
}

enum status inherit_imported(struct run_parts *state, UNUSED struct ckpt *from, struct error *err)
{
    const struct hot_plan *p = state->plan;
    TRY(make_marks(state->session, err));
    if (!p) return ST_OK;
    for (size_t t = 0; t < p->n_tables; t++) {
        const struct hot_target *target = &p->targets[t];
        if (target->action != HOT_LOADED) continue;
        const char *source = ckpt_table(p->ckpt, target->place)->name;
        state->session->imported[t] |= ckpt_table_is_imported(p->ckpt, source);
        state->session->got_vectors[t] = ckpt_table_got_vectors(p->ckpt, source);
        state->session->lacks_import_marks = ckpt_lacks_import_marks(p->ckpt);
        state->session->scales[t] = target->scale > 0 ? target->scale : ckpt_table_scale(p->ckpt, source);
    }
    warn_if_spared(state->session);
    return ST_OK;
}
