#!/usr/bin/env bash
# What `mtps retrain` publishes on untidy nights, and the labels by which it decides.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
unset MTPS_VERBOSE

# NUMBER [NEW]: a day of 3,000 views of 100 videos, whose last digit decides. Each day brings NEW videos.
day() {
    awk -v d="$1" -v new="${2:-0}" 'BEGIN { srand(d); print "time,user,video,click,like,seconds"
        for (n = 0; n < 3000; n++) { v = new * d + int(rand() * 100); p = 0.05 + v % 10 / 11
            printf "%d,u%d,v%d,%d,%d,%.1f\n", 1700006400 + 86400 * (d + n / 3000), rand() * 100, v,
                rand() < p, rand() < p / 2, -60 * p * log(1 - rand()) } }'
}
edit() { awk -F, -v OFS=, "NR > 1 { $1 } 1"; }
cat >job.yaml <<'YAML'
version: 2
cluster: {threads: 1}
data: {train: log, time: time}
features: [{name: video}]
tasks: {click: {label: click}}
model: {type: share_bottom, bottom: {layers: [8]}, towers: {layers: [4]}}
train: {batch_size: 64, optimizer: {adam: {lr: 0.02}}, schedule: {decay: {cosine: {}}}}
YAML
begin() { # KEY=VALUE...: a new chain, whose test is the third day
    keys=("${@/#/--set=}")
    rm -rf log runs served && mkdir log
    day 1 >log/1.csv && day 3 >test.csv
}
night() { "$MTPS" retrain -q job.yaml --test test.csv --publish served "${keys[@]}" "$@"; }
mean_score() { # MODEL FILE FORMULA: its mean over the rows, whose score is p and whose label `seconds` is y
    "$MTPS" predict -q "$1" -i "$2" --keep seconds -o - 2>/dev/null |
        awk -F, "NR > 1 { y = \$1; p = \$2; sum += $3 } END { print sum / (NR - 1) }"
}
is_near() { awk -v a="$1" -v b="$2" -v share="$3" 'BEGIN { exit !(b > 0 && (a - b) ^ 2 < (share * b) ^ 2) }'; }

# ---- a task's own loss; the served model has learnt a holiday with longer views
own_loss() { # NAME TASK COMMAND...: the command prints the served model's loss
    begin "tasks={watch: {label: seconds, $2}}"
    day 1 | edit '$6 *= 1.7' >log/1.csv
    expect_exit 0 "a model with $1" night
    day 2 >log/1.csv
    expect_exit 0 "  gives way to one that predicts less, but has a lower loss" night --json
    reported=$(sed 's/.*"comparison"//' "$out" | json new)
    check "  which is that of its scores" is_near "$reported" "$("${@:3}")" 1e-3
}
served_log_mse() { "$MTPS" eval -q served test.csv --json | json log_mse; }
own_loss log_mse "loss: log_mse" served_log_mse
own_loss "a formula" 'loss: log_mse, loss_expression: "abs(log1p(label) - logit)"' mean_score served test.csv "sqrt((log(1 + y) - log(1 + p)) ^ 2)"

# ---- an added task
begin
expect_exit 0 "a model of clicks" night
cp -a served first
added=(--hot --set 'tasks.like={label: like}')
day 2 | edit '$5 = !$5' >log/1.csv
expect_error 1 'is worse' "  stays if an added task has learnt its label upside down" night "${added[@]}"
check "  and the line of that task says so" grep -q '^like .* constant .* worse' "$out"
day 2 >log/1.csv
expect_exit 0 "  but not after the repair" night "${added[@]}"

# ---- labels that are still arriving
day 3 | edit 'if (NR % 2) $4 = 0' >young.csv
begin
day 1 | edit 'if (NR % 2) $4 = 0' >log/1.csv
expect_exit 0 "a model that has learnt half of the clicks" night
expect_exit 1 "  beats a sound one on a test that lacks them too" "$MTPS" eval first young.csv --against served
check "  and a warning names that cause" grep -q 'labels arrive late' "$err"
expect_exit 1 "  but loses on a complete test" "$MTPS" eval served test.csv --against first
same "  without that warning" 0 "$(grep -c 'labels arrive late' "$err")"

young() { day "$1" | edit 'if (NR % 2) $4 = 0'; }
begin && young 3 >test.csv && young 2 >log/2.csv && young 1 >log/1.csv
expect_exit 0 "a chain begins on young labels" night --hot
for d in 1 2 3; do day $d >log/$d.csv; done && young 4 >test.csv
expect_exit 0 "  and publishes the model of the complete ones, although its test is young" night --hot
check "  which predicts the true rate" is_near "$(mean_score served test.csv p)" 0.46 0.1
young 5 >test.csv
day 4 | edit '$4 = 0' >log/4.csv
expect_error 65 'no positive label' "  but it refuses a day without labels" night --hot
begin && young 1 >log/1.csv && young 2 >log/2.csv && young 3 >test.csv
run night --hot
day 3 >log/3.csv && young 4 >test.csv
expect_error 1 'is worse' "a day with twice the labels of the others is refused" night --hot
young 3 >log/3.csv && young 3 | sed -n 2,60p >>test.csv
expect_exit 0 "  and a test may repeat a few learnt rows" night --hot --json
same "  which are left out" 3000 "$(sed 's/.*"comparison"//' "$out" | json pairs)"

# ---- labels stay wrong, in the new days and in their tests
wrong_for_days() { # WORDS EDIT
    begin && day 2 >log/2.csv
    run night --hot
    for d in 3 4; do day $d | edit "$2" >log/$d.csv; done && day 5 | edit "$2" >test.csv
    expect_error 65 "task click seem to be $1" "a model that has learnt labels that are $1 is not published" night --hot
    check "  and the first version stays" test -e served/1 -a ! -e served/2
}
wrong_for_days inverted '$4 = 1 - $4'
for d in 3 4; do day $d >log/$d.csv; done && day 5 >test.csv
expect_exit 0 "  until they are repaired" night --hot
wrong_for_days 'on the wrong rows' 'own = $4; $4 = before + 0; before = own'
expect_exit 0 "  or forced" night --hot --force
mv test.csv log/5.csv && day 6 | edit '$4 = NR % 2' >test.csv
expect_exit 0 "  after which they are the norm" night --hot
begin 'data.counters=[{name: rate, of: video, mean: click, prior: 0.4}]' 'features=[{name: rate, kind: dense}]' \
    publish.with_counters=true
for d in 1 2 3; do
    day $d 100 >log/$d.csv && day $((d + 1)) 100 >test.csv
    expect_exit 0 "counters that know none of the test's videos are no such fault on day $d" night --hot --count-test --set guard.tolerance=1
done

# ---- with counters, the old files stay unread
unread=('data.counters=[{name: views, of: video}]' 'features=[video, {name: views, kind: dense, transform: [log1p]}]'
    data.eval_counters=continued publish.with_counters=true)
begin "${unread[@]}" 'tasks.watch={label: seconds, loss: log_mse}' && day 2 >test.csv
run night --hot
day 2 | edit '$6 = 0' >log/2.csv && day 3 | edit '$6 = 0' >test.csv
expect_error 65 'task watch has 0% positive labels' "two days without watch times are refused" night --hot
check "  although the sound day is not read" grep -qF '"rows.skipped": {"value": 0,' runs/retrain/current/decisions.json
begin "${unread[@]}" && day 2 >log/2.csv && young 3 >test.csv
run night --hot
day 3 >log/3.csv && young 4 >test.csv
expect_exit 0 "unread days show that a test is young" night --hot --json
check "  and by how much" is_near "$(json arrived <"$out")" 0.5 0.1

# ---- a sale
begin train.schedule.decay=none && day 2 >log/2.csv
run night --hot
day 3 | edit '$4 = $4 || NR % 4' >log/3.csv && day 4 >test.csv
expect_exit 1 "a model that has learnt a sale is refused" night --hot
mv test.csv log/4.csv && day 5 >test.csv
expect_exit 1 "  also on the next night" night --hot
expect_exit 0 "  until the hint is followed" night --hot --set "$(grep -o 'data.shuffle=[a-z]*' "$err")"

# ---- a label changes its unit for good
both='tasks={click: {label: click}, watch: {label: seconds, loss: mse}}'
begin "$both" && day 2 >log/2.csv
run night --hot
for d in 3 4 5; do
    day $d | edit '$6 *= 1000' >log/$d.csv && day $((d + 1)) | edit '$6 *= 1000' >test.csv
    expect_exit 0 "day $d has milliseconds" night --hot
done

# ---- a side table that grows
videos() { awk -v n="$1" 'BEGIN { print "video,author"; for (v = 0; v < n; v++) print "v" v ",a" v % 10 }'; }
begin 'data.joins=[{files: videos.csv, key: video}]' 'features=[author]' train.epochs=3
videos 200 >videos.csv && day 1 50 >log/1.csv && day 2 50 >test.csv
expect_exit 0 "a model of authors" night
videos 250 >videos.csv && day 3 50 >test.csv
day 2 50 | edit 'if (NR % 3 == 0) $4 = 0' >log/1.csv
expect_error 1 'is worse' "  stays if the next has lost a third of the clicks, but knows new videos" night
mkdir incoming && cp test.csv incoming && cp -a served followed
run "$MTPS" train job.yaml "${keys[@]}" --follow --run-dir follower --publish followed --set follow.stop_when_idle=0 \
    --set data.train=incoming --set 'hot_start={from: runs/retrain/current, mode: all}'
check "  also against a followed job" grep -q 'served one with the same side tables' "$err"
check "  which publishes nothing" test -e followed/1 -a ! -e followed/2
day 2 50 >log/1.csv
videos 250 | edit '$2 = "a0"' >videos.csv
expect_error 1 'is worse' "  or if the table has lost its authors" night
videos 250 >videos.csv
expect_exit 0 "  and gives way to a sound one" night --set train.epochs=3

# ---- the same for vectors, which a bundle keeps among its weights
vectors() { awk -v n="$1" 'BEGIN { print "video,content"; for (v = 0; v < n; v++) print "v" v "," v % 10 / 10 " 1 " v % 10 % 2 }'; }
begin 'data.joins=[{files: videos.csv, key: video}]' 'features=[{name: content, column: video, table: content}]' \
    'tables.content={vectors: content, dim: 3}'
vectors 200 >videos.csv && day 1 50 >log/1.csv && day 2 50 >test.csv
expect_exit 0 "a model of vectors" night --set train.epochs=3
vectors 250 >videos.csv && day 3 50 >test.csv
day 2 50 | edit 'if (NR % 3 == 0) $4 = 0' >log/1.csv
expect_error 1 'is worse' "  stays too" night --set train.epochs=3
check "  because it was given the new ones" grep -q '^  with the same side tables' "$out"

# ---- and for a catalogue; each user watches one author, and half of the test's videos are new
views() { # SEED FIRST-VIDEO SPREAD: every third user watches SPREAD authors
    awk -v d="$1" -v first="$2" -v spread="$3" 'BEGIN { srand(d); print "user,video"
        for (n = 0; n < 3000; n++) { u = int(rand() * 300)
            printf "u%d,v%d\n", u, first + 10 * int(rand() * 10) + (u + (u % 3 ? 0 : int(rand() * spread))) % 10 } }'
}
feed() { "$MTPS" retrain -q feed.yaml --test test.csv --runs feed --publish feed/versions; }
cat >feed.yaml <<'YAML'
version: 2
cluster: {threads: 1}
data: {train: views.csv, user: user, joins: [{files: videos.csv, key: video}]}
features: [{names: [user, video, author]}]
tasks: {next: {retrieve: {item: video, user_side: {of: [user]}, item_side: {of: [video, author]}, catalogue: table, negatives: 32}}}
metrics: {top_k: [20]}
train: {batch_size: 64, epochs: 3}
YAML
videos 100 >videos.csv && views 1 0 1 >views.csv && views 2 0 1 >test.csv
expect_exit 0 "a feed" feed
videos 150 >videos.csv && views 2 0 10 >views.csv && views 3 50 1 >test.csv
expect_error 1 'is worse' "  stays if the next has lost the tastes of some users, but has new videos" feed
check "  which only the old videos show" grep -q '^  with the same side tables' "$out"

# ---- counters
begin 'data.counters=[{name: rate, of: video, mean: click, half_life: 1 d, prior: 0.4}]' \
    'features=[{name: rate, kind: dense}]' publish.with_counters=true data.eval_counters=continued
day 2 >log/2.csv
expect_exit 0 "a chain that counts its tests" night --hot --count-test
mv test.csv log/3.csv && day 4 | edit '$4 = 0' >test.csv
expect_exit 0 "  meets a test without clicks" night --hot --count-test --set guard.tolerance=0.1
day 5 >test.csv
check "  and still predicts the next day's" is_near "$(mean_score served test.csv p)" 0.46 0.15
day 4 >log/4.csv
for d in 5 6 7; do
    day $d >test.csv
    [ $d != 5 ] || day 400 | tail -n 1 >>test.csv
    [ $d != 6 ] || sed -n 1500p <(day 7) >>test.csv
    [ $d != 7 ] || rm log/[1-5].csv
    expect_exit 0 "  is not stopped on day $d by rows that lie a year or some hours ahead" night --hot --count-test
    mv test.csv log/$d.csv
done
for d in 8 9; do
    day $d | edit 'if (NR % 5 == 0) $1 += 8 * 3600' >test.csv
    expect_exit 0 "  nor on day $d by a fifth of the clocks" night --hot --count-test
    [ $d = 9 ] || mv test.csv log/$d.csv
done
expect_exit 0 "  tests another model on the rows that it has counted" night --hot --count-test --set train.epochs=2
expect_error 65 'no later than' "  while eval refuses any test that a version has counted" "$MTPS" eval served log/7.csv --against served

begin 'data.counters=[{name: views, of: video}]' 'features=[video, {name: views, kind: dense, transform: [log1p]}]'
expect_exit 0 "a version without states, which counts a test from zero" \
    night --hot --set publish.with_counters=false --set data.eval_counters=separate
expect_exit 0 "  is followed by the same weights with states" night --hot
same "  and the comparison counts alike for both" 1 "$(awk '$1 == "click" { print $4 == $6 }' runs/retrain/current/comparison.txt)"

# ---- a run and its bundle have the same labels
day 1 | edit 'if (!$4 && NR % 4) next' >sampled.csv
day 1 | edit 'if (NR > 2000) next; $1 += 5' | cut -d, -f1-3,6 | sed 1s/seconds/played/ >plays.csv
day 1 >whole.csv
agree() { # METRIC FILE KEY=VALUE...
    rm -rf one
    run "$MTPS" train job.yaml --run-dir one --publish one/versions --set "data.train=$2" "${@:3}"
    check "a bundle has the $1 of its run on $2" is_near \
        "$("$MTPS" eval one/versions "$2" --json 2>/dev/null | json "$1")" "$("$MTPS" eval one "$2" --json 2>/dev/null | json "$1")" 1e-5
}
agree pcoc sampled.csv --set data.negatives.sampled=0.25
agree mae whole.csv --set 'data.joins=[{files: plays.csv, key: user, events: {match: [video], wait: 10 min}}]' \
    --set 'tasks={watch: {label: "coalesce(played, 0)", loss: mse}}'
finish
