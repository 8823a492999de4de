/* The ridge penalty of the regression that predicts an item's popularity (retrieve.popularity). Training fits that
 * regression, and `mtps init` tests it. */
#ifndef MTPS_COMMON_CONFIG_POPULARITY_RIDGE_H
#define MTPS_COMMON_CONFIG_POPULARITY_RIDGE_H

/* The ridge penalty of the regression that predicts an item's popularity, for input vectors of length 1. Any value
 * from 1 to 5 ranks new items about equally well. */
#define POPULARITY_RIDGE 2.0

#endif
