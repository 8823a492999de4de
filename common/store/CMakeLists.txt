mtps_library(store SOURCES h5.c h5_names.c h5_why.c h5_array.c fletcher.c file.c known.c output.c sha256.c lock.c temporary.c
                           digest.c manifest.c ckpt_common.c ckpt_sparse.c ckpt_dense.c
                           ckpt_commit.c ckpt_list.c ckpt_open.c ckpt_files.c ckpt_rows.c ckpt_walk.c ckpt_digest.c ckpt_merge.c ckpt_diff.c
                           ckpt_sums.c ckpt_verify.c
             PUBLIC mtps::base PRIVATE hdf5::hdf5 PkgConfig::JANSSON PkgConfig::CRYPTO)
