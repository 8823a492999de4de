#include "data/raw/objects/prefix_plan.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/log.h"
#include "data/raw/objects/name_guess.h"

enum {
    SMALL_PAGES = 2,   /* a listing of up to so many pages is cheap enough for any poll */
    MEDIUM_PAGES = 20, /* a listing of so many pages still fits into a minute's requests */
    NEWEST_FOLDERS = 8,
    TURNS = 6 /* one in so many requests lists a folder that is unlikely to get new objects */
};
/* The pace of polling, within a limit of 120 requests a minute. The regular polls take about 90. That leaves 30 for
 * listing larger folders of up to MEDIUM_PAGES pages: one of 20 pages in a minute, or several smaller ones. */
static const double SECONDS_PER_REQUEST = 60.0 / 88, SECONDS_PER_MEDIUM_PAGE = 6;
static const double FULL_SECONDS_PER_PAGE = 0.9, LEAST_FULL_SECONDS = 300;

/* A folder below the prefix, or the prefix itself. */
struct place {
    const char *address;
    size_t parent; /* the parent folder's index; SIZE_MAX for the prefix */
    size_t pages;
    int64_t newest;   /* the latest time of modification among the folder's own objects */
    bool is_unlisted; /* the folder is new, and has never been listed */
    double weight;    /* how likely new objects are here; 0: unlikely, so it is listed only now and then */
    double listed_at;
};

/* A request to the store that is repeated to find new objects. */
struct target {
    const char *address;
    bool is_guess, is_folder;
    size_t pages;
    double weight, due; /* the request with the least `due` is made next, which adds 1 / weight to it */
};

struct prefix_plan {
    char prefix[PATH_MAX];
    bool is_file, is_surveyed, has_warned;
    size_t n_objects;
    uint64_t n_steps;
    double full_at, medium_at; /* when the prefix was last listed in full; when a medium-sized folder is next due */
    size_t turn;               /* the index of the last listed folder, as quiet folders are listed in turn */

    struct arena arena; /* holds the addresses until `places` is rebuilt */
    struct place *places;
    struct target *targets;
    size_t n_places, max_places, n_targets, max_targets;
};

struct prefix_plan *prefix_plan_create(const char *prefix, double now)
{
    struct prefix_plan *p = mem_zeroed(1, sizeof *p);
    if (!p) return NULL;
    snprintf(p->prefix, sizeof p->prefix, "%s", prefix);
    p->full_at = p->medium_at = now;
    return p;
}

void prefix_plan_destroy(struct prefix_plan *p)
{
    if (!p) return;
    arena_close(&p->arena);
    mem_free(p->places);
    mem_free(p->targets);
    mem_free(p);
}

static size_t pages_of(size_t entries)
{
    return entries / REMOTE_PAGE + 1;
}

static double full_seconds(const struct prefix_plan *p)
{
    return fmax(LEAST_FULL_SECONDS, FULL_SECONDS_PER_PAGE * (double)pages_of(p->n_objects));
}

/* ---- the survey, with the tree locked ----
 * What finds no memory is left out, and so waits for the full listing. */

static const char *join(struct prefix_plan *p, const char *folder, const char *name)
{
    return arena_printf(&p->arena, "%s%s%s", folder, folder[strlen(folder) - 1] == '/' ? "" : "/", name);
}

static const struct object_node *last_folder(const struct object_folder *f)
{
    const struct object_node *last = NULL;
    for (const struct object_node *c = f->v; c < f->v + f->n; c++)
        if (c->is_folder && !strchr("._", *c->name) && (!last || strverscmp(c->name, last->name) > 0)) last = c;
    return last;
}

static void add_place(struct prefix_plan *p, const struct object_node *node, const char *address, size_t parent,
                      bool is_last)
{
    const struct object_folder *f = node->folder;
    const size_t self = p->n_places;
    if (!address || !ARRAY_RESERVE(p->places, p->max_places, self + 1)) return;
    p->places[p->n_places++] = (struct place){.address = address,
                                              .parent = parent,
                                              .pages = pages_of(f ? f->n : 0),
                                              .is_unlisted = !f || f->listed_at == 0,
                                              .weight = is_last,
                                              .listed_at = f ? f->listed_at : 0};
    if (!f || !f->n) return;
    const struct object_node *last = is_last ? last_folder(f) : NULL;
    for (const struct object_node *c = f->v; c < f->v + f->n; c++) {
        p->n_objects += c->is_file;
        if (c->is_folder)
            add_place(p, c, join(p, address, c->name), self, c == last);
        else if (c->is_file && c->version.info.modified > p->places[self].newest)
            p->places[self].newest = c->version.info.modified;
    }
}

/* Whether the newest object in folder a is newer than that in folder b. In a tie, the folder that comes later in the
 * array counts as newer. */
static bool is_newer(const struct place *a, const struct place *b)
{
    return a->newest != b->newest ? a->newest > b->newest : a > b;
}

/* Sets each folder's weight, which says how likely it is to get new objects. The folder with the newest object gets
 * about half of the total. Parent folders get less, because they change only when a new subfolder appears, which is
 * rarer than a new object. */
static void weigh_places(struct prefix_plan *p)
{
    const struct place *previous = NULL;
    for (int rank = 1; rank <= NEWEST_FOLDERS; rank++) {
        struct place *best = NULL;
        for (struct place *f = p->places; f < p->places + p->n_places; f++)
            if (f->newest && (!previous || is_newer(previous, f)) && (!best || is_newer(f, best))) best = f;
        if (!best) return;
        previous = best;
        best->weight = fmax(best->weight, 4.0 / (rank * rank));
        for (size_t i = best->parent; i != SIZE_MAX; i = p->places[i].parent)
            p->places[i].weight = fmax(p->places[i].weight, 1.0 / (rank * rank));
    }
}

static void add_target(struct prefix_plan *p, struct target t)
{
    t.due = 1 / t.weight;
    if (t.address && ARRAY_RESERVE(p->targets, p->max_targets, p->n_targets + 1)) p->targets[p->n_targets++] = t;
}

static void add_guesses(struct prefix_plan *p, const struct place *f)
{
    struct name_guess guesses[MOST_GUESSES];
    const struct object_node *node = object_tree_lock(f->address);
    const size_t n = node && node->folder ? name_guess(node->folder, guesses) : 0;
    object_tree_unlock();
    for (size_t i = 0; i < n; i++)
        add_target(p, (struct target){.address = join(p, f->address, guesses[i].name),
                                      .is_guess = true,
                                      .is_folder = guesses[i].is_folder,
                                      .pages = 1,
                                      .weight = f->weight / (double)(i + 1)});
    if (f->pages <= MEDIUM_PAGES || p->has_warned) return;
    p->has_warned = true;
    log_line(n ? LOG_INFO : LOG_WARN, "follow",
             "%s has too many entries to be listed often, so %s found within %.0f minutes; a "
             "folder for each hour or day avoids that",
             f->address, n ? "the next names are guessed, and objects with other names are" : "new objects are",
             ceil(full_seconds(p) / 60));
}

static void survey(struct prefix_plan *p)
{
    arena_close(&p->arena);
    p->arena = (struct arena){0};
    p->n_objects = p->n_places = p->n_targets = 0;
    const struct object_node *root = object_tree_lock(p->prefix);
    p->is_file = root && root->is_file && !root->is_folder;
    if (root && root->is_folder) add_place(p, root, p->prefix, SIZE_MAX, true);
    object_tree_unlock();
    p->is_surveyed = true;
    if (pages_of(p->n_objects) <= SMALL_PAGES) return;
    weigh_places(p);
    for (const struct place *f = p->places; f < p->places + p->n_places; f++) {
        if (f->weight > 0 && f->pages > SMALL_PAGES)
            add_guesses(p, f);
        else if (f->weight > 0)
            add_target(p, (struct target){f->address, false, true, f->pages, f->weight, 0});
    }
}

/* ---- steps ---- */

static bool set_step(struct prefix_step *out, int what, const char *address, size_t requests)
{
    out->what = what;
    out->pause = SECONDS_PER_REQUEST * (double)requests;
    snprintf(out->address, sizeof out->address, "%s", address);
    return true;
}

static bool list_new_folder(struct prefix_plan *p, struct prefix_step *out)
{
    for (struct place *f = p->places; f < p->places + p->n_places; f++) {
        if (!f->is_unlisted) continue;
        f->is_unlisted = false;
        return set_step(out, STEP_LIST_DEEP, f->address, 1);
    }
    return false;
}

/* Plans the listing of a medium-sized folder (up to MEDIUM_PAGES pages) that is likely to get new objects, if one is
 * due. Such folders take turns by their weights, and have a budget of requests apart from the regular polls. */
static bool list_medium_folder(struct prefix_plan *p, double now, struct prefix_step *out)
{
    struct place *best = NULL;
    if (now < p->medium_at) return false;
    for (struct place *f = p->places; f < p->places + p->n_places; f++)
        if (f->weight > 0 && f->pages > SMALL_PAGES && f->pages <= MEDIUM_PAGES &&
            (!best || (now - f->listed_at) * f->weight > (now - best->listed_at) * best->weight))
            best = f;
    if (!best) return false;
    best->listed_at = now;
    p->medium_at = now + SECONDS_PER_MEDIUM_PAGE * (double)best->pages;
    return set_step(out, STEP_LIST, best->address, 0);
}

/* Plans the listing of the next folder that is unlikely to get new objects. The turns go backwards, since late
 * objects mostly belong to recent folders. */
static bool take_turn(struct prefix_plan *p, struct prefix_step *out)
{
    for (size_t i = 0; i < p->n_places; i++) {
        p->turn = (p->turn && p->turn <= p->n_places ? p->turn : p->n_places) - 1;
        const struct place *f = &p->places[p->turn];
        if (f->weight == 0 && f->pages <= SMALL_PAGES) return set_step(out, STEP_LIST, f->address, f->pages);
    }
    return false;
}

static bool ask_likely(struct prefix_plan *p, struct prefix_step *out)
{
    struct target *best = NULL;
    for (struct target *t = p->targets; t < p->targets + p->n_targets; t++)
        if (!best || t->due < best->due) best = t;
    if (!best) return false;
    best->due += 1 / best->weight;
    const int what = !best->is_guess ? STEP_LIST : best->is_folder ? STEP_LIST_DEEP : STEP_STAT;
    return set_step(out, what, best->address, best->pages);
}

void prefix_plan_next(struct prefix_plan *p, bool changed, double now, struct prefix_step *out)
{
    if (changed || !p->is_surveyed) survey(p);
    const size_t pages = pages_of(p->n_objects);
    const bool is_turn = ++p->n_steps % TURNS == 0;
    /* If no object lies below the followed address yet, that address may name a single object and not a folder. So
     * it is also polled as an object. */
    const bool may_be_file = !p->n_places && p->prefix[strlen(p->prefix) - 1] != '/';
    if (p->is_file || (may_be_file && is_turn)) {
        set_step(out, STEP_STAT, p->prefix, 1);
    } else if (pages <= SMALL_PAGES || now >= p->full_at + full_seconds(p)) {
        p->full_at = now;
        set_step(out, STEP_LIST_DEEP, p->prefix, pages <= SMALL_PAGES ? pages : 1);
    } else if (!list_new_folder(p, out) && !list_medium_folder(p, now, out) && !(is_turn && take_turn(p, out)) &&
               !ask_likely(p, out) && !take_turn(p, out)) {
        /* With nothing to list, ask about the prefix itself. That at least shows whether the store answers. */
        set_step(out, STEP_STAT, p->prefix, TURNS);
    }
}
