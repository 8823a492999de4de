# Rows made ready once, and read many times: prepared files, selections, batches.
mtps_library(prepared
  SOURCES contents.c dataset.c dataset_batch.c dataset_block.c dataset_kept.c dataset_keys.c dataset_load.c
          dataset_rule.c dataset_select.c dataset_stats.c dataset_store.c findings.c fit_compute.c fit_count.c
          lists.c prepare.c prepare_aux.c prepare_code.c prepare_file.c prepare_files.c prepare_filled.c prepare_final.c
          prepare_key.c prepare_part.c prepare_read.c prepare_rows.c prepare_skipped.c
          prepare_spool.c prepare_taken.c prepare_taken_rows.c prepare_write.c scan.c stream.c turns.c visits.c
          parcel.c share_file.c share_help.c share_lead.c share_plan.c spill.c fit_levels.c fit_sample.c
  PUBLIC mtps::base mtps::config mtps::feature mtps::raw
  PRIVATE mtps::store mtps::math)
