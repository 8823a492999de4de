#include "worker/gpu/gpu.h"

#include "common/cuda/card.h"

enum status gpu_open(UNUSED const struct train_cfg *train, struct error *err)
{
    return card_open(err);
}
