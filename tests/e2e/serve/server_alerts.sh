#!/usr/bin/env bash
# launch/alerts.yaml notices a server that is down, has no model, refuses its versions, or cannot log its lists.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
need promtool python3
need_server

has_metric() { curl -fs "$url/metrics" >metrics.prom && grep -qxF "$1" metrics.prom; }
fires() { # SENTENCE LINE-OF-METRICS [ALERT]...: 20 minutes after the server has that line
    until_true has_metric "$2"
    python3 "$TOP/tests/e2e/follow/alerts.py" "$TOP/launch/alerts.yaml" metrics.prom 20 "${@:3}" >test.json
    expect_exit 0 "$1" promtool test rules test.json
}
deliver() { # VERSION [BYTES]: of a bundle, which is cut short if BYTES is given
    mkdir versions/.new
    head -c "${2:--0}" "$(find bundle -name model.mtps)" >versions/.new/model.mtps
    mv versions/.new "versions/$1"
}

small_data
expect_exit 0 "(a model)" "$MTPS" train -c small.yaml --set train.max_steps=2 --run-dir run
expect_exit 0 "(its bundle)" "$MTPS" export run -o bundle
mkdir versions
in_background "$MTPS" serve --bundle m=versions --port 0 --json --threads 1 --poll 1 --log-lists lists --log-interval 1
until_true grep -q '"url"' "$out"
url=$(json url <"$out")
refused='mtps_newest_version_refused{model="m"}'

fires "a server without a version" 'mtps_models_without_version 1' MtpsServerWithoutModel
deliver 1 1000
fires "one that refuses its only version" "$refused 1" MtpsServerWithoutModel MtpsServerRefusesVersions
deliver 2
fires "a sound version ends both" "$refused 0"
deliver 3 1000
fires "one that is left with an old version" "$refused 1" MtpsServerRefusesVersions
rm -r versions/3
mkdir versions/4
fires "a version that is withdrawn, or still has no file, is no refusal" "$refused 0"
rm -r versions/1 versions/2
fires "a removed version that answers for lack of another" "$refused 1" MtpsServerRefusesVersions
deliver 1
fires "  until there is one" "$refused 0"
touch lists/m # takes the place of the model's folder
curl -fs "$url/v1/models/m:rank" -H 'Content-Type: application/json' -d '{"candidates": [{"user": 1}], "by": "click"}' >answer.json
fires "a log of lists that cannot be written" 'mtps_log_failing{model="m"} 1' MtpsCannotLogLists
rm lists/m
fires "one that is written again" 'mtps_log_written_rows_total{model="m"} 1'
kill "$job"
wait "$job" || true
cat >gone.yaml <<END
rule_files: [$TOP/launch/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="dead", instance="a"}', values: 1+0x9 0+0x30}
      - {series: 'mtps_models_without_version{job="dead", instance="a"}', values: 0+0x9 stale}
      - {series: 'mtps_models_without_version{job="dead", instance="b"}', values: 0+0x40}
      - {series: 'mtps_models_without_version{job="no pods", instance="a"}', values: 0+0x9 stale}
      - {series: 'mtps_models_without_version{job="replaced", instance="a"}', values: 0+0x9 stale}
      - {series: 'mtps_models_without_version{job="replaced", instance="b"}', values: _x9 0+0x30}
      - {series: 'up{job="another program", instance="a"}', values: 0+0x40}
      - {series: 'mtps_follow_heartbeat_timestamp_seconds{run_dir="lost", instance="a"}', values: 1+0x9 stale}
      - {series: 'mtps_follow_heartbeat_timestamp_seconds{run_dir="moved", instance="a"}', values: 1+0x9 stale}
      - {series: 'mtps_follow_heartbeat_timestamp_seconds{run_dir="moved", instance="b"}', values: _x9 1+0x30}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="MtpsServerDown", job="dead", instance="a"}', value: 1}
          - {labels: '{alertname="MtpsServerDown", job="no pods"}', value: 1}
          - {labels: '{alertname="MtpsJobGone", run_dir="lost"}', value: 1}
END
expect_exit 0 "a dead server or job raises an alert, and a replaced one does not" promtool test rules gone.yaml
finish
