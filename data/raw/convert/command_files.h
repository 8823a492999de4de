/* Notices changes of the files that a converter (data.command) names inside an argument, or finds on the PATH, so
 * that its cached output is not reused after such a change.
 *
 * Which words of a command are files that it reads is only a guess. So these files are no part of the cache key.
 * Instead, a cache entry stores a *note*: a list of these files with their hashes. If one has changed since, its new
 * contents are added to the key, which then names another entry. Interpreters such as python3 and sh are left out,
 * because they differ between hosts and environments while the converter stays the same.
 *
 * Nothing here fails: a file that cannot be read is left out. One thread calls it at a time. */
#ifndef MTPS_DATA_RAW_CONVERT_COMMAND_FILES_H
#define MTPS_DATA_RAW_CONVERT_COMMAND_FILES_H

#include "common/base/containers/buffer.h"
#include "common/config/settings.h"
#include "data/raw/io/source_hash.h"

/* Appends a note of the present state of the files that the source's command names. It is lines of text, and is
 * empty without a command. */
void command_files_note(const struct source_cfg *source, struct buffer *note);

/* Records in data.cache which files the converter (data.command) has itself written, such as its log file. Changes
 * of those files then invalidate none of its cached output. Call it after the converter has run. `note` is the list
 * of files that command_files_note() made before the run. */
void command_files_record_written(const struct source_cfg *source, const char *note);

/* Finds the converter's files whose contents have changed since command_files_note() listed them in `note`. It
 * hashes those into the cache key, and returns whether there are any. */
bool command_files_hash_changes(const struct source_cfg *source, const char *note, struct source_hash *key);

#endif
