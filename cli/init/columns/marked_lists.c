#include "cli/init/columns/marked_lists.h"

#include <ctype.h>
#include <string.h>

#include "cli/init/guess_impl.h"

enum { FEWEST_LISTS = 4 };

/* The list separators that are tried, a doubled one before the single one. A *weak* separator also occurs inside
 * ids, dates, addresses or prose, so it counts only if the parts between look like 17 or v17. */
static const struct mark {
    const char *text;
    bool is_weak;
} marks[] = {{"^^", false}, {"^", false},  {"~~", false}, {"~", false},  {"&&", false}, {"&", false},   {"$$", false},
             {"$", false},  {"@@", false}, {"::", false}, {"+", false},  {"*", false},  {"\t", false},  {"->", false},
             {">", false},  {"__", true},  {"_", true},   {":", true},   {"/", true},   {"-", true},    {"@", true},
             {"、", false}, {"\\", true},  {"，", true},  {"；", true},  {" > ", true}, {" -> ", true}, {" ^ ", true},
             {" ~ ", true}, {" & ", true}, {" + ", true}, {" / ", true}, {" - ", true}};

static bool is_numbered_item(const char *item, size_t n)
{
    size_t i = 0;
    while (i < n && isalpha((unsigned char)item[i])) i++;
    return i < n && i + strspn(item + i, "0123456789") == n;
}

/* Whether a text between two separators may be an item of a list, such as "science fiction:0.5", and not a piece of
 * prose. Prose is recognised by a space next to the separator, or by its punctuation, including Chinese. */
static bool is_named_item(const char *item, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const unsigned char c = (unsigned char)item[i];
        if (c < 0x80 && !isalnum(c) && !strchr("_-.:' ", c)) return false;
        if (!strncmp(item + i, "，", strlen("，")) || !strncmp(item + i, "。", strlen("。"))) return false;
    }
    return n > 0 && item[0] != ' ' && item[n - 1] != ' ';
}

/* The number of the cell's items, or 0 if one of its parts is no item. */
static size_t count_items(const char *cell, const struct mark *m)
{
    for (size_t count = 1;; count++) {
        const char *end = strstr(cell, m->text);
        const size_t n = end ? (size_t)(end - cell) : strlen(cell);
        if (!(m->is_weak ? is_numbered_item(cell, n) : is_named_item(cell, n))) return 0;
        if (!end) return count;
        cell = end + strlen(m->text);
        if (!*cell) return count;
    }
}

/* Whether the separator `m` makes the column's cells lists. Two cases are no lists. A compound key has a few parts,
 * and the same number in every cell. Ranges, sizes and names such as 18~24, 800*600 and H&M have two parts, beside
 * cells that have one. */
static bool separates_items(const struct guess_profile *p, const struct mark *m)
{
    size_t n_cells = 0, n_lists = 0, n_long = 0, n_others = 0, fewest = SIZE_MAX, most = 0;
    for (; n_cells < SHOWN_TEXTS && p->texts[n_cells]; n_cells++) {
        if (!strstr(p->texts[n_cells], m->text)) {
            fewest = 1;
            continue;
        }
        const size_t n = count_items(p->texts[n_cells], m);
        n_lists += n > 1;
        n_long += n > 2;
        n_others += n == 0;
        if (n && n < fewest) fewest = n;
        if (n > most) most = n;
    }
    if (n_lists < FEWEST_LISTS || 4 * n_lists < n_cells || 8 * n_others > n_lists) return false;
    if (m->is_weak) return most >= 8 || (most >= 5 && fewest + 2 <= most);
    return most >= 5 || (n_long >= 2 && fewest < most);
}

/* Makes the column a list, with lengths estimated from its first distinct cells. c->distinct stays the number of
 * distinct cells. */
static void set_list(struct guess_column *c, const struct mark *m)
{
    const struct guess_profile *p = c->profile;
    size_t n_cells = 0, n_items = 0;
    c->most = 0;
    for (; n_cells < SHOWN_TEXTS && p->texts[n_cells]; n_cells++) {
        const size_t n = count_items(p->texts[n_cells], m);
        n_items += n;
        if (n > c->most) c->most = n;
    }
    c->kind = GUESS_LIST;
    c->split = m->text;
    c->per_row = (double)n_items / (double)n_cells;
}

bool marked_lists_take(struct guess_column *c)
{
    if (c->profile->most > 1 || guess_hints(c->name) & (HINT_USER | HINT_ITEM | HINT_ROW)) return false;
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++) {
        if (!separates_items(c->profile, &marks[i])) continue;
        set_list(c, &marks[i]);
        return true;
    }
    return false;
}
