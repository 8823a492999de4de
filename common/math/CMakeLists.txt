# All but BLAS: what scoring needs.
mtps_library(math_core
  SOURCES
    activation.c exact_sum.c fmath.c funnel.c half.c optim.c row_init.c target.c vec.c
    bf16/bf16.c bf16/bf16_kernels_amx.c bf16/bf16_kernels_avx2.c bf16/bf16_kernels_avx512.c
    bf16/bf16_kernels_plain.c bf16/bf16_pack.c
    gemm/gemm.c gemm/gemm_kernels_avx2.c gemm/gemm_kernels_avx512.c gemm/gemm_kernels_plain.c
    simd/simd_plain.c
  PUBLIC mtps::base mtps::config_core)
mtps_library(math
  SOURCES
    gemm/blas.c gemm/blas_reference.c
  PUBLIC mtps::math_core PRIVATE PkgConfig::OPENBLAS)
# Loops become vector code at -O3 only (gcc 12 leaves most of them at -O2).
target_compile_options(mtps_math_core PRIVATE -O3)
target_compile_options(mtps_math PRIVATE -O3)
mtps_vector_file(bf16/bf16_kernels_avx2.c -mavx2 -mfma)
mtps_vector_file(bf16/bf16_kernels_avx512.c -mavx512f -mavx512bf16)
mtps_vector_file(bf16/bf16_kernels_amx.c -mamx-tile -mamx-bf16)
mtps_vector_file(gemm/gemm_kernels_avx2.c -mavx2 -mfma -mbmi -mpopcnt)
mtps_vector_file(gemm/gemm_kernels_avx512.c -mavx512f -mfma -mbmi -mpopcnt)
