# exp and log lie below common/kinds, which the settings need.
mtps_library(fmath SOURCES fmath.c PUBLIC mtps::base PRIVATE m)
# All but BLAS: what scoring needs.
mtps_library(math_core
  SOURCES
    activation.c exact_sum.c busy_users.c funnel.c half.c optim.c optim_convert.c row_init.c running_mean.c target.c tiny.c vec.c
    bf16/bf16.c bf16/bf16_kernels_amx.c bf16/bf16_kernels_avx2.c bf16/bf16_kernels_avx512.c
    bf16/bf16_kernels_avx512_bf16.c bf16/bf16_kernels_neon.c bf16/bf16_kernels_plain.c bf16/bf16_pack.c
    gemm/gemm.c gemm/gemm_kernels_avx2.c gemm/gemm_kernels_avx512.c gemm/gemm_kernels_neon.c
    gemm/gemm_kernels_plain.c simd/simd_plain.c
    scan/scan.c scan/scan_kernel_avx2.c scan/scan_kernel_neon.c scan/scan_kernel_vnni.c
  PUBLIC mtps::base mtps::config_core)
mtps_library(math
  SOURCES
    gemm/blas_reference.c simd/restrict.c
  PUBLIC mtps::math_core)
if(MTPS_BLAS)
  target_sources(mtps_math PRIVATE gemm/blas.c)
  target_link_libraries(mtps_math PRIVATE PkgConfig::OPENBLAS)
else()
  target_sources(mtps_math PRIVATE gemm/blas_absent.c)
endif()
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64) # see simd/restrict.c
  set_source_files_properties(simd/restrict.c PROPERTIES COMPILE_OPTIONS "-fno-plt;-fno-sanitize=all")
  target_link_options(mtps_math INTERFACE
    -Wl,--wrap=__cpu_indicator_init -Wl,--undefined=__wrap___cpu_indicator_init)
endif()
# Loops become vector code at -O3 only (gcc 12 leaves most of them at -O2).
target_compile_options(mtps_fmath PRIVATE -O3)
target_compile_options(mtps_math_core PRIVATE -O3)
target_compile_options(mtps_math PRIVATE -O3)
set(avx2 -mavx2 -mfma -mbmi -mpopcnt)
mtps_vector_file(bf16/bf16_kernels_avx2.c ${avx2})
mtps_vector_file(bf16/bf16_kernels_avx512.c ${avx2} -mavx512f -mavx512bw -mavx512vl)
mtps_vector_file(bf16/bf16_kernels_avx512_bf16.c ${avx2} -mavx512f -mavx512bw -mavx512vl -mavx512bf16)
mtps_vector_file(bf16/bf16_kernels_amx.c -mamx-tile -mamx-bf16)
mtps_vector_file(gemm/gemm_kernels_avx2.c ${avx2})
mtps_vector_file(gemm/gemm_kernels_avx512.c ${avx2} -mavx512f)
mtps_vector_file(scan/scan_kernel_avx2.c ${avx2})
mtps_vector_file(scan/scan_kernel_vnni.c ${avx2} -mavx512f -mavx512vnni)
get_target_property(core_sources mtps_math_core SOURCES)
mtps_hot_files(fmath.c ${core_sources})
