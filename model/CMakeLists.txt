mtps_library(model
  SOURCES model.c step.c plan.c plan_block.c plan_level.c plan_two_tower.c plan_funnel.c tensors.c level.c layers.c rounded.c
          norm.c dropout.c attention.c mix.c op_sum.c op_cross.c op_match.c op_fm.c op_joint.c op_transfer.c gather.c loss.c balance.c surgery.c infer.c infer_project.c members.c infer_members.c watch.c health.c
          reference.c metric.c metric_pairs.c metric_top.c layer1.c layer1_bf16.c layer1_project.c layer1_kernels_avx512.c
          layer1_kernels_avx2.c layer1_kernels_plain.c
  PUBLIC mtps::base mtps::math)
# The meeting point of data and model: features and statistics -> a model.
mtps_library(assemble SOURCES assemble.c tables.c PUBLIC mtps::model mtps::feature PRIVATE mtps::math_core)
mtps_vector_file(layer1_kernels_avx2.c -mavx2 -mfma)
mtps_vector_file(layer1_kernels_avx512.c -mavx512f -mfma)
