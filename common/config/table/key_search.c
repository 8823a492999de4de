#include "common/config/table/key_search.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "common/config/table/options.h"

struct search {
    const char *where, *word;
    struct key_search *out;
    char choice[KEY_PATH],
        taken[KEY_PATH]; /* the last choice of a kind, and its default */
};

static bool same_word(const char *key, const char *word)
{
    for (; *key && *word; key++, word++)
        if (*key != (*word == '-' ? '_' : *word)) return false;
    return !*key && !*word;
}

static bool is_below(const char *path, const char *where)
{
    size_t n = strlen(where);
    return !n || (!strncmp(path, where, n) && path[n] == '.');
}

/* tables.TABLE.dim -> tables.default.dim, which holds for every table. False: the path needs
 * a name that only the configuration knows. */
static bool settable(const char *path, char out[KEY_PATH])
{
    static const char table[] = "tables.TABLE.";
    bool any = !strncmp(path, table, sizeof table - 1);
    const char *rest = any ? path + sizeof table - 1 : path;
    int n = snprintf(out, KEY_PATH, "%s%s", any ? "tables.default." : "", rest);
    return n < KEY_PATH && !strpbrk(rest, "[ABCDEFGHIJKLMNOPQRSTUVWXYZ");
}

static void keep(struct key_search *out, const char *path)
{
    size_t at = out->n;
    if (is_below(path, "train"))
        for (at = 0; at < out->n && is_below(out->path[at], "train");) at++;
    if (at == KEYS_NAMED) return;
    if (out->n < KEYS_NAMED) out->n++;
    memmove(out->path[at + 1], out->path[at], (out->n - 1 - at) * sizeof *out->path);
    snprintf(out->path[at], sizeof out->path[at], "%s", path);
}

static bool look(void *context, const struct option_place *place)
{
    struct search *s = context;
    const struct option *o = place->o;
    char path[KEY_PATH];
    if (place->shared || !settable(place->path, path)) return true;
    if (is_below(path, s->choice) && *s->choice && strcmp(path, s->taken) != 0 &&
        !is_below(path, s->taken))
        return true;
    if (o->type == OPTION_CHOICE && o->def) {
        snprintf(s->choice, sizeof s->choice, "%s", path);
        snprintf(s->taken, sizeof s->taken, "%.200s.%.50s", path, o->def);
    } else if (option_has_group(o)) {
        return true;
    }
    if (!*s->where && same_word(path, s->word)) {
        s->out->n = 0;
        keep(s->out, path);
        return false;
    }
    const char *dot = strrchr(path, '.');
    if (dot && is_below(path, s->where) && same_word(dot + 1, s->word))
        keep(s->out, path);
    return true;
}

void key_search(const char *where, const char *word, struct key_search *out)
{
    bool rate = same_word("learning_rate", word);
    struct search s = {
        .where = where ? where : "", .word = rate ? "lr" : word, .out = out};
    out->n = 0;
    option_walk(look, &s);
    /* Of a key that both have, that of training is meant. */
    if (out->n > 1 && is_below(out->path[0], "train") &&
        is_below(out->path[out->n - 1], "pretrain"))
        out->n--;
}

const char *key_search_text(const struct key_search *found, char *out, size_t size)
{
    size_t used = 0;
    *out = '\0';
    for (size_t i = 0; i < found->n && used < size; i++)
        used += (size_t)snprintf(out + used, size - used, "%s'%s'",
                                 !i                 ? ""
                                 : i + 1 < found->n ? ", "
                                                    : " or ",
                                 found->path[i]);
    return out;
}
