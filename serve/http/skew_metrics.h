/* The series of /metrics that compare each model's requests with its training. */
#ifndef MTPS_SERVE_HTTP_SKEW_METRICS_H
#define MTPS_SERVE_HTTP_SKEW_METRICS_H

#include "serve/http/models.h"

void skew_metrics_write(struct models *models, struct jsonout *out);

#endif
