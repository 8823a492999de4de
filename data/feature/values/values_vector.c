/* Parses vectors and lists of numbers, in the forms in which programs write them. */
#include <math.h>
#include <string.h>

#include "data/feature/values/values_elements.h"

enum { BY_SPACES = ' ' };

static const struct values_cfg point = {.reading = READ_NORMALIZED, .decimal = DECIMAL_POINT};

static bool is_space(char c)
{
    return (unsigned char)c <= ' ';
}

/* Removes the brackets or quotes around the text, if `pairs` lists them. */
static bool strip(struct text *t, const char *pairs)
{
    for (; t->n >= 2 && *pairs; pairs += 2) {
        if (t->s[0] != pairs[0] || t->s[t->n - 1] != pairs[1]) continue;
        *t = values_trim((struct text){t->s + 1, t->n - 2});
        return true;
    }
    return false;
}

/* Removes the type from an element such as np.float32(0.5), which is how NumPy 2 prints the elements of a Python
 * list. */
static void strip_numpy_type(struct text *t)
{
    if (t->n < 4 || memcmp(t->s, "np.", 3) != 0 || t->s[t->n - 1] != ')') return;
    const char *open = memchr(t->s, '(', t->n);
    if (open) *t = (struct text){open + 1, (size_t)(t->s + t->n - open) - 2};
}

/* Chooses the separator of a vector's elements. With a decimal comma, "0,5 1,5" has two elements and "0.5,1.5" has
 * two as well. */
static char separator_of(struct text t, bool decimal_comma)
{
    if (memchr(t.s, ';', t.n)) return ';';
    if (memchr(t.s, '|', t.n)) return '|';
    if (decimal_comma && memchr(t.s, ' ', t.n)) return BY_SPACES;
    return memchr(t.s, ',', t.n) ? ',' : BY_SPACES;
}

/* Returns the length of the first element. */
static size_t element_length(struct text t, char separator)
{
    size_t n = 0;
    while (n < t.n && (separator == BY_SPACES ? !is_space(t.s[n]) : t.s[n] != separator)) n++;
    return n;
}

enum values_result values_element(const struct values_cfg *cfg, struct text t, float *out)
{
    struct value v;
    double number;
    *out = NAN;
    strip(&t, "\"\"''");
    strip_numpy_type(&t);
    enum values_result result = t.n ? values_number(cfg, t, &v) : VALUES_NONE;
    if (result == VALUES_NONE) return VALUES_OK;
    if (result != VALUES_OK) return result;
    if (!value_number(&v, &number)) return VALUES_INVALID;
    *out = (float)number;
    return isfinite(*out) ? VALUES_OK : VALUES_INVALID;
}

struct values_elements values_elements(const struct values_cfg *cfg, struct text t, const char *split)
{
    t = values_trim(t);
    const bool enclosed = strip(&t, "[](){}");
    const bool is_local = !enclosed && values_normalized(cfg) && !strchr(split, ',');
    struct values_elements e = {.separator = BY_SPACES, .cfg = is_local ? cfg : &point};
    if (!t.n) return e;
    e.rest = t;
    if (split[strspn(split, " \t")] && (!enclosed || memmem(t.s, t.n, split, strlen(split))))
        e.split = split;
    else if (enclosed)
        e.separator = separator_of(t, false);
    /* Python prints a tuple of one number as (1,). */
    if (enclosed && t.s[-1] == '(' && t.s[t.n - 1] == ',') e.rest.n--;
    return e;
}

bool values_next_element(struct values_elements *e, struct text *element)
{
    const struct text t = e->rest;
    if (!t.s) return false;
    const size_t width = e->split ? strlen(e->split) : 1;
    const char *end = e->split ? memmem(t.s, t.n, e->split, width) : t.s + element_length(t, e->separator);
    const size_t n = end ? (size_t)(end - t.s) : t.n;
    *element = values_trim((struct text){t.s, n});
    strip(element, "\"\"''");
    e->rest = n < t.n ? (struct text){t.s + n + width, t.n - n - width} : (struct text){0};
    if (n < t.n && !e->split) e->rest = values_trim(e->rest);
    return true;
}

struct values_vector values_vector(const struct values_cfg *cfg, struct text t, size_t width, float *out)
{
    struct values_vector v = {.result = VALUES_OK};
    t = values_trim(t);
    bool enclosed = strip(&t, "[](){}");
    /* Accepts [[1, 2]] for [1, 2], since an embedding model that is called on one text often returns a matrix with
     * one row. */
    if (enclosed && t.n && !memchr(t.s + 1, '[', t.n - 1)) strip(&t, "[]");
    if (!t.n) return v;
    bool comma = !enclosed && values_normalized(cfg) && cfg->decimal == DECIMAL_COMMA;
    char separator = separator_of(t, comma);
    if (!comma || separator == ',') cfg = &point;
    for (;;) {
        size_t n = element_length(t, separator);
        float surplus;
        v.element = values_trim((struct text){t.s, n});
        v.result = values_element(cfg, v.element, v.n < width ? &out[v.n] : &surplus);
        v.n++;
        if (v.result != VALUES_OK || n == t.n) return v;
        t = (struct text){t.s + n + 1, t.n - n - 1};
        if (separator == BY_SPACES) t = values_trim(t);
    }
}
