#include "data/prepared/write/parcel.h"

#include <string.h>

#include "common/base/mem.h"

void *parcel_grow(struct parcel *p, size_t n)
{
    if (p->failed) return NULL;
    if (p->n + n >= p->max) {
        size_t max = 2 * (p->n + n) + 1;
        char *bytes = mem_resize(p->bytes, max, 1);
        p->failed = !bytes;
        if (!bytes) return NULL;
        p->bytes = bytes;
        p->max = max;
    }
    p->n += n;
    return p->bytes + p->n - n;
}

void parcel_put(struct parcel *p, const void *bytes, size_t n)
{
    void *to = parcel_grow(p, n);
    if (to && n) memcpy(to, bytes, n);
}

void parcel_put_number(struct parcel *p, uint64_t number)
{
    parcel_put(p, &number, sizeof number);
}

const char *parcel_view(struct parcel_reader *r, size_t n)
{
    r->failed |= n > r->left;
    if (r->failed) return NULL;
    r->left -= n;
    r->at += n;
    return r->at - n;
}

void parcel_get(struct parcel_reader *r, void *to, size_t n)
{
    if (!n) return;
    const char *from = parcel_view(r, n);
    if (from)
        memcpy(to, from, n);
    else
        memset(to, 0, n);
}

uint64_t parcel_get_number(struct parcel_reader *r)
{
    uint64_t number;
    parcel_get(r, &number, sizeof number);
    return number;
}
