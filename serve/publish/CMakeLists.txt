# The versions that a running job writes: their parts, compaction and removal.
mtps_library(publish
  SOURCES bucket_publisher.c compactor.c row_merge.c served.c side_parts.c version_folder.c version_writer.c
  PUBLIC mtps::export)
