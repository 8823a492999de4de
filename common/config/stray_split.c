#include "common/config/stray_split.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"

/* Whether the `where` of the training rows and that of the test rows split one log by a hash. This must recognise
 * every such split that `mtps init` writes (serve/python/mtps/splits.py), and users' own too. Two equal conditions
 * do not count, since they only take a sample. Conditions on dates do not either, since they make sense for other
 * files too. */
static bool are_split(const char *train, const char *eval)
{
    if (!train || !eval || !strcmp(train, eval)) return false;
    return strstr(train, "hash(") && strstr(eval, "hash(");
}

/* Whether a file, folder or glob includes the path. */
static bool covers(const char *pattern, const char *path)
{
    char a[PATH_MAX], b[PATH_MAX];
    if (!strcmp(pattern, path) || !fnmatch(pattern, path, FNM_LEADING_DIR)) return true;
    return realpath(pattern, a) && realpath(path, b) && !fnmatch(a, b, FNM_LEADING_DIR);
}

static const char *find_other_file(const struct list_cfg *train, const struct list_cfg *eval)
{
    /* Looks for each test file among the training files. The two lists mostly have the same order, so each search
     * begins after the previous match. */
    for (size_t i = 0, at = 0; i < eval->n; i++, at++) {
        const size_t end = at + train->n;
        while (at < end && !covers(train->v[at % train->n], eval->v[i])) at++;
        if (at == end) return eval->v[i];
    }
    return NULL;
}

void stray_split_warn(const struct data_cfg *data, uint64_t kept, uint64_t all)
{
    if (!data->train.files.n || kept == all || !are_split(data->train.where.text, data->eval.where.text)) return;
    const char *file = find_other_file(&data->train.files, &data->eval.files);
    if (file)
        log_line(LOG_WARN, "data",
                 "data.eval.where keeps only %" PRIu64 " of %" PRIu64 " test rows, "
                 "and data.train.where leaves out training rows; "
                 "they split one log by a hash, but %s is not a training file; "
                 "if training and test have no rows in common, "
                 "set data.eval.where=null, and in a new run data.train.where=null",
                 kept, all, file);
}
