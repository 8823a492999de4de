/* The kernels of the folder kernels/, which are compiled once in a process for each precision that it uses. */
#ifndef MTPS_WORKER_GPU_KERNELS_H
#define MTPS_WORKER_GPU_KERNELS_H

#include "common/cuda/module.h"

/* Their text, with all the headers that it includes. The build makes it. */
extern const unsigned char gpu_kernels_text[];
extern const size_t gpu_kernels_text_bytes;

struct card_source gpu_kernels_source(bool bf16);
/* Opens the card, and waits until it has the kernels. */
enum status gpu_kernels_load(bool bf16, struct error *err) MUST_USE;
struct card_launch gpu_kernel(bool bf16, const char *name, size_t threads, const void *arguments);

#endif
