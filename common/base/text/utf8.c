#include "common/base/text/utf8.h"

size_t utf8_put(uint32_t code, char *out)
{
    if (code < 0x80) {
        out[0] = (char)code;
        return 1;
    }
    size_t n = code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    for (size_t i = n; i-- > 1; code >>= 6) out[i] = (char)(0x80 | (code & 0x3f));
    out[0] = (char)(code | (0xf00u >> n & 0xffu)); /* n ones, then a zero */
    return n;
}

static size_t columns_of(uint32_t code)
{
    static const struct {
        uint32_t first, last, columns;
    } ranges[] = {
        {0x0300, 0x036f, 0},   {0x0591, 0x05bd, 0},   {0x064b, 0x065f, 0},   {0x0900, 0x0902, 0},
        {0x093c, 0x093c, 0},   {0x0941, 0x0948, 0},   {0x094d, 0x094d, 0},   {0x0e31, 0x0e31, 0},
        {0x0e34, 0x0e3a, 0},   {0x0e47, 0x0e4e, 0},   {0x1100, 0x115f, 2},   {0x1160, 0x11ff, 0},
        {0x200b, 0x200f, 0},   {0x2e80, 0x3098, 2},   {0x3099, 0x309a, 0},   {0x309b, 0xa4cf, 2},
        {0xac00, 0xd7a3, 2},   {0xf900, 0xfaff, 2},   {0xfe00, 0xfe0f, 0},   {0xfe30, 0xfe6f, 2},
        {0xff01, 0xff60, 2},   {0xffe0, 0xffe6, 2},   {0x1f300, 0x1f6ff, 2}, {0x1f900, 0x1faff, 2},
        {0x20000, 0x3fffd, 2}};
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges && code >= ranges[i].first; i++)
        if (code <= ranges[i].last) return ranges[i].columns;
    return 1;
}

/* Gives the bytes of the first character, and adds its columns. */
static size_t measure_first(const char *text, size_t *columns)
{
    const unsigned char *s = (const unsigned char *)text;
    size_t n = *s < 0xc2 || *s > 0xf4 ? 1 : *s < 0xe0 ? 2 : *s < 0xf0 ? 3 : 4, i = 1;
    uint32_t code = *s & (0x7fu >> n);
    for (; i < n && (s[i] & 0xc0) == 0x80; i++) code = code << 6 | (s[i] & 0x3fu);
    *columns += i == n ? columns_of(code) : 1;
    return i == n ? n : 1;
}

size_t utf8_columns(const char *text)
{
    size_t columns = 0;
    while (*text) text += measure_first(text, &columns);
    return columns;
}

size_t utf8_fit(const char *text, size_t columns)
{
    size_t at = 0;
    for (size_t used = 0; text[at];) {
        size_t n = measure_first(text + at, &used);
        if (used > columns) break;
        at += n;
    }
    return at;
}
