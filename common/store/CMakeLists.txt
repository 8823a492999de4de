mtps_library(store
  SOURCES
    codec.c earlier_run.c history.c journal.c lock.c output.c records.c run_log.c sha256.c unfinished_run.c
    ckpt/ckpt_commit.c ckpt/ckpt_common.c ckpt/ckpt_dense.c ckpt/ckpt_diff.c ckpt/ckpt_digest.c
    ckpt/ckpt_attach.c ckpt/ckpt_erasure.c ckpt/ckpt_files.c ckpt/ckpt_list.c ckpt/ckpt_merge.c ckpt/ckpt_open.c ckpt/ckpt_rows.c ckpt/ckpt_shapes.c ckpt/ckpt_sparse.c
    ckpt/ckpt_recheck.c ckpt/ckpt_rehearse.c ckpt/ckpt_team.c ckpt/ckpt_use.c ckpt/ckpt_verify.c ckpt/ckpt_walk.c ckpt/digest.c ckpt/manifest.c ckpt/verified_files.c
    ckpt/ckpt_hold.c ckpt/indexed_file.c ckpt/list_writer.c ckpt/piece_scan.c ckpt/sparse_index.c ckpt/state_parts.c
    h5/fletcher.c h5/h5.c h5/h5_array.c h5/h5_attributes.c h5/h5_data.c h5/h5_library.c
    h5/h5_names.c h5/h5_rows.c h5/h5_walk.c h5/h5_why.c
    mirror/copier.c mirror/fetch.c mirror/files.c mirror/generation.c mirror/haul.c mirror/index.c
    mirror/mirror.c mirror/retire.c mirror/scan.c mirror/start.c mirror/transfer.c
  PUBLIC mtps::base PkgConfig::JANSSON
  PRIVATE mtps::remote mtps_hdf5 mtps_xxhash PkgConfig::CRYPTO)
