# Each line of kinds.def names a file of a kind of block.
file(STRINGS blocks/kinds.def block_kinds REGEX "^BLOCK_KIND")
list(TRANSFORM block_kinds REPLACE "^BLOCK_KIND\\((.*)\\).*" "blocks/kinds/\\1.c")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS blocks/kinds.def)

mtps_library(model
  SOURCES
    blocks/build.c blocks/elementwise.c blocks/graph.c blocks/kinds.c blocks/options.c blocks/outputs.c blocks/retrieval.c blocks/scope.c blocks/shape.c
    ${block_kinds}
    chunk.c ensemble.c level.c model.c
    infer/infer.c infer/infer_ensemble.c infer/infer_project.c infer/infer_split.c infer/infer_split_plan.c
    infer/infer_sides.c infer/infer_split_nodes.c
    layer1/layer1.c layer1/layer1_kernels_avx2.c layer1/layer1_kernels_avx512.c
    layer1/layer1_kernels_neon.c layer1/layer1_kernels_plain.c layer1/layer1_forms.c layer1/layer1_project.c
    layers/attention_network.c layers/dropout.c layers/gather.c layers/layers.c
    layers/matrix.c layers/mix.c layers/mix_avx512.c layers/norm.c layers/row_grads.c layers/sums.c layers/weights.c
    metrics/health.c metrics/metric.c metrics/metric_pairs.c metrics/metric_parts.c metrics/metric_rank.c
    metrics/list_hits.c metrics/metric_error.c metrics/metric_result.c metrics/metric_top.c metrics/progressive.c metrics/watch.c
    ops/op.c ops/own_ops.c
    ops/pairs_kernels_avx2.c ops/pairs_kernels_avx512.c ops/pairs_kernels_neon.c ops/pairs_kernels_plain.c
    plan/compile.c plan/flow.c plan/layout.c plan/nodes.c plan/outputs.c plan/schedule.c plan/sharing.c
    plan/own_term.c plan/tensors.c plan/values.c
    retrieval/popularity_loss.c retrieval/sides.c retrieval/softmax.c
    sequence/heads.c sequence/sequence.c sequence/transformer.c
    train/balance.c train/bias_tower.c train/chunk_loss.c train/loss.c train/loss_formula.c
    train/list_loss.c train/steal.c train/step.c train/surgery.c train/waves.c train/work.c
  PUBLIC mtps::base mtps::config_core mtps::math)
# The meeting point of data and model: features and statistics -> a model.
mtps_library(assemble
  SOURCES
    assemble/assemble.c assemble/calibration.c assemble/count.c assemble/describe.c assemble/own_label.c
    assemble/factors.c assemble/loss_expression.c assemble/tables.c assemble/trial.c
  PUBLIC mtps::model mtps::feature PRIVATE mtps::math_core)
mtps_vector_file(layer1/layer1_kernels_avx2.c -mavx2 -mfma)
mtps_vector_file(layer1/layer1_kernels_avx512.c -mavx512f -mfma)
mtps_vector_file(layers/mix_avx512.c -mavx512f -mfma)
mtps_vector_file(ops/pairs_kernels_avx2.c -mavx2 -mfma)
mtps_vector_file(ops/pairs_kernels_avx512.c -mavx512f -mfma)
# Their loops become vector code.
set_source_files_properties(blocks/elementwise.c layers/dropout.c layers/layers.c PROPERTIES COMPILE_OPTIONS -O3)
mtps_hot_files(layer1/layer1_kernels_avx2.c layer1/layer1_kernels_avx512.c layers/mix_avx512.c
  ops/pairs_kernels_avx2.c ops/pairs_kernels_avx512.c ops/pairs_kernels_plain.c)
