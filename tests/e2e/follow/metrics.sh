#!/usr/bin/env bash
# metrics.prom shows what a followed job has done by itself, also between two starts from cron.
# With the argument `promtool`, Prometheus' own tool checks that file and the alerts on it.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/follow/follow_lib.sh"
with=${1:-}
[ "$with" != promtool ] || need promtool

value() { # RUN FAMILY [KIND]
    grep "^mtps_follow_$2{run=\"job\",${3:+kind=\"$3\"}" "$1/metrics.prom" | awk '{ print $NF }'
}
has_value() { [ "$(value "${@:2}")" = "$1" ]; }
fires() { # SENTENCE RUN MINUTES [ALERT[:KIND]]...
    [ "$with" = promtool ] || return 0
    python3 "$TOP/tests/e2e/follow/alerts.py" "$TOP/launch/alerts.yaml" "$2/metrics.prom" "${@:3}" >test.json
    expect_exit 0 "$1" promtool test rules test.json
}

deliver 1.csv 1 500
expect_exit 0 "a healthy job" "${catch_up[@]}" --run-dir a --publish served
mkdir $'odd"\\\xff'
ln -s odd* b
expect_exit 0 "another run of its configuration" "${catch_up[@]}" --run-dir b
same "shares no series with it" 0 "$(cat a/metrics.prom b/metrics.prom | sed -n 's/^\(mtps.*\) [^ ]*$/\1/p' | sort | uniq -d | wc -l)"
same "the version is the published one" 1 "$(value a version)"
fires "no alert fires for a healthy job" a 30
fires "two fire when it has been silent for four hours" a 240 MtpsJobSilent MtpsNoNewData

auc=$(value a auc)
printf 'row,click\n1,1\n' >logs/2.csv
expect_exit 0 "a file lacks columns" "${catch_up[@]}" --run-dir a --publish served
same "the metric counts it, although no pass has come" 1 "$(value a notices_total file_skipped)"
when=$(value a notice_timestamp_seconds file_skipped)
rm logs/2.csv
expect_exit 0 "the next start has nothing to do" "${catch_up[@]}" --run-dir a --publish served
same "and keeps the notice and the last pass's metrics" "1 $when $auc" \
    "$(value a notices_total file_skipped) $(value a notice_timestamp_seconds file_skipped) $(value a auc)"
fires "the notice is an alert" a 5 MtpsNotice:file_skipped
fires "for an hour" a 65

mv logs away
expect_exit 0 "a start from cron misses its folder" "${catch_up[@]}" --run-dir a --publish served
since=$(value a waiting_since_timestamp_seconds folder_unavailable)
expect_exit 0 "and so does the next" "${catch_up[@]}" --run-dir a --publish served
check "the job has waited since the first" test "$since" != 0 -a "$since" = "$(value a waiting_since_timestamp_seconds folder_unavailable)"
mv away logs

echo '[1, {"pass": "x"' >a/metrics.json
in_background "${follow[@]}" --run-dir a --publish served
until_true is_idle a
mv logs away
eventually "an idle job shows that it waits for its folder" has_value 1 a notices_total folder_unavailable
cp -r a waiting
fires "which is an alert too" waiting 70 MtpsWaiting:folder_unavailable
mv away logs
eventually "until the folder is back" has_value 0 a waiting_since_timestamp_seconds folder_unavailable
stop TERM

for kind in $(sed -n 's/^mtps_follow_notices_total.*kind="\([a-z_]*\)".*/\1/p' a/metrics.prom); do
    check "the manual explains $kind" grep -qF "\`$kind\`" "$TOP/docs/spec/follow-rules.md"
done
if [ "$with" = promtool ]; then
    expect_exit 0 "the alerts are valid" promtool check rules --lint=all --lint-fatal "$TOP/launch/alerts.yaml"
    for file in a/metrics.prom b/metrics.prom; do
        expect_exit 0 "and so is a file of metrics" sh -c 'promtool check metrics <"$0"' "$file"
    done
    for family in $(grep -oE 'mtps_follow_[a-z_]+' "$TOP/launch/alerts.yaml" | sort -u); do
        check "the job writes $family" grep -q "^$family{" a/metrics.prom
    done
fi
finish
