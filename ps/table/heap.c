/* An allocator with segregated free lists and boundary tags. A freed block merges with its free neighbours, so the
 * small arrays that a growing hash index frees can be reused for larger ones. Each block begins with a header (head):
 *
 *   chunk:  | padding | head | memory | head | memory | ... | head of size 0 | */
#include "ps/table/heap.h"

#include <assert.h>
#include <stdbool.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/red_zone.h"

enum {
    LINE = 64,
    MIN_CHUNK = 64 << 10,
    MAX_CHUNK = 64 << 20, /* the most bytes of a chunk, unless one block needs more */
    /* Heaps use huge pages from this size on. A smaller one fits the TLB without them, and
     * would waste most of its last huge page. */
    HUGE_FROM = 4 << 20,
    IN_USE = 1 /* the bit of heap_block.size that marks an allocated block */
};

struct heap_block {
    size_t size;                        /* the block's bytes, with this header; a multiple of LINE */
    size_t size_before;                 /* the bytes of the block just below this one in memory; 0 if there is none */
    struct heap_block *next, *previous; /* link the free blocks of a bin; a block in use has its memory here */
};

enum { HEAD = offsetof(struct heap_block, next) };

static struct heap_block *block_at(void *base, ptrdiff_t offset)
{
    return (struct heap_block *)(void *)((char *)base + offset);
}

static struct heap_block *block_after(struct heap_block *b)
{
    return block_at(b, (ptrdiff_t)(b->size & ~(size_t)IN_USE));
}

static size_t bin_of(size_t size)
{
    size_t top = 63 - (size_t)__builtin_clzll(size);
    size_t bin = 4 * (top - 6) + (size >> (top - 2) & 3);
    return bin < HEAP_BINS ? bin : HEAP_BINS - 1;
}

static void add_free(struct heap *h, struct heap_block *b, size_t size)
{
    struct heap_block **bin = &h->bins[bin_of(size)];
    b->size = block_at(b, (ptrdiff_t)size)->size_before = size;
    b->previous = NULL;
    b->next = *bin;
    if (b->next) b->next->previous = b;
    *bin = b;
}

static void remove_free(struct heap *h, const struct heap_block *b)
{
    *(b->previous ? &b->previous->next : &h->bins[bin_of(b->size)]) = b->next;
    if (b->next) b->next->previous = b->previous;
}

static struct heap_block *find_free(const struct heap *h, size_t size)
{
    for (size_t bin = bin_of(size); bin < HEAP_BINS; bin++)
        if (h->bins[bin] && h->bins[bin]->size >= size) return h->bins[bin];
    return NULL;
}

/* Adds a chunk, and returns its one free block. Chunks grow with the heap; their pages take memory only once they
 * are used. */
static struct heap_block *add_chunk(struct heap *h, size_t size)
{
    size_t bytes = h->bytes / 4 < MIN_CHUNK ? MIN_CHUNK : h->bytes / 4;
    if (bytes > MAX_CHUNK) bytes = MAX_CHUNK;
    if (bytes < size + LINE) bytes = size + LINE;
    bool huge = h->bytes + bytes >= HUGE_FROM;
    size_t unit = huge ? MEM_HUGE_PAGE : LINE;
    bytes = (bytes + unit - 1) / unit * unit;
    void *chunk = huge ? mem_huge(bytes, 1) : mem_alloc(bytes);
    if (!chunk) return NULL;
    h->bytes += bytes;
    struct heap_block *b = block_at(chunk, LINE - HEAD);
    b->size_before = 0;
    block_at(chunk, (ptrdiff_t)bytes - HEAD)->size = IN_USE;
    add_free(h, b, bytes - LINE);
    return b;
}

void *heap_alloc(struct heap *h, size_t bytes)
{
    if (bytes > SIZE_MAX / 4) return NULL;
    size_t size = (bytes + RED_ZONE + HEAD + LINE - 1) / LINE * LINE;
    struct heap_block *b = find_free(h, size);
    if (!b) b = add_chunk(h, size);
    if (!b) return NULL;
    remove_free(h, b);
    if (b->size > size) {
        struct heap_block *rest = block_at(b, (ptrdiff_t)size);
        red_zone_clear(rest, sizeof *rest);
        rest->size_before = size;
        add_free(h, rest, b->size - size);
    }
    b->size = size | IN_USE;
    h->used += size;
    char *memory = (char *)b + HEAD;
    red_zone_clear(memory, bytes);
    red_zone_mark(memory + bytes, size - HEAD - bytes);
    return memory;
}

/* Frees a block and merges it with its free neighbours. Returns the merged block. */
static struct heap_block *merge_free(struct heap *h, void *memory)
{
    struct heap_block *b = block_at(memory, -HEAD), *after = block_after(b);
    struct heap_block *before = block_at(b, -(ptrdiff_t)b->size_before);
    const size_t size = b->size & ~(size_t)IN_USE;
    h->used -= size;
    red_zone_clear(b, sizeof *b);
    red_zone_mark(b + 1, size - sizeof *b);
    if (!(after->size & IN_USE)) {
        remove_free(h, after);
        after = block_after(after);
    }
    if (!(before->size & IN_USE)) {
        remove_free(h, before);
        b = before;
    }
    add_free(h, b, (size_t)((char *)after - (char *)b));
    return b;
}

static void free_if_chunk(struct heap *h, struct heap_block *b)
{
    if (b->size_before || block_after(b)->size != IN_USE) return;
    remove_free(h, b);
    h->bytes -= b->size + LINE;
    mem_free(block_at(b, HEAD - LINE));
}

void heap_free(struct heap *h, void *memory)
{
    if (memory) free_if_chunk(h, merge_free(h, memory));
}

/* Faults in pages ahead of their use, by allocating the memory that the next blocks would get and freeing it again.
 * Writing the blocks' headers touches each of its huge pages. */
void heap_reserve(struct heap *h, size_t bytes)
{
    enum { PIECE = MEM_HUGE_PAGE / 8, MOST_PIECES = 128 };
    void *pieces[MOST_PIECES];
    size_t n = 0;
    if (h->bytes < HUGE_FROM) return;
    while (n < MOST_PIECES && n < bytes / PIECE && (pieces[n] = heap_alloc(h, PIECE))) n++;
    while (n) merge_free(h, pieces[--n]);
}

void heap_close(struct heap *h)
{
    assert(!h->used);
    for (size_t bin = 0; bin < HEAP_BINS; bin++)
        for (struct heap_block *b = h->bins[bin], *next; b; b = next) {
            next = b->next;
            free_if_chunk(h, b);
        }
}

/* Releases the pages, and also disables huge pages for the range around them. Otherwise the kernel would merge it
 * into huge pages again, which takes the memory back. */
void heap_release(void *memory, size_t bytes)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE), skip = -(uintptr_t)memory % page;
    if (bytes < skip + page) return;
    char *first = (char *)memory + skip;
    size_t n = (bytes - skip) / page * page, before = (uintptr_t)first % MEM_HUGE_PAGE;
    size_t after = -((uintptr_t)first + n) % MEM_HUGE_PAGE;
    (void)madvise(first - before, before + n + after, MADV_NOHUGEPAGE);
    (void)madvise(first, n, MADV_DONTNEED);
}
