/* The sections `follow` and `guard` of the settings (docs/serve/follow.md). */
#ifndef MTPS_CONFIG_SECTIONS_FOLLOW_H
#define MTPS_CONFIG_SECTIONS_FOLLOW_H

#include "common/config/sections/basics.h"

enum guard_mode { GUARD_MODE_ENFORCE, GUARD_MODE_WARN, GUARD_MODE_OFF };

struct guard_cfg {
    enum guard_mode passes, models;
    size_t patience;
    double tolerance;
    struct list_cfg ignore; /* names and patterns of the features and tasks that the guard ignores */
};

enum completion { COMPLETE_AUTO, COMPLETE_DONE_FILE, COMPLETE_RENAME, COMPLETE_UNCHANGED };

struct follow_cfg {
    bool enabled;
    const char *publish; /* folder of versions, or NULL */
    enum completion complete;
    struct list_cfg done_files;
    double settle_s, poll_s;
    uint64_t pass_rows, min_rows, checkpoint_passes, journal_bytes;
    bool stops_when_idle;
    double idle_s;
};

#endif
