# Extends kuairand-best.yaml with features from the log itself: running rates of the user
# and the video, and the user's latest outcomes (docs/train/counters.md). Nothing else differs.
# Tuned on the last training day. Its GAUC by user is lower than that of kuairand-best,
# which does not mean worse rankings (docs/reference/metrics.md).
#
#   mtps train -c configs/kuairand-rates.yaml
#   mtps export runs/kuairand-rates -o bundles/rates
name: kuairand-rates
include: kuairand-best.yaml

data:
  time: time_ms
  # A row sees an outcome only after `delay`. A click is at most 7 s of play and a long view
  # 18 s, but a like may come at the end of the video.
  counters:
    - {name: user_clicks, of: user_id, mean: is_click, smooth: 3, delay: 1 min}
    - {name: user_longs, of: user_id, mean: long_view, smooth: 3, delay: 1 min}
    - {name: user_likes, of: user_id, mean: is_like, smooth: 10, delay: 5 min}
    - {name: tab_clicks, of: [user_id, tab], mean: is_click, smooth: 3, delay: 1 min}
    - {name: video_clicks, of: video_id, mean: is_click, smooth: 20, delay: 5 min}
    - {name: video_longs, of: video_id, mean: long_view, smooth: 20, delay: 5 min}
    # A user has few rows in this log, so a list of outcomes says more than one of videos.
    # An item has the tab, how far the user watched, and whether the video was long.
    - {name: outcomes, of: user_id, last: 20, delay: 1 min,
       value: "concat(tab, '/', is_click + long_view, '/', duration_ms > 18000)"}

features:
  - {names: [user_clicks, user_longs, user_likes, tab_clicks, video_clicks, video_longs],
     kind: dense, default: mean, transform: [standardize]}
  - {name: outcomes, pool: sqrtn}
