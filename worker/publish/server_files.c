/* A WIRE_VERSION_FILES has its action, the type of the stored rows, a folder and a list of parts.
 * A part travels as {id, bytes, first bucket, end of the buckets}.
 * The replies are:
 *
 *   SUBTRACT  the number of keys of each table
 *   WRITE     the part that the server has written
 *   FORGET    nothing; the server has freed its lists */
#include "worker/publish/server_files.h"

#include <stdio.h>

enum action { SUBTRACT, WRITE, FORGET };

static void put_part(struct buffer *b, const struct chain_part *part)
{
    wire_put_text(b, part->file.id);
    wire_put(b, part->file.bytes);
    wire_put(b, part->buckets.first);
    wire_put(b, part->buckets.end);
}

static void get_part(struct wire_reader *r, struct chain_part *part)
{
    wire_get_text(r, part->file.id, sizeof part->file.id);
    part->file.bytes = wire_get(r);
    part->buckets.first = wire_get(r);
    part->buckets.end = wire_get(r);
    if (part->buckets.first >= part->buckets.end || part->buckets.end > N_BUCKETS) r->bad = true;
}

/* ---- the leader ---- */

struct files_request {
    enum action action;
    const char *folder;
    struct row_chain chain; /* the published files, for a request to drop the rows that equal theirs */
};

static void put_request(const void *request, struct buffer *b)
{
    const struct files_request *q = request;
    wire_put(b, q->action);
    wire_put(b, q->chain.shape->type);
    wire_put_text(b, q->folder);
    wire_put(b, q->chain.n);
    for (size_t i = 0; i < q->chain.n; i++) put_part(b, &q->chain.parts[i]);
}

enum status server_files_subtract(struct client *c, const struct row_chain *chain, size_t n_tables, uint64_t *counts,
                                  struct error *err)
{
    const struct files_request request = {SUBTRACT, chain->folder->dir, *chain};
    TRY(client_version_files(c, put_request, &request, err));
    for (size_t i = 0; i < client_n_servers(c); i++) {
        struct wire_reader *r = client_version_reply(c, i);
        for (size_t t = 0; t < n_tables; t++) *counts++ = wire_get(r);
        TRY(wire_close(r, err));
    }
    return ST_OK;
}

enum status server_files_write(struct client *c, const struct row_shape *shape, const char *temp,
                               struct chain_part *out, struct error *err)
{
    struct files_request request = {WRITE, temp, {.shape = shape}};
    TRY(client_version_files(c, put_request, &request, err));
    for (size_t i = 0; i < client_n_servers(c); i++) {
        get_part(client_version_reply(c, i), &out[i]);
        TRY(wire_close(client_version_reply(c, i), err));
    }
    request.action = FORGET;
    return client_version_files(c, put_request, &request, err);
}

/* ---- a server ---- */

static enum status answer_subtract(const struct listed_rows *rows, const struct files_request *q, struct buffer *reply,
                                   struct error *err)
{
    struct version_folder folder;
    struct row_chain chain = q->chain;
    chain.folder = &folder;
    TRY(version_folder_init(&folder, q->folder, "publish", err));
    TRY(row_slice_subtract(rows, &chain, err));
    for (size_t t = 0; t < rows->n_tables; t++) wire_put(reply, rows->tables[t].n);
    return ST_OK;
}

static enum status answer_write(const struct listed_rows *rows, size_t server, const struct files_request *q,
                                struct buffer *reply, struct error *err)
{
    char path[PATH_MAX + 32];
    struct chain_part part;
    snprintf(path, sizeof path, "%s/" ROW_SLICE_FILE, q->folder, server);
    TRY(row_slice_write(rows, q->chain.shape->type, path, &part, err));
    put_part(reply, &part);
    return ST_OK;
}

static enum status answer(const struct listed_rows *rows, size_t server, const struct files_request *q,
                          struct buffer *reply, struct error *err)
{
    wire_begin_reply(reply, ST_OK, NULL);
    if (q->action == SUBTRACT) return answer_subtract(rows, q, reply, err);
    if (q->action == WRITE) return answer_write(rows, server, q, reply, err);
    for (size_t t = 0; t < rows->n_tables; t++) {
        mem_free(rows->tables[t].keys);
        rows->tables[t] = (struct listed_keys){0};
    }
    return ST_OK;
}

enum status server_files_answer(const struct listed_rows *rows, size_t server, struct wire_reader *r,
                                struct buffer *reply, struct error *err)
{
    char folder[PATH_MAX];
    struct chain_part parts[PARTS_MAX_OF_ROWS];
    const uint64_t action = wire_get(r), type = wire_get(r);
    wire_get_text(r, folder, sizeof folder);
    const uint64_t n = wire_get(r);
    bool is_row_type = type == SECTION_F32 || type == SECTION_F16 || type == SECTION_I8;
    if (action > FORGET || !is_row_type || n > PARTS_MAX_OF_ROWS) r->bad = true;
    for (size_t i = 0; !r->bad && i < n; i++) get_part(r, &parts[i]);
    const struct row_shape shape = {.type = (enum section_type)type};
    const struct files_request request = {(enum action)action, folder, {NULL, &shape, parts, n}};
    TRY(wire_close(r, err));
    return answer(rows, server, &request, reply, err);
}
