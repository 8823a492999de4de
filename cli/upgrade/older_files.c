#include "cli/upgrade/older_files.h"

#include <string.h>

#include "common/remote/remote.h"

static bool is_at_remote(const struct source_cfg *source)
{
    for (size_t i = 0; i < source->files.n; i++)
        if (!strncmp(source->files.v[i], "rclone:", strlen("rclone:"))) return true;
    return false;
}

static bool reads_remote(const struct data_cfg *data)
{
    for (size_t i = 0; i < data->n_joins; i++)
        if (is_at_remote(&data->joins[i].source)) return true;
    return is_at_remote(&data->train) || is_at_remote(&data->valid.source);
}

enum status older_files_open(struct job *j, const struct own_files_spec *spec, struct error *err)
{
    if (!reads_remote(&j->settings->data)) return ST_MISMATCH;
    remote_use_all_checksums();
    return own_files_open(j, spec, err);
}
