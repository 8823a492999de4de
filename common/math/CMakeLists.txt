# All but BLAS: what scoring needs.
mtps_library(math_core
  SOURCES activation.c blas_reference.c chain.c chain_kernels_avx2.c chain_kernels_avx512.c
          chain_kernels_plain.c bf16.c bf16_pack.c bf16_kernels_amx.c bf16_kernels_avx2.c
          bf16_kernels_avx512.c bf16_kernels_plain.c fmath.c funnel.c gemm_steps.c half.c optim.c row_init.c target.c vec.c
  PUBLIC mtps::base mtps::config_core)
mtps_library(math SOURCES blas.c gemm.c gemm_avx2.c gemm_avx512.c gemm_zeros.c
  PUBLIC mtps::math_core PRIVATE PkgConfig::OPENBLAS)
# Loops become vector code at -O3 only (gcc 12 leaves most of them at -O2).
target_compile_options(mtps_math_core PRIVATE -O3)
target_compile_options(mtps_math PRIVATE -O3)
mtps_vector_file(chain_kernels_avx2.c -mavx2 -mfma)
mtps_vector_file(chain_kernels_avx512.c -mavx512f -mfma)
mtps_vector_file(bf16_kernels_avx2.c -mavx2 -mfma)
mtps_vector_file(bf16_kernels_avx512.c -mavx512f -mavx512bf16)
mtps_vector_file(bf16_kernels_amx.c -mamx-tile -mamx-bf16)
mtps_vector_file(gemm_avx2.c -mavx2 -mfma)
mtps_vector_file(gemm_avx512.c -mavx512f)
mtps_vector_file(gemm_zeros.c -mavx2 -mfma -mbmi -mpopcnt)
