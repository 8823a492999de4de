#include "data/writer/row_file.h"

#include <archive.h>
#include <archive_entry.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/text/json_quote.h"
#include "common/base/text/raw_text.h"
#include "common/store/output.h"
#include "data/raw/parquet/parquet_decoder.h"
#include "data/raw/parquet/raw_parquet.h"

struct row_file {
    const struct row_table *table;
    struct output *output;
    struct archive *compressor;         /* NULL for gzip, whose blocks the encoders compress in parallel */
    struct parquet_connection *parquet; /* the process that writes Parquet, or NULL */
    bool has_header;
};

/* ---- compression ---- */

static la_ssize_t put_compressed(UNUSED struct archive *a, void *file, const void *bytes, size_t n)
{
    const struct row_file *f = file;
    fwrite(bytes, 1, n, output_stream(f->output)); /* output_status() reports a failure */
    return (la_ssize_t)n;
}

static enum status cannot_compress(const struct row_file *f, struct error *err)
{
    const char *why = f->compressor ? archive_error_string(f->compressor) : NULL;
    return error_set(err, ST_IO, "%s: cannot compress it: %s", f->table->form.path, why ? why : "out of memory");
}

static enum status open_compressor(struct row_file *f, struct error *err)
{
    static const int filters[] = {[ROWS_ZSTD] = ARCHIVE_FILTER_ZSTD,
                                  [ROWS_XZ] = ARCHIVE_FILTER_XZ,
                                  [ROWS_BZIP2] = ARCHIVE_FILTER_BZIP2,
                                  [ROWS_LZ4] = ARCHIVE_FILTER_LZ4};
    struct archive *a = f->compressor = archive_write_new();
    struct archive_entry *entry = archive_entry_new();
    if (entry) archive_entry_set_filetype(entry, AE_IFREG);
    const bool ok = a && entry && archive_write_add_filter(a, filters[f->table->form.compression]) == ARCHIVE_OK &&
                    archive_write_set_filter_option(a, NULL, "compression-level", "1") == ARCHIVE_OK &&
                    archive_write_set_format_raw(a) == ARCHIVE_OK &&
                    archive_write_set_bytes_in_last_block(a, 1) == ARCHIVE_OK &&
                    archive_write_open(a, f, NULL, put_compressed, NULL) == ARCHIVE_OK &&
                    archive_write_header(a, entry) == ARCHIVE_OK;
    archive_entry_free(entry);
    return ok ? ST_OK : cannot_compress(f, err);
}

/* ---- Parquet ---- */

static void put_bytes(void *buffer, const char *bytes, size_t n)
{
    buffer_add(buffer, bytes, n);
}

static enum status open_parquet(struct row_file *f, struct error *err)
{
    static const char *const types[] = {
        [ROW_TEXT] = "string",   [ROW_ID] = "string",     [ROW_COUNT] = "int64", [ROW_KEY] = "uint64",
        [ROW_FLOAT] = "float32", [ROW_VECTOR] = "vector", [ROW_COPY] = "copy"};
    const struct row_table *t = f->table;
    struct buffer request = {0};
    size_t n_copies = 0;
    buffer_puts(&request, "{\"write\": [");
    for (size_t i = 0; i < t->n_columns; i++) {
        buffer_puts(&request, i ? ", [" : "[");
        (void)json_quote(raw_text_of(t->columns[i].name), JSON_QUOTE_VALID, put_bytes, &request);
        buffer_printf(&request, ", \"%s\"]", types[t->columns[i].type]);
        n_copies += t->columns[i].type == ROW_COPY;
    }
    buffer_puts(&request, "], \"types\": \"");
    enum status st = n_copies ? raw_parquet_put_types(t->form.input, t->form.copied, n_copies, &request, err) : ST_OK;
    buffer_puts(&request, "\"}");
    if (st == ST_OK && request.failed) st = mem_error(err, "columns", request.n);
    if (st == ST_OK) {
        st = parquet_decoder_ask(fileno(output_stream(f->output)), (struct text){request.text, request.n}, &f->parquet,
                                 err);
        if (st != ST_OK) error_wrap(err, st, "%s", t->form.path);
    }
    buffer_close(&request);
    return st;
}

static enum status parquet_failed(const struct row_file *f, struct text why, struct error *err)
{
    char line[400] = "the process of pyarrow has ended";
    if (why.n) raw_text_print(why, 200, line, sizeof line);
    return error_set(err, ST_IO, "%s: cannot write it: %s", f->table->form.path, line);
}

static enum status end_parquet(struct row_file *f, struct error *err)
{
    static const uint64_t empty_block[2] = {0};
    struct parquet_message m;
    const char *bytes;
    TRY(row_file_write(f, (struct text){(const char *)empty_block, sizeof empty_block}, err));
    if (!parquet_decoder_next(f->parquet, &m, &bytes)) return parquet_failed(f, (struct text){0}, err);
    if (m.kind != MESSAGE_END) return parquet_failed(f, (struct text){bytes, m.bytes}, err);
    if (m.bytes) log_line(LOG_WARN, "data", "%.*s", (int)m.bytes, bytes); /* the writer's warning */
    return ST_OK;
}

/* ---- all formats ---- */

enum status row_file_open(const struct row_table *table, struct row_file **out, struct error *err)
{
    struct row_file *f = mem_zeroed(1, sizeof *f);
    if (!f) return mem_error(err, table->form.path, sizeof *f);
    f->table = table;
    enum status st = output_open(table->form.path, &f->output, err);
    if (st == ST_OK && table->form.compression > ROWS_GZIP) st = open_compressor(f, err);
    if (st == ST_OK && table->form.format == ROWS_PARQUET && !table->form.is_bare) st = open_parquet(f, err);
    if (st != ST_OK) return row_file_close(f, st, err);
    *out = f;
    return ST_OK;
}

static enum status write_bytes(struct row_file *f, struct text t, struct error *err)
{
    if (!t.n) return ST_OK;
    if (f->parquet) return parquet_decoder_send(f->parquet, t) ? ST_OK : parquet_failed(f, (struct text){0}, err);
    if (!f->compressor)
        fwrite(t.s, 1, t.n, output_stream(f->output));
    else if (archive_write_data(f->compressor, t.s, t.n) != (la_ssize_t)t.n)
        return cannot_compress(f, err);
    return output_status(f->output, err);
}

static enum status write_header(struct row_file *f, struct error *err)
{
    if (f->has_header) return ST_OK;
    f->has_header = true;
    struct row_encoder e = {.table = f->table};
    row_encoder_header(&e);
    row_encoder_end_block(&e);
    const enum status st = e.bytes.failed ? mem_error(err, "header", e.bytes.n)
                                          : write_bytes(f, (struct text){e.bytes.text, e.bytes.n}, err);
    row_encoder_close(&e);
    return st;
}

enum status row_file_write(struct row_file *f, struct text blocks, struct error *err)
{
    if (blocks.n) TRY(write_header(f, err));
    return write_bytes(f, blocks, err);
}

enum status row_file_take(struct row_file *f, struct row_encoder *e, struct error *err)
{
    if (e->bytes.failed) return mem_error(err, f->table->form.path, e->bytes.n);
    const enum status st = row_file_write(f, (struct text){e->bytes.text, e->bytes.n}, err);
    buffer_clear(&e->bytes);
    return st;
}

/* Writes the end of the file if st is ST_OK, and stops the compressor and pyarrow. A second call does nothing. */
static enum status end_contents(struct row_file *f, enum status st, struct error *err)
{
    if (st == ST_OK) st = write_header(f, err);
    if (st == ST_OK && f->parquet) st = end_parquet(f, err);
    if (st == ST_OK && f->compressor && archive_write_close(f->compressor) != ARCHIVE_OK) st = cannot_compress(f, err);
    if (f->parquet) parquet_decoder_drop(f->parquet);
    archive_write_free(f->compressor);
    f->parquet = NULL;
    f->compressor = NULL;
    return st;
}

enum status row_file_finish(struct row_file *f, struct error *err)
{
    const char *path = f->table->form.path;
    FILE *stream = output_stream(f->output);
    TRY(end_contents(f, ST_OK, err));
    fflush(stream);
    TRY(output_status(f->output, err));
    return output_is_stream(path) || !fsync(fileno(stream)) ? ST_OK : file_error(ST_IO, err, "cannot write it", path);
}

enum status row_file_close(struct row_file *f, enum status st, struct error *err)
{
    st = end_contents(f, st, err);
    if (f->output) st = output_close(f->output, st, err);
    mem_free(f);
    return st;
}
