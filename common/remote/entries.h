/* Reads rclone's answers, which are JSON. The text in the buffer is changed. */
#ifndef MTPS_REMOTE_ENTRIES_H
#define MTPS_REMOTE_ENTRIES_H

#include "common/base/containers/buffer.h"
#include "common/remote/remote.h"

/* What remote_info.tag, which tells versions of an object apart, is made of. */
enum remote_tags { TAGS_OF_CHECKSUMS, TAGS_OF_TIMES };

/* Appends the objects and folders of rclone's answer to a listing or a stat, and sorts them. `folder` is the path
 * that is cut off their names. */
enum status remote_parse_entries(struct buffer *json, const char *folder, enum remote_tags tags,
                                 struct remote_listing *out, struct error *err) MUST_USE;

bool remote_is_json(const struct buffer *answer);

/* The message of a failure. It points into the buffer, or to a constant. */
const char *remote_parse_error(struct buffer *json);

#endif
