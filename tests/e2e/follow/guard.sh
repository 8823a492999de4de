#!/usr/bin/env bash
# The guard of a followed job, its reports, and mtps passes.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

"$MTPS" data synth stream -o s --hours 40 --rows 1500 --users 300 >/dev/null
mv s/log hours
mkdir s/log
follow=("$MTPS" train -c s/config.yaml --follow --set cluster.threads=1 --set 'name=a"b' --set guard.patience=3)
catch_up=("${follow[@]}" --set follow.stop_when_idle=0)

# deliver HOUR [AWK]: that hour appears as the next file, after a change to its rows. The columns are
# time, user, item, category, device, length, click, like, finish.
delivered=0
deliver() {
    delivered=$((delivered + 1))
    awk -F, -v OFS=, "NR > 1 { ${2:-} } 1" "$(printf hours/hour-%05d.csv "$1")" >next.tmp
    mv next.tmp "$(printf s/log/%02d.csv "$delivered")"
}

# findings RUN: PASS:OUTCOME:RULE of the remarkable passes.
findings() {
    "$MTPS" passes list "$1" --findings --json | grep -oE '\{"pass"[^}]*' | while read -r line; do
        echo "$(json pass <<<"$line"):$(json outcome <<<"$line"):$(json rule <<<"$line" || true)"
    done | paste -sd,
}

pass_metrics() { grep '"kind": *"pass"' "$1/metrics.jsonl" | grep -oE '"tasks": *\{.*\}\}'; }
newest_version() { find "$1" -maxdepth 1 -name '[0-9]*' -printf '%f\n' | sort -n | tail -n 1; }
metric() { grep "^mtps_follow_$2" "$1/metrics.prom" | awk '{ print $NF }'; }

# ---- broken passes
for hour in 0 1 2 3 4 5 6 7 8 9 10 11; do deliver $hour; done
expect_exit 0 "a healthy log" "${catch_up[@]}" --run-dir healthy
# shellcheck disable=SC2016 # awk's fields
{
    deliver 12 'if (NR % 2) $7 = 0'
    deliver 13 '$5 = ""'
    deliver 14 '$3 = "v" $3'
    (head -n 1 hours/hour-00003.csv && tail -n +2 hours/hour-00003.csv | sort -r) >hours/hour-00099.csv
    deliver 99
    deliver 15 '$6 *= 1000'
    deliver 16 'click = $7; $7 = before + 0; before = click'
}
expect_exit 0 "then six broken passes" "${catch_up[@]}" --run-dir job --publish served
check "a line says why one is set aside" grep -qE 'pass 14 \(s/log/14.csv\) is set aside: feature device has a value in 0% of' "$err"
broken="13:set aside:label_rate,14:set aside:empty_feature,15:set aside:unknown_ids,16:set aside:duplicate"
broken+=",17:set aside:feature_scale,18:set aside:label_signal"
same "each breaks its own rule" "$broken" "$(findings job)"
same "and the model has learnt nothing from them" "$(digest healthy)" "$(digest job)"
expect_exit 0 "a job that restarts after the healthy passes" "${catch_up[@]}" --run-dir healthy
same "has the same verdicts" "$broken" "$(findings healthy)"
expect_exit 0 "a job on three ranks" ranks 3 "${catch_up[@]}" --run-dir ranks --servers 1
same "has them too" "$broken" "$(findings ranks)"
same "and the same metrics" "$(pass_metrics job)" "$(pass_metrics ranks)"
expect_exit 0 "with guard.passes: warn" "${catch_up[@]}" --run-dir warned --set guard.passes=warn --set 'guard.ignore=[dev*]'
check "a broken pass is learnt, and an ignored feature is not checked" grep -q '^13:learnt:label_rate,15:learnt' <(findings warned)

# ---- reports
same "Prometheus counts the passes" "12 6 6" "$(metric job passes_learnt) $(metric job passes_set_aside) $(metric job set_aside_in)"
check "and gets names as text" grep -qF 'mtps_follow_auc{run="a\"b",task="click",run_dir="' job/metrics.prom
same "a pass's metrics cover all its rows" "$(($(wc -l <s/log/01.csv) - 1))" "$(pass_metrics job | json rows)"
expect_exit 0 "top" "$MTPS" top job
check "shows the version" grep -qE "^version +$(newest_version served)$" "$out"
check "and the last finding" grep -qE '^set aside +pass 18: the labels of task click' "$out"
expect_exit 0 "the report" "$MTPS" report job -o page.html
check "has the findings" grep -q '"findings":\[{.*same rows as pass 4' page.html

# ---- accept and roll back
before=$(digest job)
in_background "${follow[@]}" --run-dir job --publish served
until_true grep -q '"idle"' job/status.json
same "a running job accepts a pass, and publishes before the command returns" \
    "$("$MTPS" passes accept job 13 --json | json version)" "$(newest_version served)"
kill -KILL "$job"
wait "$job" 2>/dev/null || true
expect_error 64 'pass 13 has been trained on already' "a pass is not learnt twice" "$MTPS" passes accept job 13
mkdir elsewhere
expect_exit 0 "a stopped job rolls back, from any folder" env -C elsewhere "$MTPS" passes rollback ../job 13
same "to the model before that pass" "$before" "$(digest job)"
same "as a new version" "passes 13 to 18 are rolled back; version $(newest_version served) is published" "$(cat "$out")"
expect_error 64 'has no pass 77' "an unknown pass" "$MTPS" passes rollback job 77
expect_error 64 'expected: mtps passes accept RUN PASS' "no pass" "$MTPS" passes accept job
expect_error 66 'has no journal' "no followed job" "$MTPS" passes list s
expect_error 66 'has no journal' "ls is list" "$MTPS" passes ls s

# ---- a lasting change
# shellcheck disable=SC2016
for hour in 17 18; do deliver $hour '$2 = "u" $2'; done
cp -r job reshaped
expect_exit 0 "users get new ids" "${catch_up[@]}" --run-dir reshaped
for hour in 19 20; do deliver $hour "\$2 = \"u\" \$2"; done
confirmed=',19:accepted:unknown_ids,20:accepted:unknown_ids,21:learnt:unknown_ids$'
expect_exit 0 "and keep them for good" "${catch_up[@]}" --run-dir job --publish served
check "the third such pass confirms it, and the first two are learnt" grep -q "$confirmed" <(findings job)
expect_exit 0 "a job that gets another batch size after those two" \
    ranks 3 "${catch_up[@]}" --run-dir reshaped --servers 1 --set train.batch_size=96 --set checkpoint.increments=4
check "learns them too" grep -q "$confirmed" <(findings reshaped)
expect_exit 0 "and has sound checkpoints" "$MTPS" ckpt verify reshaped

# ---- a new task
for hour in 21 22 23 24 25 26 27 28 29 30; do deliver $hour "\$2 = \"u\" \$2"; done
tasks=(--set 'tasks.finish={label: finish}' --set 'tasks.noise={label: "time % 7 < 3"}' --set hot_start.mode=all)
expect_exit 0 "two tasks are added" "${catch_up[@]}" --run-dir job --publish served "${tasks[@]}"
check "one becomes fit" grep -q 'the new task finish is fit to be served' "$err"
same "and the other, which cannot be learnt, is withheld" "0 0 0 1" "$(metric job task_withheld | xargs)"
same "so clients get only the one that is fit" finish \
    "$(sed -n '/^## Outputs/,$p' "served/$(newest_version served)/MODEL_CARD.md" | grep -oE '^\| (finish|noise)' | cut -c3-)"

# ---- named scores that wait for a new task
cp -r job scored
cp -r served scored_versions
# with_scores HOUR WHAT SCORES: a copy of the job learns one more hour.
with_scores() {
    cp "$(printf hours/hour-%05d.csv "$1")" "s/log/extra$1.csv"
    expect_exit 0 "$2" "${catch_up[@]}" --run-dir scored --publish scored_versions "${tasks[@]}" \
        --set guard.passes=warn --set 'guard.ignore=[click, like, finish]' --set "ranking.scores={$3}"
}
version=$(newest_version scored_versions)
with_scores 34 "a new score reads the withheld task" 'feed: click, ad: like, later: noise'
check "and does not stop the versions" test "$(newest_version scored_versions)" -gt "$version"
version=$(newest_version scored_versions)
with_scores 35 "a served score begins to read it" 'feed: click, ad: like * noise'
check "a line says what is awaited" grep -q 'is not published: clients need the score ad, but it reads the new task noise' "$err"
with_scores 36 "a new default score reads it" 'first: noise, feed: click, ad: like'
same "neither model is published" "$version" "$(newest_version scored_versions)"
with_scores 37 "the scores do without the task" 'feed: click, ad: like'
check "and publishing resumes" test "$(newest_version scored_versions)" -gt "$version"
rm s/log/extra*.csv

# ---- a worse model
version=$(newest_version served)
for hour in 31 32 33; do deliver $hour "\$2 = \"u\" \$2"; done
expect_exit 0 "the learning rate becomes far too high" \
    "${catch_up[@]}" --run-dir job --publish served "${tasks[@]}" --set train.optimizer.adam.lr=3
check "a line says that the model is worse" grep -q 'the model after pass 33 is not published: task click has a loss' "$err"
same "and no version is published" "$version" "$(newest_version served)"
expect_exit 0 "a rollback to a model that was held back" "$MTPS" passes rollback job 34
same "does not publish it" "$version" "$(newest_version served)"
check "nor claims to" test "$(grep -c published "$out")" = 0
expect_exit 0 "a rollback to before the change" "$MTPS" passes rollback job 33
expect_exit 0 "lets the earlier learning rate continue" "${catch_up[@]}" --run-dir job --publish served "${tasks[@]:0:4}"
finish
