# Alerts on the file RUN/metrics.prom of a job that follows a log, and on /metrics of `mtps serve`.
# Add this file to `rule_files` in prometheus.yml. The limits suit a log that delivers at least once an hour.
# The manual's page on the guard says what to do about each `kind`.
groups:
  - name: mtps
    rules:
      - alert: MtpsJobSilent
        expr: time() - mtps_follow_heartbeat_timestamp_seconds > 2 * 3600
        labels: {severity: critical}
        annotations:
          summary: "The job in {{ $labels.run_dir }} has ended, hangs, or cannot write there."

      # The other alerts end with their series. So these two know a target by what it has reported in the
      # last day, whatever its name in prometheus.yml. Silence them when you retire a job or all its servers.
      - alert: MtpsJobGone
        expr: >-
          group by (run_dir) (last_over_time(mtps_follow_heartbeat_timestamp_seconds[1d]))
          unless on (run_dir) mtps_follow_heartbeat_timestamp_seconds
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The metrics of the job in {{ $labels.run_dir }} are gone; its host or the node exporter may be down."

      # A pod that is replaced leaves the list of targets, which matters only if no server remains.
      - alert: MtpsServerDown
        expr: >-
          (up == 0 and on (job, instance) last_over_time(mtps_models_without_version[1d]))
          or on (job) (group by (job) (last_over_time(mtps_models_without_version[1d])) unless on (job) mtps_models_without_version)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A server of {{ $labels.job }} {{ $labels.instance }} has been down for 5 minutes, or refuses the token of Prometheus."

      - alert: MtpsNoNewData
        expr: time() - (mtps_follow_pass_timestamp_seconds > 0) > 3 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The job in {{ $labels.run_dir }} has had no pass for 3 hours."

      - alert: MtpsFallingBehind
        expr: mtps_follow_lag_seconds > 3600 and mtps_follow_backlog_files > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The job in {{ $labels.run_dir }} is more than an hour behind its log."

      - alert: MtpsNotLearning
        expr: mtps_follow_set_aside_in_a_row >= 3
        for: 2h
        labels: {severity: critical}
        annotations:
          summary: "The job in {{ $labels.run_dir }} sets all passes aside; see `mtps passes list`."

      - alert: MtpsServedModelAges
        expr: mtps_follow_held_in_a_row > 0
        for: 3h
        labels: {severity: critical}
        annotations:
          summary: "The job in {{ $labels.run_dir }} has held its model back for 3 hours."

      - alert: MtpsTaskWithheld
        expr: mtps_follow_task_withheld > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "The new task {{ $labels.task }} in {{ $labels.run_dir }} is still not fit to be served."

      - alert: MtpsWaiting
        expr: time() - (mtps_follow_waiting_since_timestamp_seconds > 0) > 900
        labels: {severity: warning}
        annotations:
          summary: "The job in {{ $labels.run_dir }} has waited for 15 minutes: {{ $labels.kind }}."

      # These notices mean that something is lost, or that clients may fail.
      - alert: MtpsNeedsAttention
        expr: time() - mtps_follow_notice_timestamp_seconds{kind=~"write_failed|publish_failed|interface_changed"} < 3600
        labels: {severity: critical}
        annotations:
          summary: "The job in {{ $labels.run_dir }} reports {{ $labels.kind }}; its log has the warning."

      # The job has dealt with all other notices by itself, but somebody should know.
      - alert: MtpsNotice
        expr: time() - mtps_follow_notice_timestamp_seconds{kind!~"write_failed|publish_failed|interface_changed"} < 3600
        labels: {severity: warning}
        annotations:
          summary: "The job in {{ $labels.run_dir }} reports {{ $labels.kind }}; its log has the warning."

      # The server's log names the same findings, and the manual's page on skew explains them.
      - alert: MtpsRequestsDifferFromTraining
        expr: mtps_skewed > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Requests for {{ $labels.model }} differ from training in {{ $labels.feature }}{{ $labels.task }}: {{ $labels.measure }}."

      - alert: MtpsUsersUnknown
        expr: rate(mtps_unknown_users_total[15m]) > 0.95 * rate(mtps_lists_total[15m]) and increase(mtps_lists_total[15m]) >= 50
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "Nearly all users of {{ $labels.model }} are unknown, and get only popular items."

      - alert: MtpsCountersStale
        expr: mtps_counters_stale > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The counters of {{ $labels.model }} on {{ $labels.instance }} are too old for its requests; the server's log names one."

      - alert: MtpsCannotFetchVersions
        expr: mtps_fetch_failing > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A server has been unable to fetch new versions of {{ $labels.model }} for 15 minutes; its log says why."

      - alert: MtpsServerWithoutModel
        expr: mtps_models_without_version > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The server {{ $labels.instance }} has had no usable version of a model for 10 minutes; its log says why."

      - alert: MtpsServerRefusesVersions
        expr: mtps_newest_version_refused > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The server {{ $labels.instance }} has refused the newest version of {{ $labels.model }}, or answered with a removed one, for 15 minutes; its log says why."

      - alert: MtpsCannotLogLists
        expr: mtps_log_failing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The server {{ $labels.instance }} has been unable to write the log of {{ $labels.model }} for 5 minutes; its own log says why."

      - alert: MtpsLosesLoggedRows
        expr: increase(mtps_log_lost_rows_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The server {{ $labels.instance }} has lost rows of the log of {{ $labels.model }}; its own log says why."
