# Bundles, ONNX graphs and model cards of checkpoints.
mtps_library(export
  SOURCES
    bundle_cells.c bundle_write.c contents.c export.c export_base.c export_card.c export_card_counters.c
    export_catalogue.c export_counters.c export_histories.c export_joins.c export_left_out.c export_onnx.c export_open.c
    export_frequent.c export_project.c export_rules.c members.c newer_vectors.c erased_sides.c ready_bundle.c side_layers.c
    export_tables.c export_text.c export_training.c export_vectors.c packed_write.c packing_team.c state_lists.c table_write.c
    onnx/onnx.c onnx/onnx_calibration.c onnx/onnx_inputs.c onnx/onnx_proto.c onnx/onnx_ranking.c
    onnx/onnx_rows.c onnx/onnx_sequence.c onnx/onnx_triton.c onnx/onnx_vectors.c
  PUBLIC mtps::versions mtps::score mtps::infer_core mtps::store mtps::prepared mtps::config)
