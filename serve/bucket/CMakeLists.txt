# Folders of versions in object stores: their layout, and copying versions in both directions.
mtps_library(bucket
  SOURCES bucket_cache.c bucket_copy.c bucket_files.c bucket_index.c bucket_upload.c
  PUBLIC mtps::infer_core mtps::remote)
