#include "data/raw/listing/former_paths.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/os/same_place.h"
#include "data/raw/listing/left_out.h"
#include "data/raw/listing/listing.h"

/* ---- patterns ---- */

struct pattern {
    char fixed[PATH_MAX]; /* the named file or folder, or the folder in which a glob begins */
    const char *glob;     /* the rest of the pattern, or "" */
};

static void split(const char *text, struct pattern *out)
{
    out->glob = listing_fixed_part(text, out->fixed);
    if (!out->glob) out->glob = "";
}

/* Ends the pattern's part before its wildcards with a slash, as a folder, and returns its length. */
static size_t end_with_slash(struct pattern *p)
{
    size_t n = strlen(p->fixed);
    if (n && p->fixed[n - 1] != '/') p->fixed[n++] = '/';
    p->fixed[n] = '\0';
    return n;
}

static const char *last_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

bool former_patterns_are_same(const struct list_cfg *a, const struct list_cfg *b)
{
    if (a->n != b->n) return false;
    for (size_t k = 0; k < a->n; k++)
        if (strcmp(a->v[k], b->v[k]) != 0) return false;
    return true;
}

bool former_patterns_name_same(const struct list_cfg *a, const struct list_cfg *b)
{
    if (a->n != b->n) return false;
    for (size_t k = 0; k < a->n; k++)
        if (!same_place_pattern(a->v[k], b->v[k])) return false;
    return true;
}

bool former_patterns_are_alike(const struct list_cfg *then, const struct list_cfg *now)
{
    struct pattern a, b;
    if (then->n != now->n) return false;
    for (size_t i = 0; i < now->n; i++) {
        split(then->v[i], &a);
        split(now->v[i], &b);
        if (strcmp(a.glob, b.glob) != 0) return false;
    }
    return true;
}

/* ---- guessing ---- */

/* The result of matching a file's path against a source's patterns: the index of the pattern that matches, and the
 * part of the path below that pattern's folder. */
struct finding {
    size_t pattern;
    bool is_named;
    const char *rest; /* the file's path below the matching pattern's folder; NULL if no pattern matches */
};

static bool may_match(const char *glob, const char *rest)
{
    return !*last_name(glob) || !fnmatch(glob, rest, FNM_PATHNAME | FNM_LEADING_DIR);
}

static struct finding find(const struct list_cfg *patterns, const char *path)
{
    struct pattern p;
    for (size_t i = 0; i < patterns->n; i++) {
        split(patterns->v[i], &p);
        if (!strcmp(p.fixed, path)) return (struct finding){i, true, last_name(path)};
        const size_t n = end_with_slash(&p);
        if (strncmp(p.fixed, path, n) != 0) continue;
        if (may_match(p.glob, path + n)) return (struct finding){i, false, path + n};
    }
    return (struct finding){0};
}

/* The number of whole names with which `a` and the first n bytes of `b` both end. */
static size_t count_common_names(const char *a, const char *b, size_t n)
{
    size_t count = 0;
    for (size_t m = strlen(a); m && n && a[m - 1] == b[n - 1];) {
        m--, n--;
        count += (!m || a[m - 1] == '/') && (!n || b[n - 1] == '/');
    }
    return count;
}

static void join(const struct pattern *p, const char *rest, char out[PATH_MAX])
{
    if (snprintf(out, PATH_MAX, "%s%s", p->fixed, rest) >= PATH_MAX) out[0] = '\0';
}

/* Guesses the former path of the moved file `path` from the old patterns `then`. A pattern's fixed part is what
 * comes before its wildcards. This picks the pattern whose fixed part ends in the most of the same names as `path`,
 * or as one of the folders above it, and puts the fixed part in place of that file or folder. For example, the fixed
 * part /old/logs/ and the path /new/logs/a.csv give /old/logs/a.csv.
 *
 * Only folders that end at byte `first` or later are tried. Pattern number `likely` wins a tie. False if no pattern
 * shares a name. */
static bool guess_by_names(const struct list_cfg *then, size_t likely, const char *path, size_t first,
                           char out[PATH_MAX])
{
    struct pattern p;
    size_t most = 0;
    for (size_t i = 0; i < then->n; i++) {
        split(then->v[(likely + i) % then->n], &p);
        const size_t length = strlen(path);
        for (size_t n = length; n && n >= first; n--) {
            if (n < length && path[n - 1] != '/') continue;
            if (n < length) end_with_slash(&p);
            const size_t common = count_common_names(p.fixed, path, n);
            if (common <= most) continue;
            most = common;
            join(&p, path + n, out);
        }
    }
    return most > 0;
}

/* Whether two patterns have the same last name, as when only the folders above it have changed. */
static bool end_alike(const char *then, const char *now)
{
    return *last_name(now) && !strcmp(last_name(then), last_name(now));
}

/* Guesses the former path if the patterns differ only before their first wildcard, as job-1-*.csv and job-2-*.csv
 * do. */
static bool guess_by_beginning(const char *then, const char *now, const char *path, char out[PATH_MAX])
{
    const size_t m = strcspn(then, "*?["), n = strcspn(now, "*?[");
    if (strcmp(then + m, now + n) != 0 || strncmp(path, now, n) != 0) return false;
    snprintf(out, PATH_MAX, "%.*s%s", (int)m, then, path + n);
    return true;
}

void former_path_guess(const struct list_cfg *then, const struct list_cfg *now, const char *path, char out[PATH_MAX])
{
    struct pattern p;
    const struct finding f = find(now, path);
    snprintf(out, PATH_MAX, "%s", path);
    if (!f.rest || !then->n) return;
    const bool are_paired = then->n == now->n;
    const size_t own = are_paired ? f.pattern : 0;
    split(then->v[own], &p);
    if (are_paired && !may_match(p.glob, f.rest) && guess_by_beginning(then->v[own], now->v[own], path, out)) return;
    if (!are_paired || !end_alike(then->v[own], now->v[own])) {
        /* If the old and new patterns pair up one to one, only the new pattern's own folder and what lies below it
         * are compared with the old patterns. A folder further up might have the old folder's name by chance, and
         * give a wrong guess. */
        const size_t first = are_paired ? (size_t)(f.rest - path) : 0;
        if (guess_by_names(then, own, path, first, out)) return;
    }
    const bool was_named = are_paired && f.is_named && !*p.glob;
    if (!was_named) end_with_slash(&p);
    join(&p, was_named ? "" : f.rest, out);
}

/* ---- the table ---- */

enum status former_paths_add(struct former_paths *p, const struct source_cfg *source, const char *path,
                             const char *former, struct error *err)
{
    TRY(ARRAY_NEED(p->v, p->capacity, p->moved.n + 1, "moved files", err));
    const uint32_t i = key_set_add(&p->moved, left_out_entry(source, path));
    if (i == SET_NONE) return mem_error(err, "moved files", p->moved.n);
    p->v[i] = former;
    return ST_OK;
}

void former_paths_close(struct former_paths *p)
{
    key_set_close(&p->moved);
    mem_free((void *)p->v);
}

const char *former_path(const struct former_paths *p, const struct source_cfg *source, const char *path)
{
    const uint32_t i = p && p->moved.n ? key_set_find(&p->moved, left_out_entry(source, path)) : SET_NONE;
    return i == SET_NONE ? path : p->v[i];
}
