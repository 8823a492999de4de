# Rows made ready once, and read many times: prepared files, selections, batches.
mtps_library(prepared
  SOURCES
    dataset.c
    cache/contents.c cache/findings.c cache/prepare_files.c cache/prepare_key.c cache/prepare_taken.c
    cache/prepare_taken_rows.c
    file/dataset_block.c file/dataset_keys.c file/prepare_file.c
    fit/fit_compute.c fit/fit_count.c fit/fit_levels.c fit/fit_sample.c fit/lists.c
    read/dataset_batch.c read/dataset_kept.c read/dataset_load.c read/dataset_rule.c read/dataset_select.c
    read/dataset_stats.c read/dataset_store.c read/scan.c read/stream.c
    write/parcel.c write/prepare.c write/prepare_aux.c write/prepare_code.c write/prepare_filled.c
    write/prepare_final.c write/prepare_part.c write/prepare_read.c write/prepare_rows.c
    write/prepare_skipped.c write/prepare_spool.c write/prepare_write.c write/share_file.c write/share_help.c
    write/share_lead.c write/share_plan.c write/spill.c write/turns.c write/visits.c
  PUBLIC mtps::base mtps::config mtps::feature mtps::raw
  PRIVATE mtps::store mtps::math)
