#include "cli/init/import/lost_parts.h"

#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/write/guess_text.h"
#include "common/base/log.h"

enum { PARTS_SHOWN = 6 };

struct lost_parts {
    const char *why, *parts;
    size_t n_parts;
    struct lost_parts *next;
};

void import_lose(struct guess *g, const char *what, const char *name, const char *why)
{
    struct lost_parts **at = &g->lost;
    const size_t n_listed = g->unsupported.n;
    guess_unsupported(g, what, name, why);
    if (g->unsupported.n == n_listed) return; /* it was lost before */
    while (*at && strcmp((*at)->why, why) != 0) at = &(*at)->next;
    if (!*at) *at = arena_take(g->arena, 1, sizeof **at);
    struct lost_parts *lost = *at;
    if (!lost) return; /* guess_status() reports the arena's failure */
    lost->why = why;
    if (lost->n_parts++ >= PARTS_SHOWN) return;
    struct buffer part = {0};
    text_clean(&part, name ? guess_append(g, what, " ", name) : what);
    lost->parts = guess_append(g, lost->parts, "; ", guess_take(g, &part));
}

void import_tell_lost(const struct guess *g)
{
    for (const struct lost_parts *lost = g->lost; lost; lost = lost->next)
        log_line(LOG_WARN, "init", "not imported: %s%s (%s)", lost->parts,
                 lost->n_parts > PARTS_SHOWN ? "; and more" : "", lost->why);
    if (g->unsupported.n)
        log_line(LOG_INFO, "init",
                 "the end of the draft lists all settings that were not imported");
}
