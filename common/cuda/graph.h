/* A CUDA graph: kernels and products that are recorded once, and then launched together again and again.
 *
 * They are recorded in an order that would be right one after the other, each after naming what it reads and writes.
 * The graph keeps only the orderings that these uses need, so that the card runs everything else side by side. A use is
 * named by any address that stands for it. Two different addresses never conflict, even if their memory overlaps.
 *
 * One graph is recorded at a time. Failures are remembered (card.h), and all functions accept a NULL graph. */
#ifndef MTPS_CUDA_GRAPH_H
#define MTPS_CUDA_GRAPH_H

#include "common/cuda/module.h"
#include "common/cuda/product.h"

struct card_graph;
struct card_graph *card_graph_begin(void);
void card_graph_destroy(struct card_graph *g);

/* Name the uses of the next node. A node that also reads what it writes names it as written. */
void card_graph_reads(struct card_graph *g, const void *what);
void card_graph_writes(struct card_graph *g, const void *what);

/* These add a node. */
void card_graph_kernel(struct card_graph *g, struct card_launch launch);
void card_graph_product(struct card_graph *g, const struct card_product *p);
void card_graph_clear(struct card_graph *g, void *at, size_t bytes);

/* Ends the recording, and gives card_status(). */
enum status card_graph_end(struct card_graph *g, struct error *err) MUST_USE;
void card_graph_launch(const struct card_graph *g);

#endif
