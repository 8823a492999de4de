#include "cli/init/import/lost_parts.h"

#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/write/guess_text.h"
#include "common/base/log.h"

/* The most bytes of lost parts that one warning lists, because the log cuts long messages. */
enum { MESSAGE_BYTES = 500 };

static const char MINOR[] = "minor";

struct lost_parts {
    const char *why, *parts;
    struct lost_parts *next;
};

static void remember(struct guess *g, const char *text, const char *why)
{
    struct buffer b = {0};
    text_clean(&b, text);
    const char *part = guess_take(g, &b);
    struct lost_parts **at = &g->lost;
    while (*at && (strcmp((*at)->why, why) != 0 || strlen((*at)->parts) > MESSAGE_BYTES)) at = &(*at)->next;
    if (!*at) *at = arena_take(g->arena, 1, sizeof **at);
    struct lost_parts *lost = *at;
    if (!lost) return; /* guess_status() reports the arena's failure */
    if (why == MINOR && lost->parts && strstr(lost->parts, part)) return;
    lost->why = why;
    lost->parts = guess_append(g, lost->parts, "; ", part);
}

void import_lose(struct guess *g, const char *what, const char *name, const char *why)
{
    const size_t n_listed = g->unsupported.n;
    guess_unsupported(g, what, name, why);
    if (g->unsupported.n == n_listed) return; /* the part is already listed as lost */
    remember(g, name ? guess_append(g, what, " ", name) : what, why);
}

void import_unread(struct guess *g, const char *what, const char *why, const char *minor_name)
{
    const size_t n_listed = g->unsupported.n;
    guess_unsupported(g, what, NULL, why);
    if (g->unsupported.n == n_listed) return; /* the draft already lists this setting with this reason */
    if (!strncmp(why, "not needed", strlen("not needed"))) return;
    remember(g, minor_name ? minor_name : what, minor_name ? MINOR : why);
}

const char *import_assume_layers(struct guess *g, const char *key, const char *layers)
{
    if (layers && *layers)
        import_lose(g, "the layers of", key,
                    guess_print(g, "the import finds none in the file, so the draft has [%s]", layers));
    return layers;
}

void import_tell_lost(const struct guess *g)
{
    for (const struct lost_parts *lost = g->lost; lost; lost = lost->next)
        if (lost->why != MINOR) log_line(LOG_WARN, "init", "not imported: %s (%s)", lost->parts, lost->why);
    for (const struct lost_parts *lost = g->lost; lost; lost = lost->next)
        if (lost->why == MINOR) log_line(LOG_INFO, "init", "minor settings that the draft leaves out: %s", lost->parts);
    log_line(LOG_INFO, "init",
             "the draft follows mtps in its initial weights, in shuffling, in the embedding of a missing id, "
             "in updating only the embeddings that a batch uses, and in the weight of a "
             "rare task or a regression that has none");
    if (g->unsupported.n) log_line(LOG_INFO, "init", "the end of the draft lists all settings that were not imported");
}
