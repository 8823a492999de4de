#include "common/base/text/nearest.h"

#include <ctype.h>
#include <stdint.h>
#include <string.h>

enum { MAX_WORD = 64 };

static size_t min3(size_t a, size_t b, size_t c)
{
    size_t m = a < b ? a : b;
    return m < c ? m : c;
}

static int same(char a, char b)
{
    return tolower((unsigned char)a) == tolower((unsigned char)b);
}

size_t nearest_distance(const char *a, const char *b)
{
    size_t n = strlen(a), m = strlen(b);
    if (n > MAX_WORD || m > MAX_WORD) return SIZE_MAX;
    size_t rows[3][MAX_WORD + 1]; /* the last three rows of the table of distances */
    for (size_t j = 0; j <= m; j++) rows[0][j] = j;
    for (size_t i = 1; i <= n; i++) {
        size_t *row = rows[i % 3], *above = rows[(i - 1) % 3], *two_above = rows[(i + 1) % 3];
        row[0] = i;
        for (size_t j = 1; j <= m; j++) {
            row[j] = min3(above[j] + 1, row[j - 1] + 1,
                          above[j - 1] + (same(a[i - 1], b[j - 1]) ? 0 : 1));
            if (i > 1 && j > 1 && same(a[i - 1], b[j - 2]) && same(a[i - 2], b[j - 1]) &&
                two_above[j - 2] + 1 < row[j])
                row[j] = two_above[j - 2] + 1;
        }
    }
    return rows[n % 3][m];
}

const char *nearest_word(const char *word, const char *const *known, size_t n)
{
    const char *best = NULL;
    size_t least = SIZE_MAX;
    for (size_t i = 0; i < n; i++) {
        size_t distance = nearest_distance(word, known[i]);
        size_t length = strlen(known[i]);
        size_t allowed = length / 3 > 2 ? length / 3 : 2;
        if (distance > allowed || distance >= length || distance >= least) continue;
        least = distance;
        best = known[i];
    }
    return best;
}

static int folded(char c)
{
    return c == ' ' || c == '-' ? '_' : tolower((unsigned char)c);
}

int nearest_compare(const char *a, const char *b, size_t n)
{
    size_t i = 0;
    while (i < n && a[i] && folded(a[i]) == folded(b[i])) i++;
    return i < n ? folded(a[i]) - folded(b[i]) : 0;
}

const char *known_spelling(const char *word, const char *const *known, size_t n)
{
    const char *alike = word;
    size_t n_alike = 0;
    for (size_t i = 0; i < n; i++) {
        if (nearest_compare(known[i], word, SIZE_MAX) != 0) continue;
        alike = known[i];
        n_alike++;
    }
    return n_alike == 1 ? alike : word;
}
