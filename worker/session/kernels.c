/* Describes the kernels as a text. Checkpoints store it and compare it with the text of a
 * later process, so its wording must not change. */
#include "worker/session/kernels.h"

#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/cuda/card.h"
#include "common/math/bf16/bf16.h"
#include "common/math/gemm/blas.h"

#define ON_CARD "cuda: "

struct kernels kernels_here(const struct train_cfg *train)
{
    struct kernels k = {""};
    bool bf16 = train->precision == PRECISION_BF16;
    bool blas = train->products == PRODUCTS_BLAS;
    if (train->device == DEVICE_CUDA) {
        if (card_is_open()) snprintf(k.text, sizeof k.text, ON_CARD "%s on %s", bf16 ? "bf16" : "f32", card_kind());
        return k;
    }
    if (bf16 && blas)
        snprintf(k.text, sizeof k.text, "bf16 by %s and %s", bf16_order(bf16_pick(NULL)), blas_describe());
    else if (bf16)
        snprintf(k.text, sizeof k.text, "bf16 by %s", bf16_order(bf16_pick(NULL)));
    else if (blas)
        snprintf(k.text, sizeof k.text, "%s", blas_describe());
    return k;
}

void kernels_compare_resumed(const struct train_cfg *train, const char *recorded)
{
    const struct kernels here = kernels_here(train);
    if (!recorded || !*here.text || !strcmp(here.text, recorded)) return;
    const bool had_card = !strncmp(recorded, ON_CARD, strlen(ON_CARD));
    if (had_card != (train->device == DEVICE_CUDA)) return; /* resume_changes.c tells of another device */
    log_line(LOG_WARN, "train",
             "the checkpoint was trained with other kernels (%s) than this process has (%s), "
             "so the model will differ in its last bits from that of an uninterrupted run",
             recorded, here.text);
}
