#!/usr/bin/env bash
# Release 0.13.0 read the items that a list's `missing` names as ids. Its models go on doing so, with a warning, and so do
# the runs that continue them. The archive has a finished run, a paused one, a bundle and a followed job of job.yaml.
# The run `begun` has stopped after the first training of data.holdout, and so has `pretrained`, which went on to give
# pretrained.csv. The bundle `brackets` has a list `h` whose `missing` is [PAD].
# scores.csv has the run's scores of test.csv, and stream.csv those of the followed job once it has learnt later.csv.
# shellcheck disable=SC2154 # out, err: lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/released/released_lib.sh
. "$TOP/tests/e2e/released/released_lib.sh"

warning='feature history: the items that .missing. names are read as ids'
warns() { same "$1" 1 "$(grep -c "$warning" "$err")"; }
python=$(python_with json) || skip "there is no Python"
unpack padded_lists
sed 's/\( 0\)*,/,/g' test.csv >bare.csv

for model in whole bundle; do
    scores "$model gives the scores that it gave" scores.csv "$model" test.csv
    warns "  with a warning"
done
scores "so does the run with its file" scores.csv -c job.yaml --ckpt whole -i test.csv
expect_exit 0 "an export" "$MTPS" export whole -o again
warns "  warns"
scores "  and keeps the scores" scores.csv again test.csv
run env PYTHONPATH="$TOP/serve/python" MTPS_INFER_LIBRARY="$BUILD/serve/libmtps_infer.so" "$python" -Bc 'import mtps_infer; mtps_infer.Model("bundle")'
warns "Python warns"

expect_exit 0 "a resume on two workers" ranks 3 "$MTPS" train job.yaml --run-dir paused --servers 1
warns "  warns"
scores "  and ends with the scores of the old release" scores.csv paused test.csv

expect_exit 0 "a resume after the first training of data.holdout" "$MTPS" train job.yaml --run-dir begun --set 'data.holdout=item > 15'
scores_but_factors "  ends with them too" scores.csv begun begun test.csv

expect_exit 0 "the same after a pretraining without the list" "$MTPS" train job.yaml --run-dir pretrained \
    --set 'data.holdout=item > 15' --set 'pretrain={data: log, labels: {c: click}, features: [item]}'
scores_but_factors "  keeps the old rule too" pretrained.csv pretrained pretrained test.csv

expect_exit 0 "a hot start that adds a task" "$MTPS" train --from whole --add-task like --run-dir added \
    --set hot_start.new_task.only_new=1000
warns "  warns"
run "$MTPS" predict added test.csv -o both.csv
cut -d, -f1 both.csv >click.csv
check "  and the frozen task keeps its scores" close click.csv scores.csv
changes="feature/history is kept: it skips other items"
same "  so no change is named" 0 "$(cat added/logs/* | grep -c "$changes")"
expect_exit 0 "a hot start with another \`missing\`" "$MTPS" train --from whole --run-dir other --set 'features.1.missing=[0, -1]'
same "  warns that the scores change" 1 "$(grep -c "$changes" "$err")"

expect_exit 0 "a hot start that turns the key off" "$MTPS" train --from whole --run-dir off --set features.1.keep_missing_items=false
same "  warns of that too" 1 "$(grep -c "$changes" "$err")"
expect_exit 0 "a new run with the key" "$MTPS" train job.yaml --run-dir on --set features.1.keep_missing_items=true
warns "  reads the items as ids"

expect_exit 0 "a new run, with the cache of these runs" "$MTPS" train job.yaml --run-dir new
same "  does not warn" 0 "$(grep -c "$warning" "$err")"
run "$MTPS" predict new bare.csv -o bare-scores.csv
scores "  and ignores the padding" bare-scores.csv new test.csv

cp later.csv log/2.csv
follow=(train job.yaml --follow --set follow.stop_when_idle=0)
expect_exit 0 "the followed job goes on" "$MTPS" "${follow[@]}" --run-dir stream --publish versions
warns "  with a warning"
scores_but_factors "  and publishes what the old release would" stream.csv stream versions test.csv
expect_exit 0 "a new followed job" "$MTPS" "${follow[@]}" --run-dir new-stream --publish new-versions
run "$MTPS" predict new-stream bare.csv -o bare-scores.csv
scores "  publishes versions that ignore the padding" bare-scores.csv new-versions test.csv

need_server
in_background "$MTPS" serve --bundle m=brackets --port 0 --json --threads 1 --log-lists lists
until_true grep -q '"url"' "$out"
curl -s -m "$patience" "$(json url <"$out")/v1/models/m:rank" -d '{"context":{"h":"[PAD] 3 [PAD]"},"candidates":[{"item":"i0"}]}' >ranked.json
kill "$job" && wait "$job"
find lists -type f -name '*jsonl*' -exec zcat -f {} + >logged.jsonl
run "$MTPS" predict brackets logged.jsonl --set data.train.format=jsonl
check "a row that a stored model has logged gets its served score again" "$python" -c '
import json, sys
assert abs(json.load(open("ranked.json"))["ranking"][0]["scores"]["click"] - float(sys.argv[1])) < 1e-6' "$(tail -n 1 "$out")"
finish
