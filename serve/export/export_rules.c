/* Checks an export's options against the table of what does not go together (common/config/rules/). */
#include "serve/export/export_impl.h"

#include <string.h>

#include "common/config/config.h"
#include "common/config/rules/rules.h"

/* Whether the name is that of a task or a named score, which are the outputs of an ONNX graph. */
static bool is_output(const struct settings *s, const char *name)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (!strcmp(s->tasks[k].name, name)) return true;
    for (size_t k = 0; k < s->ranking.scores.n; k++)
        if (!strcmp(s->ranking.scores.key[k], name)) return true;
    return false;
}

static enum status check_onnx_names(const struct settings *s, const struct graph *g, struct error *err)
{
    for (size_t i = 0; i < g->n_features; i++) {
        const struct graph_feature *f = &g->features[i];
        if (!g->uses[i] || !is_output(s, f->name)) continue;
        const struct rule_facts facts = {.has = {[TRAIT_ONNX] = true, [TRAIT_NAME_CLASH] = true}, .feature = f->name};
        TRY(rules_check(RULES_EXPORTING, NULL, &facts, err));
    }
    return ST_OK;
}

enum status export_check_rules(const struct export_spec *spec, bool is_published, const struct settings *s,
                               const struct graph *g, struct error *err)
{
    const struct rule_facts facts = {
        .is_published = is_published,
        .has = {[TRAIT_ONNX] = spec->onnx,
                [TRAIT_ROUNDED_ROWS] = spec->rows != SECTION_F32,
                [TRAIT_PROJECT] = spec->project,
                [TRAIT_SHARED] = spec->shared.n,
                [TRAIT_DELTA] = spec->delta_from,
                [TRAIT_WITH_JOINS] = spec->with_joins,
                [TRAIT_WITH_COUNTERS] = spec->with_counters,
                [TRAIT_COUNTERS_BEFORE] = spec->counters_before && counters_read_earlier_rows(&s->data),
                [TRAIT_ITEM_VECTORS] = spec->n_item_files,
                [TRAIT_ITEM_KEY] = spec->item_key,
                [TRAIT_LINEAR] = g && graph_first(g, &block_linear)}};
    TRY(rules_check(RULES_EXPORTING, s, &facts, err));
    if (!spec->onnx) return ST_OK;
    if (g) TRY(check_onnx_names(s, g, err));
    /* A named score that reads texts cannot go into ONNX (TRAIT_TEXT_SCORE), and only compiling the scores finds
     * one. */
    struct ranking *ranking;
    TRY(ranking_create_numeric(s, &ranking, err));
    ranking_destroy(ranking);
    return ST_OK;
}
