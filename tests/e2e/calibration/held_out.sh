#!/usr/bin/env bash
# Calibration on validation rows, by mtps train and mtps calibrate, against the known truth.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/calibration/calibration_lib.sh
. "$TOP/tests/e2e/calibration/calibration_lib.sh"
drifted_rows 1 20000 0 >train.csv
drifted_rows 2 20000 1 >valid.csv
drifted_rows 3 5000 1 | sed '2~50s/,[abc],/,new,/' >eval.csv
train=("$MTPS" train -c model.yaml)
by_page=(--set calibration.by=page)
click() { sed 's/.*"calibrated"//; s/"buy".*//' | sed "s/.*\"$1\"//" | json "$2"; } # WHEN METRIC <JSON

# ---- what it does to scores
expect_exit 0 "a run without calibration" "${train[@]}" --run-dir raw
expect_exit 0 "one with a map for all rows" "${train[@]}" --run-dir overall --set 'calibration={}'
check "prints the scores before and after" grep -qE '^  click +pcoc [0-9.]+ -> [0-9.]+  logloss' "$out"
expect_exit 0 "one with a map for each page" "${train[@]}" --run-dir pages "${by_page[@]}" --json
cp "$out" result.json
same "calibration does not change what is trained" "$(digest raw)" "$(digest pages)"
for run in raw overall pages; do scored --ckpt $run eval.csv >$run.csv; done
known() { grep -E '^[abc],' "$1.csv" | mean "$distance"; }
holds "the scores were far from the truth" "$(known raw) > 0.1"
holds "a map for all rows brings them closer" "$(known overall) < 0.95 * $(known raw)"
holds "and maps by page close to it" "$(known pages) < 0.025"
scored --ckpt pages valid.csv >fitted.csv
for page in a b c; do
    holds "page $page has as many predicted as true clicks on the validation rows" \
        "abs($(grep "^$page," fitted.csv | mean p) / $(grep "^$page," fitted.csv | mean y) - 1) < 0.005"
done
order() { paste -d, raw.csv pages.csv | grep "^$1," | sort -t, -g -k5,5 | cut -d, -f11; }
for page in a b; do
    same "the order within page $page is kept" "$(order $page | sort -g | checksum)" "$(order $page | checksum)"
done
same "small and unseen segments have the map of all rows" \
    "$(grep -E '^(rare|new),' overall.csv | checksum)" "$(grep -E '^(rare|new),' pages.csv | checksum)"
same "so three segments have their own" 3 "$(json segments <result.json)"

# ---- before and after
for stage in before:raw after:pages; do
    when=${stage%:*} scores=${stage#*:}.csv
    holds "the log loss and pcoc $when calibration are those of the predictions" \
        "abs($(click "$when" logloss <result.json) - $(mean "$logloss" <"$scores")) < 1e-5 &&
         abs($(click "$when" pcoc <result.json) - $(mean p <"$scores") / $(mean y <"$scores")) < 1e-5"
done
same "eval shows the same" "$(sed 's/.*"calibrated"//; s/"buy".*//' result.json)" \
    "$("$MTPS" eval -q pages --json | sed 's/.*"calibrated"//; s/"buy".*//')"
same "and can leave the calibration out" "$(click before logloss <result.json)" \
    "$("$MTPS" eval -q pages --uncalibrated --json | json logloss)"
check "the report has them" grep -q '"calibrated":{"on":"data.eval"' pages/report.html

# ---- the same bits, however the run went
same_scores() { same_bytes "$1" <(scored --ckpt "$2" eval.csv) pages.csv; }
expect_exit 0 "a run on two workers and a server" ranks 3 "${train[@]}" --servers 1 --run-dir ranks "${by_page[@]}" --json
same_scores "has the same calibration" ranks
same "and the same metrics" "$(click after logloss <result.json)" "$(click after logloss <"$out")"
expect_exit 75 "a run that pauses" "${train[@]}" --run-dir paused "${by_page[@]}" --until 40
check "is calibrated there" bash -c '"$1" eval -q paused | grep "before and after"' _ "$MTPS"
expect_exit 0 "and resumes" "${train[@]}" --run-dir paused "${by_page[@]}" --set cluster.threads=2
same_scores "to the same calibration" paused
early=(--set 'train.early_stop={metric: logloss, patience: 2}' --set 'train.eval_every=8 steps' --set train.epochs=3)
expect_exit 0 "a run that stops early" "${train[@]}" --run-dir early "${by_page[@]}" "${early[@]}" --json
holds "reports the calibration of its best checkpoint" "$(json best_step <"$out") < $(json steps <"$out") &&
    abs($(click after logloss <"$out") - $(scored --ckpt early eval.csv | mean "$logloss")) < 1e-5"
in_background "${train[@]}" --run-dir stopped "${by_page[@]}" --set train.epochs=100000
until_true grep -q '"running"' stopped/status.json
kill -TERM "$job"
wait "$job" || true
expect_exit 0 "the checkpoint of a stop does not wait for a calibration" \
    "$MTPS" export "stopped/checkpoints/$(cat stopped/checkpoints/LATEST)" -o stopped/bundle
check "and an export says so" grep -q 'has no calibration' "$err"

# ---- a finished run
expect_exit 0 "mtps calibrate" "$MTPS" calibrate raw --by page -o later
same_scores "gives the calibration of a run that has it from the start" later
check "and a report" grep -q '"calibrated":{"on":"data.eval"' later/report.html
expect_exit 0 "it replaces a calibration, on several ranks" ranks 3 "$MTPS" calibrate overall valid.csv --by page -o given --servers 1
same_scores "and takes files" given
expect_exit 0 "a model without held-out data" "${train[@]}" --run-dir alone --set data.valid=null --set data.eval=null
expect_error 64 'no data.valid to calibrate on' "needs files" "$MTPS" calibrate alone -o none
expect_exit 0 "and is calibrated on them" "$MTPS" calibrate alone valid.csv --by page -o alone2
same_scores "in the same way" alone2
for run in raw later; do expect_exit 0 "$run is exported into one folder" "$MTPS" export $run -o versions; done
same_bytes "where the calibrated run is the newest version" <(scored --bundle versions eval.csv) pages.csv
"$MTPS" export later -o once >/dev/null
expect_error 73 'already exists' "the same calibration is no new version" "$MTPS" export later -o once
expect_error 64 'cannot change the calibration' "eval refuses to drop a calibration" "$MTPS" eval later --set calibration=null
check "and names the option" grep -q -e --uncalibrated "$err"
for source in --ckpt=later --bundle=once; do
    expect_error 64 'cannot change the calibration' "predict refuses another ($source)" \
        "$MTPS" predict $source -i eval.csv --set calibration.by=level
done
expect_exit 0 "a configuration without the calibration" "$MTPS" eval later -c model.yaml
check "gets a warning" grep -q 'keeps its own calibration' "$err"
expect_error 73 'already contains checkpoints' "an output is not overwritten" "$MTPS" calibrate raw -o later
expect_error 78 'calibration' "training does not add one to a finished run" "${train[@]}" --run-dir raw "${by_page[@]}"
check "but names the command" grep -q 'mtps calibrate raw -o NEW' "$err"
expect_exit 0 "a hot start" "${train[@]}" --run-dir hot --set hot_start.from=pages --set hot_start.mode=all --set train.max_steps=0
same_scores "without steps keeps the calibration" hot

# ---- weights, some tasks, funnels
expect_exit 0 "a task with row weights" "${train[@]}" --run-dir weighted --set tasks.click.row_weight=weight \
    --set 'calibration.tasks=[click]'
scored --ckpt weighted valid.csv >fitted.csv
holds "is calibrated to the weighted labels" "abs($(mean 'w * p' <fitted.csv) / $(mean 'w * y' <fitted.csv) - 1) < 0.002"
same "a task that is not listed keeps its scores" "$(cut -d, -f6 raw.csv | checksum)" "$(scored --ckpt weighted eval.csv | cut -d, -f6 | checksum)"
awk -F, 'NR == 1 || $6 || NR % 4 == 0' valid.csv >sampled.csv
expect_exit 0 "validation rows from a file with sampled negatives" "${train[@]}" --run-dir sampled "${by_page[@]}" \
    --set 'data.train.files=[sampled.csv]' --set 'data.valid={fraction: 0.5}' --set data.negatives.sampled=25%
holds "calibrate to the whole log" "$(scored --ckpt sampled valid.csv | mean "$distance") < 0.05"
expect_exit 0 "a funnel" "${train[@]}" --run-dir funnel "${by_page[@]}" --set model.type=esmm --set 'model.funnel=[click, buy]'
scored --ckpt funnel eval.csv >funnel.csv
holds "has no step above the one before, though some reach it" "$(mean '($6 > p)' <funnel.csv) == 0 && $(mean '($6 == p)' <funnel.csv) > 0"
holds "and its conditional score is their ratio" "$(mean '(($7 - $6 / p) ^ 2 > 1e-10)' <funnel.csv) == 0"

# ---- mistakes
wrong() { expect_error 64 "$1" "$2" "${train[@]}" --run-dir wrong "${@:3}"; }
wrong 'needs data.valid' "no validation rows" "${by_page[@]}" --set data.valid=null
wrong "there is no feature 'pagee'" "an unknown feature" --set calibration.by=pagee
wrong "'price' is a number" "a number as the segment" --set calibration.by=price
wrong "'level' is for training only" "a feature that requests lack" --set calibration.by=level --set features.level.training_only=true
wrong "there is no task 'clik'" "an unknown task" --set 'calibration.tasks=[clik]'
wrong "task 'buy' is not bce" "a regression" --set 'calibration.tasks=[buy]' --set tasks.buy.loss=mse
wrong "only one of the funnel's steps" "a part of a funnel" --set 'calibration.tasks=[buy]' --set 'model.funnel=[click, buy]'
head -n 31 valid.csv >few.csv
expect_exit 0 "a few rows" "$MTPS" calibrate raw few.csv -o few
check "get a warning" grep -qE 'task click has only [0-9]+ (positive|negative) labels' "$err"
# clicked N EVERY WEIGHT: N rows, of which the clicks are kept only in one of EVERY, and have this weight.
clicked() { drifted_rows 4 "$1" 0 | awk -F, -v OFS=, -v every="$2" -v w="$3" 'NR > 1 { $6 = $6 && NR % every == 0; $8 = $6 ? w : 1 } 1'; }
clicked 1500 60 40 >lucky.csv
clicked 130 8 1 >fallen.csv
clicked 700 2 1 >enough.csv
expect_exit 0 "1500 rows with a dozen clicks" "$MTPS" calibrate weighted lucky.csv -o lucky
check "are too few, whatever their weight" grep -qE 'task click has only [0-9]{1,2} positive labels' "$err"
for name in fallen enough; do expect_exit 0 "$name rows" "$MTPS" calibrate raw $name.csv -o $name; done
level() { scored --ckpt "$1" "$2.csv" | mean "$3"; }
holds "a gross error is corrected from few clicks" "$(level raw fallen p) > 0.3 && $(level fallen fallen p) < 0.12"
holds "100 clicks count in full" "abs($(level enough enough p) / $(level enough enough y) - 1) < 0.005"
drifted_rows 4 60 0 | awk -F, -v OFS=, 'NR % 4 == 0 { $6 = 1 } 1' >few.csv
expect_exit 0 "60 rows" "$MTPS" calibrate raw few.csv -o damped
holds "with a few lucky clicks move the scores by under a third of their error" \
    "$(level raw few 'y - p') > 0.05 && abs($(level damped few p) - $(level raw few p)) < $(level raw few 'y - p') / 3"
awk -F, 'NR == 1 || !$7' valid.csv >unsold.csv
expect_exit 0 "rows without a positive label" "$MTPS" calibrate raw unsold.csv -o unsold
check "get a warning" grep -q 'task buy is left as it is' "$err"
same "and leave that task alone" "$(cut -d, -f6 raw.csv | checksum)" "$(scored --ckpt unsold eval.csv | cut -d, -f6 | checksum)"
finish
