/* Lets every worker convert a share of the input files that are not text yet, such as
 * Parquet files and the output of data.command, before the leader prepares the data. */
#include "common/base/log.h"
#include "data/raw/convert/raw_command.h"
#include "data/raw/convert/raw_convert.h"
#include "worker/session/session.h"
#include "worker/session/signals.h"

enum { N_SOURCES = 4 }; /* not counting joined tables */

/* A failure is not fatal here: the leader converts whatever is still missing, and reports
 * the error once. */
static enum status convert_share(const struct source_cfg *source, size_t part,
                                 size_t n_parts, struct error *err)
{
    struct error why;
    if (!source->files.n) return ST_OK;
    enum status st = raw_convert_part(source, part, n_parts, &why);
    if (st == ST_OK) return ST_OK;
    if (st == ST_STOPPED) {
        *err = why;
        return st;
    }
    if (part)
        log_line(
            LOG_INFO, "prepare",
            "this worker could not convert its share of the files, so the leader will "
            "try: %s",
            why.text);
    return ST_OK;
}

enum status session_convert_inputs(const struct session_spec *spec, size_t part,
                                   size_t n_parts, struct error *err)
{
    const struct data_cfg *data = &spec->settings->data;
    const struct source_cfg *sources[N_SOURCES] = {
        spec->uses & SESSION_INPUT ? spec->input : NULL,
        spec->uses & SESSION_TRAIN ? &data->train : NULL,
        spec->uses & SESSION_VALID && data->valid.given ? &data->valid.source : NULL,
        spec->uses & SESSION_EVAL ? &data->eval : NULL};
    raw_command_stop_when(signals_stopping);
    for (size_t i = 0; i < N_SOURCES; i++)
        if (sources[i]) TRY(convert_share(sources[i], part, n_parts, err));
    for (size_t i = 0; i < data->n_joins; i++)
        if (!data->joins[i].kept)
            TRY(convert_share(&data->joins[i].source, part, n_parts, err));
    return ST_OK;
}
