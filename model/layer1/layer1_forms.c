/* The choice between gather and project (layer1_forms.h). Costs are in multiply-adds of a large
 * product, for each example and each output of the layer. They were measured with
 * `mtps bench step --form`. */
#include "model/layer1/layer1_forms.h"

#include <math.h>

#include "model/layer1/layer1_impl.h"

/* The cost, for one float of an embedding row, of the three matrix products (forward, input gradient, weight
 * gradient). GATHER_COST applies if each example's embedding is multiplied. It is below 3 because those products
 * skip the zeros that ReLU leaves in the gradient. PROJECT_COST applies if each distinct id's embedding is
 * multiplied once. It is higher because those products are small. */
static const double GATHER_COST = 2.3, PROJECT_COST = 5.4;
/* The cost of adding an id's embedding, already multiplied by the weights, to one example's output, forward and
 * backward. */
static const double OCCURRENCE_COST = 6;
/* The cost of passing over the layer's output y and its gradient dy. With bf16 or BLAS, each run of neighbouring
 * gathered features has products of its own, with such passes. All projected features together pay it once. */
static const double PASS_COST = 25;

/* Returns the cost saved by multiplying each of a feature's distinct embedding rows by the first layer once
 * (project), instead of once for each example (gather). A one-hot feature only selects a row of the weights, and
 * cannot be gathered, so its saving is infinite. */
static double saving_of(const struct layer1_form_choice *f)
{
    if (f->kind == INPUT_ONE_HOT) return INFINITY;
    if (f->kind == INPUT_DENSE || (f->dim > MAX_PROJECT_DIM && !f->is_given)) return -INFINITY;
    return GATHER_COST * (double)f->dim - OCCURRENCE_COST * f->mean_per_row -
           PROJECT_COST * f->distinct_share * (double)layer1_padded(f->dim);
}

static double total_cost(const struct layer1_form_choice *features, size_t n, bool with_project)
{
    double cost = with_project ? PASS_COST : 0;
    bool in_run = false;
    for (const struct layer1_form_choice *f = features; f < features + n; f++) {
        bool projected = with_project && f->project;
        bool gathered = f->kind != INPUT_ONE_HOT && !projected;
        if (projected) cost -= saving_of(f);
        if (gathered && !in_run) cost += PASS_COST;
        in_run = gathered;
    }
    return cost;
}

/* Chooses for each feature whether its embeddings are multiplied by the weights once per example (gather) or once
 * per distinct id (project). Neighbouring features affect each other's cost, so this is a shortest path through the
 * features, with these two states. A feature's `lead` is by how much the cheapest path that projects it beats the
 * cheapest one that gathers it. */
void layer1_choose_forms(struct layer1_form_choice *features, size_t n)
{
    double lead = PASS_COST;
    for (size_t i = 0; i < n; i++) {
        lead = lead < 0 ? 0 : lead > PASS_COST ? PASS_COST : lead;
        features[i].lead = lead += saving_of(&features[i]);
    }
    bool next_gathered = false;
    for (size_t i = n; i-- > 0;) {
        next_gathered = features[i].lead <= (next_gathered ? PASS_COST : 0);
        features[i].project = !next_gathered && features[i].kind == INPUT_ID;
    }
    if (total_cost(features, n, true) < total_cost(features, n, false)) return;
    for (size_t i = 0; i < n; i++) features[i].project = false;
}
