# Watch time of short videos on KuaiRand-Pure, learned with three losses in one model.
# Features and training come from kuairand-mmoe.yaml.
#
#   mtps train -c configs/kuairand-watch.yaml
#   mtps eval --ckpt runs/kuairand-watch --by "floor(log2(duration_ms / 1000))"
#
# Every task predicts seconds, whatever its loss, so XAUC, MAE and RMSE are comparable. XAUC
# is the fraction of row pairs that the predictions put in the same order as the watch
# times; gxauc is XAUC within each user.
name: kuairand-watch
include: kuairand-mmoe.yaml

features:
  # The video's length, in twenty quantile buckets and as a number.
  - {name: length, column: duration_ms, bucketize: 20}
  - {name: log_length, kind: dense, column: duration_ms, transform: [log1p, standardize]}

tasks:
  click: null                     # null removes a task of the included file
  like: null
  long_view: null
  finish: null
  # The odds are the mean watch time: every row is a positive of weight `label` and a
  # negative of weight 1.
  odds: {label: "play_time_ms / 1000", present: "duration_ms > 0", loss: weighted_logistic}
  # The watched fraction of the video, capped at 1, is learned as a probability.
  share: {label: "play_time_ms / 1000", duration: "duration_ms / 1000", loss: completion}
  # Regression on log(1 + seconds).
  logs: {label: "play_time_ms / 1000", present: "duration_ms > 0", loss: log_mse}
