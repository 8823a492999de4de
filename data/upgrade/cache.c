#include "data/upgrade/cache.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "data/prepared/dataset_impl.h"

enum status upgrade_digest_like(const char *stored, const struct dataset *d, const struct former_paths *former,
                                char out[DATASET_DIGEST], struct error *err)
{
    if (!upgrade_digest_has_format_1(stored)) return digest_of_listed(d, former, out, err);
    struct source_hash h = {1, HASH_VERSION};
    bool has_parquet = false;
    source_hash_text(&h, d->spec.schema->plan->text);
    inputs_hash_form(&h, d->spec.source);
    TRY(digest_whole_files(&d->spec, former, &h, &has_parquet, err));
    snprintf(out, DATASET_DIGEST, "%016" PRIx64 "%016" PRIx64, h.a, h.b);
    if (has_parquet) out[0] = '\0';
    return ST_OK;
}

bool upgrade_is_cache_file(const char *name)
{
    const size_t n = strlen("contents-");
    return !strncmp(name, "contents-", n) && strspn(name + n, "0123456789abcdef") == 16 && !name[n + 16];
}
