# Folders of versions, on disk and in object stores: committing, removing and fetching versions.
mtps_library(versions
  SOURCES admission.c bucket_cache.c bucket_files.c bucket_index.c bucket_lease.c destination.c
    destination_erasures.c destination_trim.c erasures.c held_ids.c model_name.c version_folder.c
  PUBLIC mtps::infer_core mtps::remote
  PRIVATE mtps::store)
