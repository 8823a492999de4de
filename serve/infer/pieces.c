#include "serve/infer/pieces.h"

#include <stdio.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "serve/infer/bundle_layout.h"
#include "serve/infer/damage.h"

enum status pieces_open(struct bundle *b, struct bundle_section *s, struct error *err)
{
    char name[sizeof BUNDLE_CHECKS + BUNDLE_MAX_NAME];
    snprintf(name, sizeof name, BUNDLE_CHECKS "%s", s->name);
    const struct bundle_section *sums = bundle_find(b, name);
    if (!sums) return ST_OK;
    if (sums->type != SECTION_U32 || sums->cols || sums->rows != bundle_most_pieces(s->bytes))
        return error_set(err, ST_DATA, "%s: section %s has an unexpected type or shape", b->path, name);
    struct bundle_pieces *p = arena_take(b->arena, 1, sizeof *p);
    _Atomic uint64_t *checked = arena_take(b->arena, sums->rows / 64 + 1, sizeof *checked);
    if (!p || !checked) return mem_error(err, b->path, sums->rows / 8);
    *p = (struct bundle_pieces){.data = s->data,
                                .row_bytes = (s->cols ? s->cols : 1) * section_type_bytes(s->type),
                                .lead = s->offset % BUNDLE_PIECE,
                                .checked = checked,
                                .sums = sums->data,
                                .file = b,
                                .section = s};
    s->pieces = p;
    return ST_OK;
}

/* ---- reading ---- */

/* Advises the kernel about these pages. That only saves time, so a failure is ignored. */
static void advise(const unsigned char *data, size_t bytes, int advice)
{
    size_t lead = (uintptr_t)data & ((size_t)getpagesize() - 1);
    (void)madvise((void *)(data - lead), lead + bytes, advice);
}

void pieces_expect_random_use(const struct bundle_pieces *p)
{
    advise(p->data, p->section->bytes, MADV_RANDOM);
}

void pieces_start_reading(const struct bundle_pieces *p, size_t row)
{
    advise(p->data + row * p->row_bytes, p->row_bytes, MADV_WILLNEED);
}

void pieces_ask_rows(const struct bundle_pieces *p, size_t first, size_t n, bool may_be_evicted)
{
    if (may_be_evicted || !pieces_are_checked(p, first) || !pieces_are_checked(p, first + n - 1))
        advise(p->data + first * p->row_bytes, n * p->row_bytes, MADV_WILLNEED);
}

/* Goes by the process's count of reads from disk, which answers for all pages at once. Asking the kernel for a page,
 * or whether it is in memory, costs a system call each time. */
bool pieces_may_be_evicted(void)
{
    enum { MILLISECONDS_BETWEEN_LOOKS = 50 };
    static _Atomic int64_t next_look;
    static atomic_long reads_at_last_look;
    static atomic_bool has_read;
    int64_t now = clock_milliseconds(), due = atomic_load(&next_look);
    struct rusage use;
    if (now >= due && atomic_compare_exchange_strong(&next_look, &due, now + MILLISECONDS_BETWEEN_LOOKS) &&
        getrusage(RUSAGE_SELF, &use) == 0) {
        long reads = use.ru_majflt + use.ru_inblock;
        atomic_store(&has_read, atomic_exchange(&reads_at_last_look, reads) != reads);
    }
    return atomic_load(&has_read);
}

/* ---- checking ---- */

/* Describes one checksummed block of a section as a section of its own. */
static struct bundle_section piece_at(const struct bundle_pieces *p, size_t piece)
{
    const struct bundle_section *s = p->section;
    uint64_t begin = piece ? piece * BUNDLE_PIECE - p->lead : 0;
    uint64_t end = (piece + 1) * BUNDLE_PIECE - p->lead;
    return (struct bundle_section){.type = s->type,
                                   .offset = s->offset + begin,
                                   .bytes = (end < s->bytes ? end : s->bytes) - begin,
                                   .data = p->data + begin};
}

static bool matches_sum(const struct bundle_pieces *p, size_t piece)
{
    const struct bundle_section s = piece_at(p, piece);
    return bundle_piece_sum(s.data, s.bytes) == p->sums[piece];
}

bool pieces_check(const struct bundle_pieces *p, size_t row, struct piece_damage *damage)
{
    return pieces_check_rows(p, row, 1, damage);
}

bool pieces_check_rows(const struct bundle_pieces *p, size_t first, size_t n, struct piece_damage *damage)
{
    size_t begin = p->lead + first * p->row_bytes;
    size_t last = (begin + n * p->row_bytes - 1) / BUNDLE_PIECE;
    for (size_t piece = begin / BUNDLE_PIECE; piece <= last; piece++) {
        if (pieces_has_bit(p, piece)) continue;
        const struct bundle_section s = piece_at(p, piece);
        if (!matches_sum(p, piece) || !bundle_is_finite(&s)) {
            *damage = (struct piece_damage){p, piece};
            damage_note_piece(p->file, s.offset);
            return false;
        }
        atomic_fetch_or_explicit(&p->checked[piece / 64], UINT64_C(1) << piece % 64, memory_order_relaxed);
    }
    return true;
}

bool pieces_find_change(const struct bundle_pieces *p, uint64_t *offset)
{
    for (size_t piece = 0; piece < bundle_most_pieces(p->section->bytes); piece++) {
        if (!pieces_has_bit(p, piece) || matches_sum(p, piece)) continue;
        *offset = piece_at(p, piece).offset;
        return true;
    }
    return false;
}

enum status pieces_report(struct piece_damage damage, struct error *err)
{
    const struct bundle_pieces *p = damage.of;
    if (!p) return ST_OK;
    const struct bundle_section s = piece_at(p, damage.piece);
    error_set(err, ST_IO, "%s: section %s: the %llu bytes at offset %llu %s; the bundle is corrupt", p->file->path,
              p->section->name, (unsigned long long)s.bytes, (unsigned long long)s.offset,
              matches_sum(p, damage.piece) ? "contain a number that is not finite" : "do not match their checksum");
    return error_hint(err, ST_IO, "copy or export the bundle again");
}
