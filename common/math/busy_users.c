#include "common/math/busy_users.h"

#include <math.h>

enum { FEWEST_USERS = 20, FEWEST_OUTLIERS = 4 };

/* Finds the wanted count bit by bit, which needs no sorted copy of the counts. */
double busy_users_ordinary(const uint32_t *amounts, size_t n)
{
    if (n < FEWEST_USERS) return INFINITY;
    size_t n_outliers = n / 100 > FEWEST_OUTLIERS ? n / 100 : FEWEST_OUTLIERS;
    uint32_t amount = 0;
    for (uint32_t bit = UINT32_C(1) << 31; bit; bit /= 2) {
        size_t n_reaching = 0;
        for (size_t i = 0; i < n; i++) n_reaching += amounts[i] >= amount + bit;
        if (n_reaching > n_outliers) amount += bit;
    }
    return amount;
}

bool busy_users_dominates(double rows, double ordinary, double all_rows)
{
    const double fewest_rows = 100, factor = 5, least_share = 0.02;
    return rows >= fmax(fmax(fewest_rows, factor * ordinary), least_share * all_rows);
}
