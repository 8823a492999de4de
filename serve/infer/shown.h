/* Implements mtps_show_features(): the values that the features of one row have, in a form that
 * people can read, and whether the model knows them. It is for finding faults, and is not fast. */
#ifndef MTPS_SERVE_INFER_SHOWN_H
#define MTPS_SERVE_INFER_SHOWN_H

#include "serve/infer/row_parser.h"

/* Parses one row, and describes each feature's value readably in shown[n_features]. It empties the arena first, and
 * the results point into it. */
enum status shown_features(struct row_parser *parser, const struct mtps_value *row, struct arena *arena,
                           struct mtps_shown *shown, struct error *err) MUST_USE;

#endif
