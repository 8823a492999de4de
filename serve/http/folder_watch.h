/* The thread that opens new versions. It looks at the models' folders as soon as something
 * is renamed into one, and at intervals, because a network file system reports nothing. */
#ifndef MTPS_SERVE_HTTP_FOLDER_WATCH_H
#define MTPS_SERVE_HTTP_FOLDER_WATCH_H

#include "serve/http/models.h"

struct folder_watch;
/* Starts the thread. `models` is borrowed. With poll_s 0, it looks at the folders only on request. */
enum status folder_watch_start(struct models *models, uint64_t poll_s, struct folder_watch **out,
                               struct error *err) MUST_USE;
/* Asks the thread to list the folders now, and to retry versions that could not be used. */
void folder_watch_look(struct folder_watch *w);
void folder_watch_stop(struct folder_watch *w); /* NULL is fine */

#endif
