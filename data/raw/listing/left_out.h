/* The data files that listings skip because they have arrived after the run began (cli/job/own_files.h), or are copies
 * of others. It does not apply to a followed job, which wants new files. The list is global, so that all readers of a
 * source in this process agree on its files. It must not change while another thread lists files. */
#ifndef MTPS_DATA_RAW_LISTING_LEFT_OUT_H
#define MTPS_DATA_RAW_LISTING_LEFT_OUT_H

#include "common/base/containers/buffer.h"
#include "common/config/settings.h"

/* Returns the hash that stands for a source's file in a list of left-out files. */
uint64_t left_out_entry(const struct source_cfg *source, const char *path);

/* Appends a file to a list of left-out files. A list is a text, so ranks can send it and two lists can be joined. ""
 * is the empty one. */
void left_out_append(struct buffer *list, const struct source_cfg *source, const char *path);

/* Replaces the process's list of left-out files with a copy of this one. NULL is empty too. */
enum status left_out_set(const char *list, struct error *err) MUST_USE;
/* Returns the process's list of left-out files, valid until the next left_out_set(). */
const char *left_out_list(void);
size_t left_out_count(void);

bool left_out_has(const struct source_cfg *source, const char *path);

#endif
