# The versions that a running job writes: their parts and their compaction.
mtps_library(publish
  SOURCES compactor.c model_parts.c part_stack.c part_watch.c row_merge.c row_slice.c served.c
    side_parts.c version_writer.c
  PUBLIC mtps::export)
