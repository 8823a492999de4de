/* All levels of a model over one chunk of rows: everything between layer 1 and
 * the logits, forward and backward, once for every architecture. */
#ifndef MTPS_MODEL_LEVEL_H
#define MTPS_MODEL_LEVEL_H

#include "model/chunk.h"
#include "model/layers/layers.h"
#include "model/layers/sums.h"

/* act[NET_Y] holds layer 1 before activation; afterwards every act is filled and
 * the logits stand where net->heads says. */
void level_forward(const struct net *net, const struct net_level *level,
                   const float *params, enum product kind, struct level_chunk *c);

/* The same for the early levels (net.h), which come before layer 1, and for all later ones. */
void level_forward_early(const struct net *net, const float *params, enum product kind, struct level_chunk *c);
void level_forward_later(const struct net *net, const float *params, enum product kind, struct level_chunk *c);

/* From the gradients of the level's outputs to those of its inputs. Levels go backwards;
 * the block that reads x is left at its output's gradient, for layer 1. */
void level_backward(const struct net *net, const struct net_level *level,
                    const float *params, struct level_chunk *c);

/* The way back from the gradients of the logits, through all levels from number `first` on. */
void level_backward_from(const struct net *net, size_t first, const float *params, struct level_chunk *c);

/* The gradients of the level's parameters, except layer 1's. The chunk holds all rows of a
 * round after their backward pass. */
void level_sums(const struct net *net, const struct net_level *level, const float *params,
                const struct level_chunk *c, struct sums *s);

#endif
