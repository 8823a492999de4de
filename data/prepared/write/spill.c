#include "data/prepared/write/spill.h"

#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "data/prepared/write/prepare_spool.h"

enum { RECORD = 1 << 20, NAME = 64 }; /* bytes */

enum status spill_add(struct spill *s, const char *dir, const void *bytes, size_t n,
                      struct error *err)
{
    if (!s->tail) s->tail = mem_alloc(RECORD);
    if (!s->tail) return mem_error(err, "temporary file", RECORD);
    for (size_t done = 0; done < n;) {
        size_t at = s->bytes % RECORD,
               some = n - done < RECORD - at ? n - done : RECORD - at;
        memcpy(s->tail + at, (const char *)bytes + done, some);
        done += some;
        s->bytes += some;
        if (s->bytes % RECORD) continue;
        if (!s->spool) TRY(spool_create(dir, &s->spool, err));
        TRY(spool_write(s->spool, spool_records(s->spool),
                        &(struct iovec){s->tail, RECORD}, 1, err));
    }
    return ST_OK;
}

enum status spill_write(struct spill *s, struct h5 *h5, const char *name, enum dtype type,
                        struct error *err)
{
    size_t size = dtype_bytes(type), tail = s->bytes % RECORD / size;
    if (!s->spool) return h5_write(h5, name, type, tail, 0, tail ? s->tail : "", err);
    struct h5_data *d;
    struct spool_record record = {0};
    TRY(h5_data_create_full(h5, name, type, s->bytes / size, 0, RECORD / size, &d, err));
    enum status st = ST_OK;
    for (uint64_t i = 0; i < spool_records(s->spool) && st == ST_OK; i++) {
        st = spool_read(s->spool, i, &record, err);
        if (st == ST_OK)
            st = h5_data_append(d, record.parts[0].iov_base, RECORD / size, err);
    }
    if (st == ST_OK && tail) st = h5_data_append(d, s->tail, tail, err);
    spool_record_close(&record);
    h5_data_close(d);
    return st;
}

void spill_close(struct spill *s)
{
    spool_destroy(s->spool);
    mem_free(s->tail);
    *s = (struct spill){0};
}

/* ---- texts ---- */

static enum status add_offset(struct text_spill *s, const char *dir, struct error *err)
{
    return spill_add(&s->offsets, dir, &s->bytes.bytes, sizeof s->bytes.bytes, err);
}

enum status text_spill_add(struct text_spill *s, const char *dir, struct text t,
                           struct error *err)
{
    s->n++;
    TRY(add_offset(s, dir, err));
    return spill_add(&s->bytes, dir, t.s, t.n, err);
}

static const char *part_name(const char *name, const char *part, char out[NAME])
{
    snprintf(out, NAME, "%s/%s", name, part);
    return out;
}

enum status text_spill_write(struct text_spill *s, const char *dir, struct h5 *h5,
                             const char *name, struct error *err)
{
    char part[NAME];
    TRY(add_offset(s, dir, err));
    TRY(spill_write(&s->bytes, h5, part_name(name, "bytes", part), DTYPE_U8, err));
    return spill_write(&s->offsets, h5, part_name(name, "offsets", part), DTYPE_U64, err);
}

void text_spill_close(struct text_spill *s)
{
    spill_close(&s->bytes);
    spill_close(&s->offsets);
}

static enum status damaged(struct error *err)
{
    return error_set(
        err, ST_NOINPUT,
        "prepared data is damaged: the offsets of its stored texts are invalid");
}

static enum status read_page(struct text_page *p, struct h5_data *offsets,
                             struct h5_data *bytes, size_t most, struct error *err)
{
    if (h5_data_rows(offsets) <= p->first || h5_data_cols(offsets) || h5_data_cols(bytes))
        return damaged(err);
    size_t left = h5_data_rows(offsets) - 1 - p->first, n = left < most ? left : most;
    TRY(ARRAY_NEED(p->offsets, p->offsets_room, n + 1, "kept texts", err));
    uint64_t *o = p->offsets;
    TRY(h5_data_read(offsets, p->first, n + 1, o, err));
    bool ok = o[n] <= h5_data_rows(bytes);
    for (size_t i = 0; ok && i < n; i++) ok = o[i] <= o[i + 1];
    if (!ok) return damaged(err);
    TRY(ARRAY_NEED(p->bytes, p->bytes_room, o[n] - o[0] + 1, "kept texts", err));
    p->n = n;
    return h5_data_read(bytes, o[0], o[n] - o[0], p->bytes, err);
}

enum status text_page_read(struct text_page *p, struct h5 *h5, const char *name,
                           size_t first, size_t most, struct error *err)
{
    char part[NAME];
    struct h5_data *offsets, *bytes = NULL;
    p->n = 0;
    p->first = first;
    TRY(h5_data_open(h5, part_name(name, "offsets", part), DTYPE_U64, &offsets, err));
    enum status st =
        h5_data_open(h5, part_name(name, "bytes", part), DTYPE_U8, &bytes, err);
    if (st == ST_OK) st = read_page(p, offsets, bytes, most, err);
    if (st != ST_OK) text_page_close(p);
    h5_data_close(offsets);
    h5_data_close(bytes);
    return st;
}

void text_page_close(struct text_page *p)
{
    mem_free(p->bytes);
    mem_free(p->offsets);
    *p = (struct text_page){0};
}
