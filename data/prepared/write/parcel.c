#include "data/prepared/write/parcel.h"

#include <string.h>

void parcel_put_number(struct buffer *p, uint64_t number)
{
    buffer_add(p, &number, sizeof number);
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
