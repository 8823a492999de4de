#include "data/raw/objects/name_guess.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/hash.h"

#define DIGITS "0123456789"

enum { MOST_SERIES = 32, GUESSED_SERIES = 4, LONGEST_NUMBER = 18, TIME_DIGITS = 14 };

struct series {
    uint64_t shape;
    const struct object_node *last, *before; /* the highest two of the names that differ only in digits */
};

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Hashes a name without the values of its numbers, so that names of one series get the same hash. */
static uint64_t shape_of(const char *name)
{
    uint64_t hash = 0;
    for (; *name; name++)
        if (!is_digit(name[0]) || !is_digit(name[1]))
            hash = hash_mix(hash + (is_digit(*name) ? '0' : (unsigned char)*name));
    return hash;
}

static void add_to_series(struct series *s, const struct object_node *node)
{
    if (strverscmp(node->name, s->last->name) > 0) {
        s->before = s->last;
        s->last = node;
    } else if (!s->before || strverscmp(node->name, s->before->name) > 0) {
        s->before = node;
    }
}

static int by_newest(const void *a, const void *b)
{
    const struct object_node *x = ((const struct series *)a)->last;
    const struct object_node *y = ((const struct series *)b)->last;
    if (x->version.info.modified != y->version.info.modified)
        return x->version.info.modified > y->version.info.modified ? -1 : 1;
    return strverscmp(y->name, x->name);
}

static size_t find_series(const struct object_folder *f, struct series v[MOST_SERIES])
{
    size_t n = 0;
    for (size_t i = f->n, k; i-- > 0;) {
        const struct object_node *node = &f->v[i];
        if (!node->is_file && !node->is_folder) continue;
        const uint64_t shape = shape_of(node->name);
        for (k = 0; k < n && v[k].shape != shape;) k++;
        if (k < n)
            add_to_series(&v[k], node);
        else if (n < MOST_SERIES)
            v[n++] = (struct series){shape, node, NULL};
    }
    qsort(v, n, sizeof *v, by_newest);
    return n;
}

/* ---- dates and times ---- */

/* Finds a date in a file's name, such as 2026-01-05, with any hours, minutes and seconds after it. Sets *out to that
 * time, and `places` to the offset of each of its digits. Returns the number of digits, or 0 if there is no valid
 * date. */
static size_t find_time(const char *name, size_t places[TIME_DIGITS], time_t *out)
{
    char digits[] = "00000000000000", again[32];
    size_t n = 0, at = 0;
    struct tm when = {0};
    while (name[at] && (strncmp(name + at, "20", 2) != 0 || strspn(name + at, DIGITS) < 4))
        at += is_digit(name[at]) ? strspn(name + at, DIGITS) : 1;
    for (; is_digit(name[at]) && is_digit(name[at + 1]) && n < TIME_DIGITS; at += 2) {
        for (size_t i = at; i < at + 2; i++) digits[n] = name[i], places[n++] = i;
        at += name[at + 2] && !is_digit(name[at + 2]);
    }
    if (n < 8 || !strptime(digits, "%4Y%m%d%H%M%S", &when)) return 0;
    *out = timegm(&when);
    strftime(again, sizeof again, "%Y%m%d%H%M%S", &when);
    return strcmp(again, digits) ? 0 : n;
}

static bool guess_time(const struct series *s, int steps, char out[GUESS_NAME])
{
    size_t places[TIME_DIGITS];
    char digits[32];
    time_t before = 0, last = 0;
    struct tm when;
    const size_t n_before = find_time(s->before->name, places, &before);
    const size_t n = find_time(s->last->name, places, &last);
    if (!n || n != n_before || last <= before) return false;
    const time_t next = last + steps * (last - before);
    if (!gmtime_r(&next, &when)) return false;
    strftime(digits, sizeof digits, "%Y%m%d%H%M%S", &when);
    snprintf(out, GUESS_NAME, "%s", s->last->name);
    for (size_t i = 0; i < n; i++) out[places[i]] = digits[i];
    return true;
}

/* ---- numbers ---- */

/* Guesses the name of a coming file from the last two names of a series. Each number in the last name grows by
 * `steps` times its increase from the name before: part-10 and part-12 give part-14 for 1 step, and part-16 for 2.
 * With `steps` 0, only the last number that has increased grows, by 1, which gives part-13. */
static bool guess_numbers(const struct series *s, int steps, char out[GUESS_NAME])
{
    const char *before = s->before->name, *last = s->last->name;
    size_t n = 0;
    while (*last && n < GUESS_NAME - LONGEST_NUMBER - 3) {
        const size_t width = strspn(last, DIGITS), width_before = strspn(before, DIGITS);
        if (width > LONGEST_NUMBER || width_before > LONGEST_NUMBER || !*before) return false;
        if (!width) {
            out[n++] = *last++;
            before++;
            continue;
        }
        const uint64_t now = strtoull(last, NULL, 10), then = strtoull(before, NULL, 10);
        last += width;
        before += width_before;
        const uint64_t increase = now > then ? now - then : 0;
        const uint64_t step = steps ? (uint64_t)steps * increase : increase && !strcmp(last, before);
        n += (size_t)snprintf(out + n, GUESS_NAME - n, "%0*" PRIu64, (int)width, now + step);
    }
    out[n] = '\0';
    return !*last;
}

static bool is_new(const struct series *s, const struct name_guess *v, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!strcmp(v[i].name, v[n].name)) return false;
    return strcmp(v[n].name, s->last->name) != 0;
}

size_t name_guess(const struct object_folder *f, struct name_guess out[MOST_GUESSES])
{
    /* The values of `steps` for guess_numbers(), the likeliest first. 2 allows for a writer that skips a name. */
    static const int steps[] = {1, 0, 2};
    struct series all[MOST_SERIES];
    const size_t n_series = find_series(f, all);
    size_t n = 0;
    for (size_t k = 0; k < sizeof steps / sizeof *steps; k++)
        for (size_t i = 0, taken = 0; i < n_series && taken < GUESSED_SERIES; i++) {
            const struct series *s = &all[i];
            if (!s->before || strlen(s->last->name) >= GUESS_NAME) continue;
            taken++;
            out[n].is_folder = s->last->is_folder;
            if (guess_time(s, steps[k] ? steps[k] : 1, out[n].name) || guess_numbers(s, steps[k], out[n].name))
                n += is_new(s, out, n);
        }
    return n;
}
