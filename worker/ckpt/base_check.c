#include "worker/ckpt/base_check.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>

#include "common/base/log.h"
#include "common/base/os/recheck.h"
#include "common/store/ckpt/ckpt_recheck.h"

/* The check of a chain of checkpoints of up to this size is always completed, even if training has to wait. */
enum { QUICK_BYTES = 64 << 20 };

static void give_up(struct saver_base *base, const struct error *why)
{
    log_line(LOG_WARN, "ckpt",
             "checkpoint %s or a base of it is damaged, "
             "so the next checkpoint is a full one: %s",
             base->name, why->text);
    *base = (struct saver_base){0};
}

bool base_check_before_save(const char *dir, struct saver_base *base)
{
    char path[PATH_MAX + sizeof base->name];
    struct error why;
    assert(*base->name);
    snprintf(path, sizeof path, "%s/%s", dir, base->name);
    const uint64_t stamp = ckpt_stamp(path, true);
    const bool has_changed = !stamp || stamp != base->stamp;
    if (!has_changed && !base->is_only_loaded) return true;
    const struct ckpt_recheck how = {.depth = has_changed ? RECHECK_UNVERIFIED : RECHECK_BETWEEN_ROWS,
                                     .with_bases = true};
    if (ckpt_recheck(path, how, &why) != ST_OK) {
        give_up(base, &why);
        return false;
    }
    base->stamp = stamp;
    base->is_only_loaded = false;
    return true;
}

void base_check_after_save(const char *dir, struct saver_base *base, const atomic_bool *stop)
{
    char path[PATH_MAX + sizeof base->name];
    struct error why;
    if (!*base->name || !recheck_is_due(base->all_bytes, base->read_at)) return;
    snprintf(path, sizeof path, "%s/%s", dir, base->name);
    if (base->all_bytes <= QUICK_BYTES) stop = NULL;
    const struct ckpt_recheck how = {.depth = RECHECK_ALL, .with_bases = true, .stop = stop};
    const enum status st = ckpt_recheck(path, how, &why);
    if (st == ST_OK) base->read_at = clock_seconds();
    if (saver_may_be_damage(st)) give_up(base, &why);
}
