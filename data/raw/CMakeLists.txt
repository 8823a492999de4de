# Text files, compressed or not, to the fields of rows. parquet.py becomes a part of the program.
set(parquet_c ${CMAKE_BINARY_DIR}/generated/parquet_py.c)
add_custom_command(OUTPUT ${parquet_c}
  COMMAND ${CMAKE_COMMAND} -DINPUT=${CMAKE_CURRENT_SOURCE_DIR}/parquet.py -DOUTPUT=${parquet_c} -DNAME=parquet_py
          -DHEADER=data/raw/raw_parquet.h -P ${CMAKE_SOURCE_DIR}/cmake/Embed.cmake
  DEPENDS parquet.py ${CMAKE_SOURCE_DIR}/cmake/Embed.cmake
  COMMENT "Putting parquet.py into the program" VERBATIM)
mtps_library(raw
  SOURCES counter_warnings.c gzip_check.c raw.c raw_bad.c raw_cells.c raw_columns.c raw_command.c raw_counters.c raw_csv.c raw_cuts.c raw_files.c raw_head.c raw_items.c raw_join.c
          raw_json.c raw_kept.c raw_lists.c raw_made.c raw_made_share.c raw_names.c
          raw_parquet.c raw_path.c raw_pieces.c raw_reader.c raw_slot.c raw_sparse.c raw_split.c raw_tally.c schema_check.c
          records.c source_ahead.c source_archive.c source_decode.c source_file.c source_hash.c source_lines.c
          source_pack.c ${parquet_c}
  PUBLIC mtps::base mtps::config mtps::feature
  PRIVATE PkgConfig::ARCHIVE PkgConfig::ZLIB)
