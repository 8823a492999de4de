/* Comparisons of two configurations whose result steers the program. settings.h has those for messages. */
#ifndef MTPS_CONFIG_PRINT_DIFF_H
#define MTPS_CONFIG_PRINT_DIFF_H

#include "common/config/settings.h"

/* Whether both define the same model, apart from data.one_pass and the tasks that only one of them has. */
enum status settings_keep_model(const struct settings *checkpoint,
                                const struct settings *now, bool *out,
                                struct error *err) MUST_USE;

#endif
