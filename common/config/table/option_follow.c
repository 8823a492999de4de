/* The rows of the option table under `follow`. */
#include "common/config/table/option_rows.h"

#include "common/config/needs/need.h"

static const char *const completions[] = {"auto", "done_file", "rename", "unchanged", NULL};

static const struct option follow_rows[] = {
    {"enabled", OPTION_BOOL, .def = "false", AT(follow_cfg, enabled),
     .help = "Trains on the files of data.train as they arrive, until the job is "
             "stopped. Same as --follow."},
    {"publish", OPTION_STRING, .def_text = "nothing is published", AT(follow_cfg, publish), .flags = OPTION_NOT_EMPTY,
     .help = "Folder or address that receives new versions of the model for `mtps serve`. "
             "Same as --publish, but comparisons and replays ignore this key if it is set "
             "in a configuration file."},
    {"complete", OPTION_ENUM, .def = "auto", .names = completions, AT(follow_cfg, complete), .needs = {NEED_FOLLOW},
     .help = "When a file counts as complete. done_file: when its folder, or one above it, "
             "contains one of follow.done_files. rename: as soon as it has its name. "
             "unchanged: when it has not changed for follow.settle. auto: like unchanged. "
             "But once the job has seen a done file, files in subfolders wait up to an "
             "hour for one."},
    {"done_files", OPTION_STRINGS, .def = "[_SUCCESS]", AT(follow_cfg, done_files), .needs = {NEED_FOLLOW},
     .help = "Names of the files that mark a folder as complete."},
    {"settle", OPTION_SECONDS, .def = "1 s", .min = 0, .max = 604800, .unit = "s", AT(follow_cfg, settle_s),
     .needs = {NEED_FOLLOW}, .help = "How long a file must stay unchanged to count as complete."},
    {"poll", OPTION_SECONDS, .def = "500 ms", .min = 0.01, .max = 86400, .unit = "s", AT(follow_cfg, poll_s),
     .needs = {NEED_FOLLOW},
     .help = "How often the folder is listed. Changes made on the job's own host are "
             "noticed at once. A large folder is listed less often, so that listing "
             "usually takes at most 0.5% of the time."},
    {"pass_rows", OPTION_COUNT, .def = "250000", .min = 1, .max = 1e9, .unit = "rows", AT(follow_cfg, pass_rows),
     .needs = {NEED_FOLLOW},
     .help = "A larger file or folder is cut into passes of this many rows, counted "
             "before `where`."},
    {"min_rows", OPTION_COUNT, .def = "1", .min = 1, .max = 1e9, .unit = "rows", AT(follow_cfg, min_rows),
     .needs = {NEED_FOLLOW},
     .help = "A pass with fewer training rows than this waits for the next file, and "
             "is merged with it."},
    {"checkpoint_passes", OPTION_COUNT, .def = "200", .min = 1, .max = 1e9, .unit = "passes",
     AT(follow_cfg, checkpoint_passes), .needs = {NEED_FOLLOW},
     .help = "A checkpoint is saved after this many passes, even if checkpoint.every has "
             "not elapsed. This limits the passes that are kept on disk."},
    {"journal_size", OPTION_BYTES, .def = "16 MiB", UP_TO_ANY, .unit = "bytes", AT(follow_cfg, journal_bytes),
     .needs = {NEED_FOLLOW},
     .help = "Beyond this size the journal loses its oldest records, unless a checkpoint "
             "needs them. A pass takes about 400 bytes."},
    {"stop_when_idle", OPTION_SECONDS, .def_text = "never", .min = 0, .max = 1e9, .unit = "s", AT(follow_cfg, idle_s),
     FLAG(follow_cfg, stops_when_idle), .needs = {NEED_FOLLOW},
     .help = "The job saves a checkpoint and ends with exit code 0 when no file has "
             "arrived for this long. 0: as soon as it has caught up."},
};
const struct option_group option_follow = {ROWS(follow_rows)};
