/* Tells lists of numbered ids, such as the tags 12,65, from numbers with a comma. */
#ifndef MTPS_CLI_INIT_COLUMNS_GUESS_COMMAS_H
#define MTPS_CLI_INIT_COLUMNS_GUESS_COMMAS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/text/text.h"

/* Counts of the distinct cells that have only digits and commas. */
struct comma_profile {
    uint64_t cells, no_numbers;     /* all cells, and those that cannot be a number, such as 12,65,60 or 03,17 */
    uint64_t zero_led, zero_ended;  /* cells such as 12,05, and such as 12,60 */
    uint64_t point_zero;            /* cells such as 12,0 */
    uint64_t triples;               /* cells whose parts all have three digits: 101,205,330 */
    uint64_t widths[4];             /* cells whose last part has 1, 2, 3 and more digits */
    unsigned __int128 heads, tails; /* bit sets of the first two digits seen: of a cell, and after its last comma */
};

enum comma_meaning { COMMAS_NONE, COMMAS_LIST, COMMAS_NUMBER, COMMAS_UNCLEAR };

struct guess;
struct guess_column;
void commas_add(struct comma_profile *p, struct text cell, bool may_be_number);
/* Decides whether the column's commas make lists or numbers. It gives COMMAS_NONE unless the column has cells of
 * digits and commas, and hardly any words. */
enum comma_meaning commas_meaning(const struct guess_column *c);
/* Warns of a task that reads several labels of a sparse format, such as 1,3, as one value. */
void commas_warn_of_labels(struct guess *g);

#endif
