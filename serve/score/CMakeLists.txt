# Scores the rows of raw files with the inference library.
mtps_library(score
  SOURCES blend/blend_fit.c blend/cautious.c blend/choices.c blend/summands.c bundle_past.c file_vectors.c
    list_new_items.c list_queries.c list_recall.c list_requests.c own_items.c past_rows.c
    score_columns.c score_fields.c score_rows.c score_warnings.c
  PUBLIC mtps::infer_core mtps::prepared mtps::config)
