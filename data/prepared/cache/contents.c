/* Each remembered hash of a raw file has a small cache file of its own, so workers never write the same one. */
#include "data/prepared/cache/contents.h"

#include <stdlib.h>

#include "common/base/clock.h"
#include "common/base/os/file.h"
#include "data/prepared/cache/cache_file.h"

enum {
    MOST_TIMES = 8,
    SETTLED_S = 3 /* a younger file may change again within the same second */
};

struct memo {
    uint64_t bytes, sample;
    struct source_hash hash;
    uint64_t n_times;
    int64_t times[MOST_TIMES]; /* modification times, the newest first */
};

static void memo_path(const struct contents_key *key, char out[PATH_MAX])
{
    struct source_hash name = key->part;
    source_hash_text(&name, key->path);
    cache_path(key->cache, name, ".contents", out);
}

static bool read_memo(const char *path, struct memo *out)
{
    struct buffer b = {0};
    bool found = cache_file_read(path, &b) && b.n == sizeof *out;
    if (found) memcpy(out, b.text, sizeof *out);
    buffer_close(&b);
    return found && out->n_times <= MOST_TIMES;
}

static bool has_time(const struct memo *m, int64_t time)
{
    for (size_t i = 0; i < m->n_times; i++)
        if (m->times[i] == time) return true;
    return false;
}

/* A file counts as unchanged if it has the same size, one of the times at which it had
 * these contents, and the same sample of bytes. The sample costs a read, so it comes last. */
static bool is_unchanged(const char *path, const struct memo *m)
{
    struct source_guard state;
    uint64_t sample;
    if (!source_guard_of_file(path, &state) || state.bytes != m->bytes) return false;
    if (!has_time(m, source_guard_seconds(&state))) return false;
    return source_sample(path, &sample) && sample == m->sample;
}

enum contents contents_recall(const struct contents_key *key, struct source_hash *hash)
{
    char path[PATH_MAX];
    struct memo m;
    memo_path(key, path);
    if (!read_memo(path, &m)) return CONTENTS_NEW;
    if (!is_unchanged(key->path, &m)) return CONTENTS_CHANGED;
    *hash = m.hash;
    return CONTENTS_KNOWN;
}

/* Gives the path of the empty cache file whose name records that a raw file of this size and sample of bytes was
 * parsed. */
static bool note_path(const struct contents_key *key, char out[PATH_MAX])
{
    struct source_guard state;
    uint64_t sample;
    if (!source_guard_of_file(key->path, &state) || !source_sample(key->path, &sample)) return false;
    cache_path(key->cache, (struct source_hash){sample, state.bytes}, ".contents", out);
    return true;
}

void contents_note_parsed(const struct contents_key *key)
{
    char path[PATH_MAX], nothing[] = "";
    if (note_path(key, path) && !file_exists(path)) cache_file_write(path, &(struct buffer){.text = nothing});
}

bool contents_may_have_moved(const struct contents_key *key)
{
    char path[PATH_MAX];
    return note_path(key, path) && file_exists(path);
}

void contents_remember(const struct contents_key *key, const struct source_guard *before, struct source_hash hash)
{
    char path[PATH_MAX];
    struct memo old, m = {.bytes = before->bytes, .hash = hash};
    if (!source_sample(key->path, &m.sample) || source_guard_check(before, key->path, NULL) != ST_OK) return;
    /* A file that has just changed may change again within the same second. So its time is not stored,
     * and the next run hashes it again. */
    int64_t modified = before->modified_ns / 1000000000;
    if (llabs((long long)clock_unix_seconds() - modified) > SETTLED_S) m.times[m.n_times++] = modified;
    memo_path(key, path);
    /* If the cache already has this hash for the file, the modification times stored with it are kept beside the new
     * one. The file had these contents at each of those times, and hosts may see different ones. */
    bool same = read_memo(path, &old) && old.bytes == m.bytes;
    if (same) same = old.hash.a == hash.a && old.hash.b == hash.b;
    if (same)
        for (size_t i = 0; i < old.n_times && m.n_times < MOST_TIMES; i++)
            if (!has_time(&m, old.times[i])) m.times[m.n_times++] = old.times[i];
    if (same && !memcmp(&m, &old, sizeof m)) return;
    cache_file_write(path, &(struct buffer){.text = (char *)&m, .n = sizeof m});
}
