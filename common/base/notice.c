#include "common/base/notice.h"

#include <assert.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>

#include "common/base/clock.h"
#include "common/base/log.h"

enum { NOTICE_TEXT = 4096 };

static const struct {
    const char *name, *topic; /* the label of the metric series, and the topic of the log line */
} kinds[N_NOTICE_KINDS] = {
    [NOTICE_FOLDER_UNAVAILABLE] = {"folder_unavailable", "follow"},
    [NOTICE_FILE_INCOMPLETE] = {"file_incomplete", "follow"},
    [NOTICE_FILE_SKIPPED] = {"file_skipped", "follow"},
    [NOTICE_BAD_ROWS] = {"bad_rows", "follow"},
    [NOTICE_WRITE_FAILED] = {"write_failed", "follow"},
    [NOTICE_STORE_UNAVAILABLE] = {"store_unavailable", "store"},
    [NOTICE_MIRROR_BEHIND] = {"mirror_behind", "mirror"},

    [NOTICE_SIDE_TABLE_REFUSED] = {"side_table_refused", "joins"},
    [NOTICE_JOIN_AWAITED] = {"join_awaited", "joins"},
    [NOTICE_LABELS_UNKNOWN] = {"labels_unknown", "joins"},
    [NOTICE_EVENTS_DELAYED] = {"events_delayed", "joins"},
    [NOTICE_WRONG_TIME] = {"wrong_time", "follow"},
    [NOTICE_CLOCK_JUMPED] = {"clock_jumped", "follow"},
    [NOTICE_COUNTERS_FULL] = {"counters_full", "joins"},

    [NOTICE_PASS_SET_ASIDE] = {"pass_set_aside", "guard"},
    [NOTICE_PASS_SUSPECT] = {"pass_suspect", "guard"},
    [NOTICE_CHANGE_ACCEPTED] = {"change_accepted", "guard"},
    [NOTICE_STEP_SKIPPED] = {"step_skipped", "train"},
    [NOTICE_CONFIG_POSTPONED] = {"config_postponed", "follow"},

    [NOTICE_MODEL_HELD] = {"model_held", "guard"},
    [NOTICE_VERSION_HELD] = {"version_held", "publish"},
    [NOTICE_OTHER_JOB_SERVED] = {"other_job_served", "publish"},
    [NOTICE_NOT_COMPARED] = {"not_compared", "publish"},
    [NOTICE_PUBLISH_FAILED] = {"publish_failed", "publish"},
    [NOTICE_INTERFACE_CHANGED] = {"interface_changed", "publish"},
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct notice_count counts[N_NOTICE_KINDS];

const char *notice_name(enum notice_kind kind)
{
    assert(kind < N_NOTICE_KINDS && kinds[kind].name);
    return kinds[kind].name;
}

PRINTF_LIKE(3, 0)
static void warn(enum notice_kind kind, bool lasts, const char *fmt, va_list args)
{
    struct notice_count *count = &counts[kind];
    pthread_mutex_lock(&mutex);
    bool is_news = !lasts || count->since == 0;
    if (is_news) {
        count->total++;
        count->last = clock_unix_seconds();
        if (lasts) count->since = count->last;
    }
    pthread_mutex_unlock(&mutex);
    if (!is_news) return;
    char text[NOTICE_TEXT];
    vsnprintf(text, sizeof text, fmt, args);
    log_line(LOG_WARN, kinds[kind].topic, "%s", text);
}

void notice(enum notice_kind kind, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    warn(kind, false, fmt, args);
    va_end(args);
}

void notice_begin(enum notice_kind kind, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    warn(kind, true, fmt, args);
    va_end(args);
}

void notice_end(enum notice_kind kind)
{
    pthread_mutex_lock(&mutex);
    counts[kind].since = 0;
    pthread_mutex_unlock(&mutex);
}

struct notice_count notice_count(enum notice_kind kind)
{
    pthread_mutex_lock(&mutex);
    struct notice_count count = counts[kind];
    pthread_mutex_unlock(&mutex);
    return count;
}
