/* The packed form has a code of four bits for each word, and then the bytes that the codes ask for:
 *
 *   code      bytes      the word
 *   0         none       is the one *above* it, at the same place in the previous record
 *   1 to 8    so many    differs from that one in these low bytes, as times and row numbers do
 *   9         one        is at this index in a table of recent words
 *   10 to 15  1 to 6     has these high bytes, and then zeros, as a whole number does in a double
 *
 * Zeros follow, so that both sides may always move eight bytes at once. */
#include "data/counters/finished/packing.h"

#include <assert.h>
#include <stdint.h>
#include <string.h>

enum { WORD = sizeof(uint64_t), RECENT = 9, MOST_HIGH_BYTES = 6, N_RECENT = 256 };

static size_t recent_index(uint64_t word)
{
    return word * UINT64_C(0x9e3779b97f4a7c15) >> 56;
}

size_t records_reaching(struct text records, size_t least)
{
    if (records.n <= least) return records.n;
    size_t n = 0;
    while (n < least) n += *(const uint64_t *)(const void *)(records.s + n);
    return n;
}

/* Packs a word that differs from `above`, the word at the same offset in the previous record. Returns its four-bit
 * code, and advances *to. */
static inline unsigned put_word(uint64_t word, uint64_t above, uint64_t *recent, unsigned char **to)
{
    const size_t index = recent_index(word);
    const unsigned high = WORD - (unsigned)__builtin_ctzll(word | UINT64_C(1) << 63) / 8;
    uint64_t bytes = word ^ above;
    unsigned n = WORD - (unsigned)__builtin_clzll(bytes) / 8, code = n;
    if (recent[index] == word) {
        bytes = index;
        n = 1;
        code = RECENT;
    } else if (high < n && high <= MOST_HIGH_BYTES) {
        bytes = word >> 8 * (WORD - high);
        n = high;
        code = RECENT + high;
    }
    recent[index] = word;
    memcpy(*to, &bytes, WORD);
    *to += n;
    return code;
}

void records_pack(struct text records, struct buffer *out)
{
    const uint64_t *words = (const void *)records.s;
    const size_t n = records.n / WORD, n_codes = (n + 1) / 2, before = out->n;
    unsigned char *codes = (void *)buffer_extend(out, n_codes + records.n + 2 * WORD);
    if (!codes) return;
    unsigned char *to = codes + n_codes;
    uint64_t recent[N_RECENT] = {0};
    memset(codes, 0, n_codes);
    for (size_t first = 0, n_above = 0; first < n; first += n_above) {
        const size_t end = first + words[first] / WORD;
        assert(first < end && end <= n);
        for (size_t i = first; i < end; i++) {
            const uint64_t above = i - first < n_above ? words[i - n_above] : 0;
            if (words[i] == above) continue;
            const unsigned code = put_word(words[i], above, recent, &to);
            codes[i / 2] |= (unsigned char)(code << i % 2 * 4);
        }
        n_above = end - first;
    }
    memset(to, 0, 2 * WORD);
    out->n = before + ((size_t)(to - codes) + 2 * WORD - 1) / WORD * WORD;
}

static inline uint64_t take_word(unsigned code, uint64_t above, uint64_t *recent, const unsigned char **from)
{
    static const unsigned char lengths[] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 1, 1, 2, 3, 4, 5, 6};
    if (!code) return above;
    const unsigned n = lengths[code], unused_bits = 8 * (WORD - n);
    uint64_t high;
    memcpy(&high, *from, WORD);
    *from += n;
    high <<= unused_bits;
    const uint64_t low = high >> unused_bits;
    const uint64_t word = code < RECENT ? above ^ low : code == RECENT ? recent[low] : high;
    return recent[recent_index(word)] = word;
}

void records_unpack(const void *packed, void *out, size_t n_bytes)
{
    const size_t n = n_bytes / WORD;
    const unsigned char *codes = packed, *from = codes + (n + 1) / 2;
    uint64_t *words = out, recent[N_RECENT] = {0};
    for (size_t first = 0, n_above = 0; first < n; first += n_above) {
        size_t i = first;
        do {
            const uint64_t above = i - first < n_above ? words[i - n_above] : 0;
            words[i] = take_word(codes[i / 2] >> i % 2 * 4 & 15, above, recent, &from);
        } while (++i < n && i - first < words[first] / WORD);
        n_above = i - first;
    }
}
