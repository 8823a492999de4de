#include "cli/predict/like_its_run.h"

#include <limits.h>
#include <math.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/os/file.h"
#include "data/counters/finished/glance.h"
#include "data/raw/listing/present_paths.h"
#include "data/raw/raw.h"

/* NULL if the bundle names none. */
static const char *home_of(const struct mtps_model *m)
{
    const char *home;
    return bundle_text(m->bundle, BUNDLE_HOME, &home, &(struct error){0}) == ST_OK ? home : NULL;
}

enum status like_its_run_anchor(const struct mtps_model *m, struct settings *s, struct error *err)
{
    const char *home = home_of(m);
    return home && file_is_dir(home) ? present_paths_anchor(s, home, err) : ST_OK;
}

/* Away from the run's folder, a file with a stored name may be anybody's. */
bool like_its_run_joins_files(const struct mtps_model *m, const struct settings *s)
{
    const char *home = home_of(m);
    if (!home) return false;
    bool is_found = file_is_dir(home);
    for (size_t j = 0; j < s->data.n_joins; j++) {
        const struct list_cfg *files = &s->data.joins[j].source.files;
        is_found |= files->at.file && strcmp(files->at.file, m->bundle->path) != 0; /* the user names them */
    }
    return is_found;
}

bool like_its_run_recounts(const struct mtps_model *m)
{
    return m->counters.n && node_get(m->bundle->header, BUNDLE_RECOUNTS);
}

static bool is_stream(const char *path)
{
    struct stat info;
    return !strcmp(path, SOURCE_STREAM) || (stat(path, &info) == 0 && !S_ISREG(info.st_mode));
}

/* The states keep the rows of their latest time apart, so a row of that very time does not see itself. */
bool like_its_run_has_early_rows(const struct mtps_model *m, const struct settings *s, const struct source_cfg *source)
{
    struct data_cfg data = s->data;
    struct glancer glancer = {.data = &data};
    struct error unused; /* the scoring reports what cannot be read */
    const char **files;
    size_t n;
    data.train = *source;
    if (!isfinite(m->counters.until) || source_is_command(source) || raw_expand(source, &files, &n, &unused) != ST_OK)
        return false;
    bool has = false;
    for (size_t i = 0; !has && i < n; i++) {
        char pattern[2 * PATH_MAX];
        struct glance found;
        if (is_stream(files[i])) continue;
        log_file_pattern(files[i], pattern);
        const struct glance_spec spec = {.path = pattern, .reads_all = true, .from = m->counters.until};
        has = glance_at(&glancer, spec, &found, &unused) == ST_OK && found.rows.n_earlier;
    }
    glancer_close(&glancer);
    mem_free((void *)files);
    return has;
}
