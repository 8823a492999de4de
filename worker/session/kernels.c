#include "worker/session/kernels.h"

#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/math/bf16/bf16.h"
#include "common/math/gemm/blas.h"

struct kernels kernels_here(const struct train_cfg *train)
{
    struct kernels k = {""};
    bool bf16 = train->precision == PRECISION_BF16,
         blas = train->products == PRODUCTS_BLAS;
    snprintf(k.text, sizeof k.text, "%s%s%s%s", bf16 ? "bf16 by " : "",
             bf16 ? bf16_order(bf16_pick(NULL)) : "", bf16 && blas ? " and " : "",
             blas ? blas_describe() : "");
    return k;
}

void kernels_compare_resumed(const struct train_cfg *train, const char *recorded)
{
    const struct kernels here = kernels_here(train);
    if (!recorded || !*here.text || !strcmp(here.text, recorded)) return;
    log_line(LOG_WARN, "train",
             "the checkpoint was trained with other kernels (%s) than this process has "
             "(%s), so the model will differ in its last bits from that of a run "
             "without a stop",
             recorded, here.text);
}
