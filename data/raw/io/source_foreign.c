/* A table of magic numbers and file name endings. */
#include "data/raw/io/source_foreign.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#define MAGIC(bytes) bytes, sizeof(bytes) - 1

struct foreign_format {
    const char *name;
    const char *command; /* a command that prints the file as text; NULL: the rows need a conversion */
    const char *ending;  /* the suffix of the file's name, which identifies a format without a magic number */
    size_t offset;
    const char *magic;
    size_t n_magic;
};

static const struct foreign_format formats[] = {
    {"a tar archive", "tar, -xOf", NULL, 257, MAGIC("ustar")},
    {"a zip archive", "unzip, -p", NULL, 0, MAGIC("PK\3\4")},
    {"a 7z archive", "7z, e, -so", NULL, 0, MAGIC("7z\xbc\xaf\x27\x1c")},
    {"a RAR archive", "unrar, p, -inul", NULL, 0, MAGIC("Rar!\x1a\x07")},
    {"compressed with compress (.Z)", "gzip, -dc", NULL, 0, MAGIC("\x1f\x9d")},
    {"compressed with lzop", "lzop, -dc", NULL, 0, MAGIC("\x89LZO")},
    {"compressed with lzip", "lzip, -dc", NULL, 0, MAGIC("LZIP\1")},
    {"compressed with Snappy", "snzip, -dc", NULL, 0, MAGIC("\xff\6\0\0sNaPpY")},
    {"compressed with lzma", "xz, -dc", ".lzma", 0, MAGIC("\x5d\0")},
    {"compressed with Brotli", "brotli, -dc", ".br", 0, MAGIC("")},
    {"compressed with Hadoop's Snappy codec", "hadoop, fs, -text", ".snappy", 0, MAGIC("\0")},
    {"compressed with Hadoop's LZ4 codec", "hadoop, fs, -text", ".lz4", 0, MAGIC("\0")},
    {"compressed with zlib", "pigz, -dzc", ".deflate", 0, MAGIC("\x78")},
    {"compressed with zlib", "pigz, -dzc", NULL, 0, MAGIC("\x78\x9c")},
    {"compressed with zlib", "pigz, -dzc", NULL, 0, MAGIC("\x78\xda")},
    {"a Hadoop sequence file", NULL, NULL, 0, MAGIC("SEQ\6")},
    {"an Avro file", NULL, NULL, 0, MAGIC("Obj\1")},
    {"an ORC file", NULL, NULL, 0, MAGIC("ORC")},
    {"an Arrow (Feather) file", NULL, NULL, 0, MAGIC("ARROW1\0\0")},
    {"an Arrow stream", NULL, NULL, 0, MAGIC("\xff\xff\xff\xff")},
    {"a Python pickle", NULL, NULL, 0, MAGIC("\x80\4\x95")},
    {"a Python pickle", NULL, NULL, 0, MAGIC("\x80\5\x95")},
    {"a RecordIO file", NULL, NULL, 0, MAGIC("\x0a\x23\xd7\xce")},
    {"an HDF5 file", NULL, NULL, 0, MAGIC("\x89HDF\r\n")},
    {"a NumPy file", NULL, NULL, 0, MAGIC("\x93NUMPY")},
    {"an SQLite database", NULL, NULL, 0, MAGIC("SQLite format 3\0")},
    {"an Excel workbook", NULL, NULL, 0, MAGIC("\xd0\xcf\x11\xe0\xa1\xb1")},
};

static bool matches(const struct foreign_format *f, const char *path, const char *head, size_t n)
{
    const char *dot = strrchr(path, '.');
    if (f->ending && (!dot || strcmp(dot, f->ending) != 0)) return false;
    return n >= f->offset + f->n_magic && !memcmp(head + f->offset, f->magic, f->n_magic);
}

/* Recognises TFRecord, which has no magic number. A record begins with its length in 8 bytes, and their masked
 * CRC-32C. */
static bool is_tfrecord(const unsigned char *head, size_t n)
{
    uint32_t crc = UINT32_MAX, stored = 0;
    if (n < 12) return false;
    for (size_t i = 0; i < 8; i++) {
        crc ^= head[i];
        for (int bit = 0; bit < 8; bit++) crc = crc & 1 ? crc >> 1 ^ 0x82f63b78 : crc >> 1;
    }
    for (size_t i = 0; i < 4; i++) stored |= (uint32_t)head[8 + i] << 8 * i;
    return stored == (~crc >> 15 | ~crc << 17) + 0xa282ead8;
}

enum status source_foreign_check(const char *path, const char *head, size_t n, struct error *err)
{
    /* The remaining signs of a format are weak: a text file could also begin with "ORC", or have any suffix. So they
     * count only for a binary file, one with a zero byte among its first 4096. */
    enum { BINARY_WITHIN = 4096 };
    if (!memchr(head, '\0', n < BINARY_WITHIN ? n : BINARY_WITHIN)) return ST_OK;
    if (is_tfrecord((const unsigned char *)head, n)) {
        error_set(err, ST_DATA, "%s: the file is a TFRecord file, which mtps does not read", path);
        return error_hint(err, ST_DATA,
                          "set data.command to a program that prints its rows, such as "
                          "the one in docs/train/sources.md#tfrecord");
    }
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++) {
        const struct foreign_format *f = &formats[i];
        if (!matches(f, path, head, n)) continue;
        error_set(err, ST_DATA, "%s: the file is %s, which mtps does not read", path, f->name);
        if (f->command)
            return error_hint(err, ST_DATA, "unpack it first, or set data.command: [%s, \"{file}\"]", f->command);
        return error_hint(err, ST_DATA,
                          "convert it to Parquet or CSV, or set data.command to a "
                          "program that prints its rows");
    }
    return ST_OK;
}
