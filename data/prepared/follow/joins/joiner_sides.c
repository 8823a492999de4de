/* Chooses the version of each side table. A new version is taken only between deliveries, and is noted for the
 * pass's journal record before any row is joined with it. */
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/long_wait.h"
#include "common/base/notice.h"
#include "data/prepared/follow/joins/copies.h"
#include "data/prepared/follow/joins/joiner_parts.h"

enum { NAP_US = 200000 };

static const struct side_version *side_of(const struct joiner *j, size_t i)
{
    return ledger_side(j->ledger, &j->cfg->joins[i], UINT64_MAX);
}

void joiner_outdate_sides(struct joiner *j, const struct side_change *change)
{
    for (size_t i = 0; i < j->cfg->n_joins; i++) {
        if (strcmp(change->id, j->joins[i].id.text) != 0) continue;
        const struct side_version *current = side_of(j, i);
        bool is_unchanged = current && !strcmp(current->hash, change->version.hash);
        if (!is_unchanged) j->data_is_current = false;
    }
}

/* Reports to the joiner's caller that the job is waiting for side table i (`idle`), or no longer is. A replayed pass
 * reports nothing, since it never waits for long. */
static void set_idle(const struct joiner *j, size_t i, bool idle)
{
    if (!j->record) j->spec.set_awaited(j->spec.arg, idle ? &j->cfg->joins[i] : NULL);
}

static bool has_copy(const struct joiner *j, size_t i)
{
    const struct side_version *version = side_of(j, i);
    return version && copies_exist(j->spec.settings->run_dir, COPY_OF(version));
}

/* Switches to the newest contents of side table i, if its files have changed. A replayed pass instead uses the
 * contents that the journal records for it. *has_one tells whether any contents of the table are available now. */
static enum status check_side(struct joiner *j, size_t i, bool *has_one, struct error *err)
{
    const struct side_version *current = side_of(j, i);
    const char *run_dir = j->spec.settings->run_dir;
    struct side_version *version;
    *has_one = true;
    if (current && j->record) return copies_restore(run_dir, COPY_OF(current), j->spec.replayed_run, err);
    if (!has_copy(j, i) || side_watch_has_bad_vectors(j->joins[i].side, j->schema, current)) {
        j->data_is_current = false;
        current = NULL;
    }
    TRY(side_watch_check(j->joins[i].side, j->schema, current, &version, err));
    *has_one = current || version;
    if (!version) return ST_OK;
    const struct side_change side = {j->joins[i].id.text, *version};
    enum status st = joiner_decide(j, (struct join_change){JOIN_SIDE, .side = side}, NULL, err);
    mem_free(version);
    return st;
}

/* Waits until side table i has its first version, before which no row can be read. */
static enum status await_side(struct joiner *j, size_t i, struct error *err)
{
    const double began = clock_seconds();
    for (bool has_one;; usleep(NAP_US)) {
        if (*j->spec.cancelled) return joiner_stopped(err);
        TRY(check_side(j, i, &has_one, err));
        if (j->record && !has_one && !j->joins[i].side->unsettled)
            return error_set(err, ST_NOINPUT, "the side table %s cannot be used", j->cfg->joins[i].source.files.v[0]);
        bool idle = !has_one && !j->joins[i].side->unsettled;
        if (idle)
            notice_begin(NOTICE_JOIN_AWAITED, "rows wait for a first version of the side table %s",
                         j->cfg->joins[i].source.files.v[0]);
        else if (!has_one && clock_seconds() - began > LONG_WAIT_S)
            notice_begin(NOTICE_JOIN_AWAITED, "rows wait for the side table %s, which is still being written",
                         j->cfg->joins[i].source.files.v[0]);
        set_idle(j, i, idle);
        if (has_one) break;
    }
    notice_end(NOTICE_JOIN_AWAITED);
    return ST_OK;
}

enum status joiner_update_sides(struct joiner *j, bool may_change, struct error *err)
{
    const struct settings *s = j->spec.settings;
    for (size_t i = 0; i < j->cfg->n_joins; i++) {
        if (!j->joins[i].side) continue;
        j->joins[i].side->lacked_schema |= !j->schema;
        if (may_change || !has_copy(j, i)) TRY(await_side(j, i, err));
    }
    if (j->data_is_current) return ST_OK;
    joiner_close_scans(j);
    arena_close(&j->data_arena);
    TRY(ledger_data(j->ledger, s, UINT64_MAX, NULL, &j->data_arena, &j->data, err));
    j->data_is_current = true;
    j->version++;
    return ST_OK;
}
