#include "common/config/decisions.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/config/config.h"

static const char *fill_in(struct arena *a, const char *pattern, const char *of)
{
    const char *star = of ? strchr(pattern, '*') : NULL;
    if (!star) return arena_strdup(a, pattern);
    return arena_printf(a, "%.*s%s%s", (int)(star - pattern), pattern, of, star + 1);
}

static struct decision *copy_of(struct arena *a, struct decision d, const char *reason)
{
    struct decision *copy = arena_take(a, 1, sizeof *copy);
    if (!copy) return NULL;
    *copy = d;
    copy->of = NULL;
    copy->name = fill_in(a, d.name, d.of);
    copy->reason = arena_strdup(a, reason);
    if (d.key) copy->key = fill_in(a, d.key, d.of);
    if (d.type == DECISION_TEXT) copy->text = arena_strdup(a, d.text);
    const bool has_value = d.type != DECISION_TEXT || copy->text;
    return copy->name && copy->reason && has_value ? copy : NULL;
}

void decisions_put(const struct settings *s, struct decision d, const char *reason, ...)
{
    char text[1024];
    va_list args;
    if (!s->tree) return; /* settings that come from no file belong to no run */
    va_start(args, reason);
    vsnprintf(text, sizeof text, reason, args);
    va_end(args);
    struct decision *copy = copy_of(s->arena, d, text);
    if (!copy) return;
    struct decision **place = &s->tree->decisions;
    while (*place && strcmp((*place)->name, copy->name) < 0) place = &(*place)->next;
    const bool replaces = *place && strcmp((*place)->name, copy->name) == 0;
    copy->next = replaces ? (*place)->next : *place;
    *place = copy;
}

const struct decision *decisions_first(const struct settings *s)
{
    return s->tree ? s->tree->decisions : NULL;
}

const struct decision *decisions_find(const struct settings *s, const char *name)
{
    const struct decision *d = decisions_first(s);
    while (d && strcmp(d->name, name) != 0) d = d->next;
    return d;
}

void decisions_copy(const struct settings *to, const struct settings *from)
{
    for (const struct decision *d = decisions_first(from); d; d = d->next) decisions_put(to, *d, "%s", d->reason);
}

void decisions_drop(const struct settings *s, const char *prefix)
{
    if (!s->tree) return;
    for (struct decision **place = &s->tree->decisions; *place;) {
        if (strncmp((*place)->name, prefix, strlen(prefix)) == 0)
            *place = (*place)->next;
        else
            place = &(*place)->next;
    }
}
