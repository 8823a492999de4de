# MMoE on KuaiRand-Pure: click, like, long view and finish of short-video impressions
# (datasets/kuairand-pure/README.md). It extends kuairand-w2.yaml with the videos that each
# user watched, liked and long-watched before the log starts.
#
#   mtps train -c configs/kuairand-mmoe.yaml
#
# `mtps config explain KEY` describes any key; docs/reference/configuration.md lists all.
name: kuairand-mmoe               # the run directory is runs/kuairand-mmoe
include: kuairand-w2.yaml         # data, tasks, tables, training; merged with this file

data:
  joins:                          # added to the side tables of the included file
    - {files: ["datasets/kuairand-pure/user_sequences*.csv.zst"], key: user_id}

features:                         # added to the features of the included file
  # Multi-valued ids: each list is split at spaces, its last ten items (the newest) are
  # kept, and their embeddings are averaged. They share the table of `video_id`, so a video
  # has the same embedding in a history and as a candidate.
  - {name: watched, column: watch_seq, split: " ", keep: last, max_len: 10, pool: mean, table: video_id}
  - {name: liked, column: like_seq, split: " ", keep: last, max_len: 10, pool: mean, table: video_id}
  - {name: long_watched, column: long_watch_seq, split: " ", keep: last, max_len: 10, pool: mean, table: video_id}
  # The lengths of the histories. For a user who is not in the side table they are missing,
  # and `default: 0` applies before the transform.
  - {name: history_len, kind: dense, transform: [log1p]}
  - {name: n_watched, kind: dense, expr: 'n_items(watch_seq, " ")', transform: [log1p]}
  - {name: n_liked, kind: dense, expr: 'n_items(like_seq, " ")', transform: [log1p]}
  - {name: n_long_watched, kind: dense, expr: 'n_items(long_watch_seq, " ")', transform: [log1p]}
