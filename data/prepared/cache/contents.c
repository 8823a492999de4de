#include "data/prepared/cache/contents.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"

enum {
    TIMES = 8, /* that hosts may see one file with */
    SETTLED_S =
        3, /* a file changed later than this may change again within the same second */
    TEXT_BYTES = 1024
};
static const char format[] = "mtps contents 2";

/* One file's line: format, size, sample, hash, times. */
struct memo {
    uint64_t bytes, sample;
    struct source_hash hash;
    int64_t times[TIMES]; /* [n_times], newest first */
    size_t n_times;
};

static void memo_path(const char *cache, const char *path, char *out, size_t size)
{
    snprintf(out, size, "%s/contents-%016" PRIx64, cache,
             hash_bytes(path, strlen(path), 0));
}

static bool parse(const char *text, struct memo *m)
{
    int at = 0;
    size_t length = sizeof format - 1;
    if (strncmp(text, format, length) != 0 ||
        sscanf(text + length, " %" SCNu64 " %" SCNx64 " %" SCNx64 " %" SCNx64 "%n",
               &m->bytes, &m->sample, &m->hash.a, &m->hash.b, &at) != 4)
        return false;
    text += length + (size_t)at;
    for (m->n_times = 0; m->n_times < TIMES; m->n_times++) {
        char *end;
        m->times[m->n_times] = strtoll(text, &end, 10);
        if (end == text) break;
        text = end;
    }
    return true;
}

/* NEW when there is none; CHANGED for one that is not of this form. */
static enum contents read_memo(const char *memo, struct memo *m)
{
    char *text;
    size_t n;
    if (file_read_all(memo, &text, &n, TEXT_BYTES, NULL) != ST_OK)
        return file_exists(memo) ? CONTENTS_CHANGED : CONTENTS_NEW;
    bool ok = parse(text, m);
    mem_free(text);
    return ok ? CONTENTS_KNOWN : CONTENTS_CHANGED;
}

static void write_memo(const char *memo, const struct memo *m)
{
    char text[TEXT_BYTES];
    int n = snprintf(text, sizeof text,
                     "%s %" PRIu64 " %016" PRIx64 " %016" PRIx64 " %016" PRIx64, format,
                     m->bytes, m->sample, m->hash.a, m->hash.b);
    for (size_t i = 0; i < m->n_times; i++)
        n += snprintf(text + n, sizeof text - (size_t)n, " %" PRId64, m->times[i]);
    text[n++] = '\n';
    /* Only a help for the next time: failing to write it does not matter. */
    if (file_write_atomic(memo, text, (size_t)n, NULL) != ST_OK) unlink(memo);
}

static bool has_time(const struct memo *m, int64_t time)
{
    size_t i = 0;
    while (i < m->n_times && m->times[i] != time) i++;
    return i < m->n_times;
}

enum contents contents_recall(const char *cache, const char *path,
                              struct source_hash *hash)
{
    char file[4200];
    struct memo m;
    struct stat s;
    uint64_t sample;
    memo_path(cache, path, file, sizeof file);
    enum contents found = read_memo(file, &m);
    if (found != CONTENTS_KNOWN) return found;
    if (stat(path, &s) || (uint64_t)s.st_size != m.bytes ||
        !has_time(&m, s.st_mtim.tv_sec) || !source_sample(path, &sample) ||
        sample != m.sample)
        return CONTENTS_CHANGED;
    *hash = m.hash;
    return CONTENTS_KNOWN;
}

void contents_remember(const char *cache, const char *path, const struct stat *before,
                       const struct source_hash *hash)
{
    char file[4200];
    struct stat s;
    struct memo old, m = {.bytes = (uint64_t)before->st_size, .hash = *hash};
    if (stat(path, &s) || s.st_size != before->st_size ||
        s.st_mtim.tv_sec != before->st_mtim.tv_sec ||
        s.st_mtim.tv_nsec != before->st_mtim.tv_nsec || !source_sample(path, &m.sample))
        return;
    memo_path(cache, path, file, sizeof file);
    /* Without a time it says that the file was read, and is looked at whole once more. */
    if (llabs((long long)(time(NULL) - s.st_mtim.tv_sec)) > SETTLED_S)
        m.times[m.n_times++] = s.st_mtim.tv_sec;
    bool same = read_memo(file, &old) == CONTENTS_KNOWN && old.bytes == m.bytes &&
                old.hash.a == hash->a && old.hash.b == hash->b;
    for (size_t i = 0; same && i < old.n_times && m.n_times < TIMES; i++)
        if (!has_time(&m, old.times[i])) m.times[m.n_times++] = old.times[i];
    write_memo(file, &m);
}
