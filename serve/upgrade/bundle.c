#include "serve/upgrade/bundle.h"

#include <string.h>

#include "common/config/seen.h"
#include "common/upgrade/config.h"
#include "common/upgrade/release.h"
#include "serve/infer/loaded_impl.h"

#define SKIPPING_MEMBER "skipped_items" /* lists the features that skip a list's missing elements */

static enum status read_cell_rules(struct mtps_model *m, struct error *err)
{
    const struct node *skipping = node_get(m->bundle->header, SKIPPING_MEMBER);
    for (size_t i = 0; i < m->settings->n_features; i++) TRY(upgrade_set_cell_rule(m->settings, i, true, err));
    bool is_valid = !skipping || skipping->kind == NODE_LIST;
    for (size_t i = 0; is_valid && skipping && i < skipping->n; i++) {
        uint64_t entry = 0;
        is_valid = bundle_whole(skipping->items[i], &entry) && entry < m->settings->n_features;
        if (is_valid) TRY(upgrade_set_cell_rule(m->settings, (size_t)entry, false, err));
    }
    if (is_valid) return ST_OK;
    return loaded_fault(m, err, "header: " SKIPPING_MEMBER ": expected a list of indexes into `features`");
}

/* Takes the seen items from the longest list counter, if the bundle stores none of its own, as in release 0.4.0. */
static void choose_seen_items(struct mtps_model *m)
{
    const struct counter_cfg *seen = seen_items(&m->settings->data);
    const struct node *names = node_get(m->bundle->header, COUNTERS_MEMBER);
    if (!seen) return;
    for (size_t i = 0; names && names->kind == NODE_LIST && i < names->n; i++)
        if (names->items[i]->kind == NODE_SCALAR && !strcmp(names->items[i]->text, seen->name)) return;
    seen_use_longest_list(m->settings);
}

enum status upgrade_bundle(struct mtps_model *m, struct error *err)
{
    m->reads_requests_as_csv = release_is_before(m->info.created_by, 14);
    m->catalogue.draws_ignore_id = release_is_before(m->info.created_by, 6);
    choose_seen_items(m);
    return read_cell_rules(m, err);
}
