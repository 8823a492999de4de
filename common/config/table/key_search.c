/* Walks the option table and collects the paths that end in a given word. */
#include "common/config/table/key_search.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "common/config/table/options.h"

struct key_query {
    const char *where, *word;
    struct key_search *out;
    char choice[KEY_PATH];       /* the last key seen that chooses among alternatives, such as train.optimizer */
    char default_path[KEY_PATH]; /* the path of the default alternative of `choice`, such as train.optimizer.adam */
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

/* Turns a key's path in the option table into one that --set accepts as it is: tables.TABLE.dim becomes
 * tables.default.dim. False if the path has another placeholder, such as TASK, whose name is not known here. */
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
    if (dot && is_below(path, s->where) && same_word(dot + 1, s->word)) add_match(s->out, path);
    return true;
}

void key_search(const char *where, const char *word, struct key_search *out)
{
    bool rate = same_word("learning_rate", word);
    struct key_query s = {.where = where ? where : "", .word = rate ? "lr" : word, .out = out};
    out->n = 0;
    option_walk(visit_key, &s);
    /* For a key of both `train` and `pretrain`, users mean the one of `train`. */
    if (out->n > 1 && is_below(out->path[0], "train") && is_below(out->path[out->n - 1], "pretrain")) out->n--;
}

/* Synonyms by which a key is suggested in place of an unknown one: each row has a key of mtps, and the names that
 * other tools use for it. A key without a dot is suggested wherever it is valid. A key with a full path is suggested
 * only if the unknown word stands at the top of the configuration, or one level below. The first matching row wins. */
static const struct {
    const char *key, *words;
} other_words[] = {
    {"eval", " test testing evaluation test_data test_file test_files "},
    {"valid", " val dev validation validate validation_split "},
    {"holdout", " split test_size test_split test_ratio test_fraction "},
    {"files", " file path paths input "},
    {"data", " dataset input "},
    {"data.train", " file files path paths input train_data train_file train_files "},
    {"train", " training trainer "},
    {"features", " columns inputs fields "},
    {"tasks", " label labels target targets objectives "},
    {"label", " target column expr "},
    {"loss", " type kind objective "},
    {"kind", " type dtype "},
    {"type", " name kind architecture "},
    {"where", " filter condition "},
    {"delimiter", " sep separator "},
    {"split", " sep separator delimiter "},
    {"key", " on "},
    {"time", " timestamp "},
    {"expr", " expression "},
    {"bucketize", " buckets bins "},
    {"fraction", " share ratio size "},
    {"layers", " hidden hidden_units units sizes "},
    {"count", " n num number num_experts "},
    {"dim", " embedding_dim embedding_size emb_dim "},
    {"batch_size", " batch "},
    {"epochs", " num_epochs n_epochs max_epochs "},
    {"early_stop", " early_stopping "},
    {"tables.default.dim", " embedding_dim embedding_size emb_dim "},
    {"model.experts.count", " num_experts n_experts expert_num "},
    {"data.eval", " eval test "},
    {"data.valid", " valid val validation "},
    {"data.joins", " joins "},
    {"data.counters", " counters "},
};

static const char *find_other_word(const char *where, const char *word, const struct option_group *group)
{
    char spaced[KEY_PATH];
    snprintf(spaced, sizeof spaced, " %.200s ", word);
    bool is_section = !where || !strchr(where, '.');
    for (size_t i = 0; i < sizeof other_words / sizeof *other_words; i++) {
        const char *key = other_words[i].key;
        bool holds = strchr(key, '.') ? is_section : option_find(group, key) != NULL;
        if (holds && strstr(other_words[i].words, spaced)) return key;
    }
    return NULL;
}

const char *key_search_meant(const char *where, const char *word, const struct option_group *group,
                             struct key_search *elsewhere)
{
    const char *meant = find_other_word(where, word, group);
    elsewhere->n = 0;
    if (meant && !strchr(meant, '.')) return meant;
    if (meant)
        add_match(elsewhere, meant);
    else
        key_search(where, word, elsewhere);
    if (elsewhere->n) return NULL;
    meant = option_nearest(group, word);
    if (meant) return meant;
    /* Looks for the key in other mappings. A top-level key may have been indented too far, and any other may stand
     * in the wrong section. */
    if (group != &option_root && option_find(&option_root, word))
        add_match(elsewhere, word);
    else if (where && !strchr(where, '.'))
        key_search(NULL, word, elsewhere);
    return NULL;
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
