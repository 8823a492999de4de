/* A session's model on the card, for steps whose tables are on the servers. It takes the place of model_step(): the host
 * sends a lane's examples and pulled rows, and gets the gradients back. It lasts as long as a run, also across trainers. */
#ifndef MTPS_WORKER_GPU_MODEL_H
#define MTPS_WORKER_GPU_MODEL_H

#include "common/base/threads.h"
#include "worker/session/session.h"

struct gpu_model;
/* Opens the card if need be. The session is borrowed. */
enum status gpu_model_create(const struct session *s, struct gpu_model **out, struct error *err) MUST_USE;
void gpu_model_destroy(struct gpu_model *m);

struct gpu_net;
/* For steps that keep the tables on the card. They change its parameters. */
struct gpu_net *gpu_model_net(struct gpu_model *m);

/* Sets the parameters of the lanes that follow. They are copied. */
void gpu_model_set_params(struct gpu_model *m, const float *params);
/* Computes step->lanes[0], and gives in *is_finite what model_step() returns. step->params is not read. The threads share
 * the host's copying. */
enum status gpu_model_step(struct gpu_model *m, const struct model_step *step, struct threads *threads, bool *is_finite,
                           struct error *err) MUST_USE;

#endif
