/* The column layouts of PaddleRec data sets that have no column names. Only their Python
 * readers know what the columns mean, so the layouts are listed here. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/import/paddlerec.h"
#include "common/base/containers/buffer.h"
#include "common/base/mem.h"

#define HISTORY(name, rest, table, target)                                                                             \
    "  - {name: " name ", " rest "table: " table ",\n"                                                                 \
    "     pool: {attention: {target: " target ", layers: [80, 40]}}}\n"

struct reader_layout {
    const char *key;       /* a key of hyper_parameters that identifies the reader */
    const char *delimiter; /* NULL for PaddleRec's slot:value text */
    const char *columns;   /* in file order; name*50 means name1 to name50 */
    const char *label;
    const char *features; /* YAML; $name*50$ joins those columns into one list */
};

/* The layouts of the known readers. The first whose key is present applies. */
static const struct reader_layout layouts[] = {
    /* The layout of the model bst. */
    {"position_emb_size", NULL, "label", "label",
     "  - {name: userid, table: users}\n"
     "  - {name: target, expr: 'coalesce(target, 0)', key: uint64, table: items}\n"
     "  - {name: target_cate, expr: 'coalesce(target_cate, 0)', key: uint64, table: "
     "categories}\n"
     "  - {name: target_position, expr: 'coalesce(target_position, 0)', key: uint64, "
     "table: positions}\n" HISTORY("history", "", "items", "target") HISTORY("cate", "", "categories", "target_cate")
         HISTORY("position", "", "positions", "target_position")},
    /* The layout of the models din and dien. */
    {"item_emb_size", ";", "seen_items seen_categories item category click", "click",
     "  - {name: item, table: items}\n"
     "  - {name: category, table: categories}\n" HISTORY("seen_items", "split: \" \", ", "items", "item")
         HISTORY("seen_categories", "split: \" \", ", "categories", "category")},
    /* The layout of the model dpin. */
    {"max_context", ";", "seen_items seen_categories seen_positions item category position click", "click",
     "  - {name: item, table: items}\n"
     "  - {name: category, table: categories}\n"
     "  - {name: position, table: positions}\n" HISTORY("seen_items", "split: \" \", ", "items", "item")
         HISTORY("seen_categories", "split: \" \", ", "categories", "category")
             HISTORY("seen_positions", "split: \" \", ", "positions", "position")},
    /* The layout of the model dmr. */
    {"btag_size", ",",
     "seen_action*50 seen_category*50 seen_brand*50 mask*50 match_mask*50 user cms_segid "
     "cms_group_id gender age_level pvalue_level shopping_level occupation user_class "
     "adgroup category campaign customer brand price pid click",
     "click",
     "  - {names: [user, cms_segid, cms_group_id, gender, age_level, pvalue_level,\n"
     "             shopping_level, occupation, user_class, adgroup, campaign, customer, pid]}\n"
     "  - {name: category, table: categories}\n"
     "  - {name: brand, table: brands}\n"
     "  - {name: price, kind: dense, default: mean, transform: [log1p, "
     "standardize]}\n" HISTORY("seen_categories", "split: \" \",\n     expr: '$seen_category*50$',\n     ",
                               "categories", "category")
         HISTORY("seen_brands", "split: \" \",\n     expr: '$seen_brand*50$',\n     ", "brands", "brand")},
    /* The layout of the model flen, on Avazu. */
    {"sparse_num_field", ",", "field*23 click", "click", "  - {names: [field1..23]}\n"},
    /* The layout of the model autoint, on Criteo. The values of categorical fields are always 1 and are skipped. */
    {"attn_layer_sizes", " ", "click id*39 value*39", "click",
     "  - {names: [id14..39]}\n"
     "  - {names: [value1..13], kind: dense, default: 0, transform: []}\n"},
    /* The layout of the model ncf. */
    {"num_users", ",", "user item click", "click", "  - {names: [user, item]}\n"},
};

static const struct reader_layout *layout_of(const struct paddlerec *p)
{
    for (size_t i = 0; i < sizeof layouts / sizeof *layouts; i++) {
        char path[64];
        snprintf(path, sizeof path, HYPER "%s", layouts[i].key);
        if (paddlerec_has(p, path)) return &layouts[i];
    }
    return NULL;
}

bool paddlerec_has_layout(const struct paddlerec *p)
{
    return layout_of(p) != NULL;
}

const char *paddlerec_layout_label(const struct paddlerec *p)
{
    return layout_of(p)->label;
}

/* The number of columns that a word describes: 50 for "name*50", otherwise 1. *n_name is
 * the length of the name. */
static size_t count_of(const char *word, size_t n, size_t *n_name)
{
    const char *star = memchr(word, '*', n);
    *n_name = star ? (size_t)(star - word) : n;
    return star ? strtoul(star + 1, NULL, 10) : 1;
}

static enum status add_columns(struct guess *g, const struct reader_layout *l, struct error *err)
{
    size_t most = 0;
    for (const char *w = l->columns; *w; w += strcspn(w, " "), w += *w == ' ') {
        size_t n_name;
        most += count_of(w, strcspn(w, " "), &n_name);
    }
    struct list_cfg names = {.v = arena_take(g->arena, most, sizeof *names.v)};
    g->columns = arena_take(g->arena, most, sizeof *g->columns);
    if (!names.v || !g->columns) return guess_no_memory(err);
    for (const char *w = l->columns; *w; w += strcspn(w, " "), w += *w == ' ') {
        size_t n_name, n = count_of(w, strcspn(w, " "), &n_name);
        for (size_t i = 1; i <= n; i++) {
            const char *name =
                n == 1 ? guess_print(g, "%.*s", (int)n_name, w) : guess_print(g, "%.*s%zu", (int)n_name, w, i);
            bool label = !strcmp(name, l->label);
            g->columns[g->n_columns++] =
                (struct guess_column){.name = name, .kind = label ? GUESS_LABEL : GUESS_ID, .width = 1};
            names.v[names.n++] = name;
        }
    }
    g->names_listed = l->delimiter != NULL;
    if (g->names_listed) g->data.train.columns = g->data.eval.columns = names;
    return ST_OK;
}

/* Writes concat(name1, " ", name2, ...). */
static void put_list(struct buffer *b, const char *word, size_t n)
{
    size_t n_name, count = count_of(word, n, &n_name);
    buffer_puts(b, "concat(");
    for (size_t i = 1; i <= count; i++)
        buffer_printf(b, "%s%.*s%zu", i == 1 ? "" : i % 4 == 1 ? ", \" \",\n     " : ", \" \", ", (int)n_name, word, i);
    buffer_puts(b, ")");
}

static const char *features_of(struct guess *g, const struct reader_layout *l)
{
    struct buffer b = {0};
    for (const char *at = l->features; *at;) {
        size_t plain = strcspn(at, "$");
        buffer_printf(&b, "%.*s", (int)plain, at);
        at += plain;
        if (!*at) break;
        size_t n = strcspn(at + 1, "$");
        put_list(&b, at + 1, n);
        at += n + 2;
    }
    return guess_take(g, &b);
}

enum status paddlerec_layout(const struct paddlerec *p, struct guess *g, struct error *err)
{
    const struct reader_layout *l = layout_of(p);
    assert(l);
    g->tasks = arena_take(g->arena, 1, sizeof *g->tasks);
    if (!g->tasks) return guess_no_memory(err);
    g->tasks[g->n_tasks++] = (struct guess_task){.name = l->label, .label = l->label};
    g->data.train.format = g->data.eval.format = l->delimiter ? SOURCE_CSV : SOURCE_SLOT;
    if (l->delimiter) g->data.train.delimiter = g->data.eval.delimiter = l->delimiter;
    g->features = features_of(g, l);
    return add_columns(g, l, err);
}
