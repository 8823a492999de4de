/* Finds the numbers of side tables that no row of the log lacks. Later rows may have keys that are new
 * to the table, and a number of 0 would give them extreme scores. So the draft gives these columns
 * `default: mean`, which changes no trained weight. */
#ifndef MTPS_CLI_INIT_COLUMNS_JOINED_NUMBERS_H
#define MTPS_CLI_INIT_COLUMNS_JOINED_NUMBERS_H

#include "cli/init/guess_impl.h"

/* Sets is_always_joined of the columns. It sets none if the log is too long to check, or is damaged. */
enum status joined_numbers_find(struct guess *g, struct error *err) MUST_USE;

#endif
