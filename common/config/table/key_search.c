/* Walks the option table and collects the paths that end in a given word. */
#include "common/config/table/key_search.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "common/config/table/options.h"

struct key_query {
    const char *where, *word;
    struct key_search *out;
    char choice[KEY_PATH]; /* the most recent OPTION_CHOICE, such as train.optimizer */
    char default_path[KEY_PATH]; /* its default alternative: train.optimizer.adam */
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

/* Turns tables.TABLE.dim into tables.default.dim, which applies to every table. False when the
 * path contains a name that only the configuration knows. */
static bool settable(const char *path, char out[KEY_PATH])
{
    static const char table[] = "tables.TABLE.";
    bool any = !strncmp(path, table, sizeof table - 1);
    const char *rest = any ? path + sizeof table - 1 : path;
    int n = snprintf(out, KEY_PATH, "%s%s", any ? "tables.default." : "", rest);
    return n < KEY_PATH && !strpbrk(rest, "[ABCDEFGHIJKLMNOPQRSTUVWXYZ");
}

static void add_match(struct key_search *out, const char *path)
{
    size_t at = out->n;
    if (is_below(path, "train"))
        for (at = 0; at < out->n && is_below(out->path[at], "train");) at++;
    if (at == KEYS_NAMED) return;
    if (out->n < KEYS_NAMED) out->n++;
    memmove(out->path[at + 1], out->path[at], (out->n - 1 - at) * sizeof *out->path);
    snprintf(out->path[at], sizeof out->path[at], "%s", path);
}

static bool visit_key(void *context, const struct option_place *place)
{
    struct key_query *s = context;
    const struct option *o = place->o;
    char path[KEY_PATH];
    if (place->shared || !settable(place->path, path)) return true;
    if (is_below(path, s->choice) && *s->choice && strcmp(path, s->default_path) != 0 &&
        !is_below(path, s->default_path))
        return true;
    if (o->type == OPTION_CHOICE && o->def) {
        snprintf(s->choice, sizeof s->choice, "%s", path);
        snprintf(s->default_path, sizeof s->default_path, "%.200s.%.50s", path, o->def);
    } else if (option_has_group(o)) {
        return true;
    }
    if (!*s->where && same_word(path, s->word)) {
        s->out->n = 0;
        add_match(s->out, path);
        return false;
    }
    const char *dot = strrchr(path, '.');
    if (dot && is_below(path, s->where) && same_word(dot + 1, s->word))
        add_match(s->out, path);
    return true;
}

void key_search(const char *where, const char *word, struct key_search *out)
{
    bool rate = same_word("learning_rate", word);
    struct key_query s = {
        .where = where ? where : "", .word = rate ? "lr" : word, .out = out};
    out->n = 0;
    option_walk(visit_key, &s);
    /* For a key of both `train` and `pretrain`, users mean the one of `train`. */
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
