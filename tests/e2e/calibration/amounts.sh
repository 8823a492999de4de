#!/usr/bin/env bash
# The predictions of log_mse add up to its labels, however the model was trained and wherever it scores.
. "${TOP:?}/tests/e2e/lib.sh"

views() { # SEED ROWS: most views are skips
    awk -v seed="$1" -v n="$2" '
    function random() { seed = seed * 48271 % 2147483647; return seed / 2147483647 }
    BEGIN {
        print "video,click,watch"
        for (i = 0; i < 9; i++) random()
        for (i = 0; i < n; i++) {
            v = int(random() * 20)
            printf "v%d,%d,%.1f\n", v, random() < 0.2 + v / 40, random() < 0.3 + v / 100 ? (20 + 5 * v) * (0.2 + random()) : 3 * random()
        }
    }'
}
views 1 6000 >1.csv && views 2 4000 >2.csv && views 3 8000 >test.csv
cat >job.yaml <<'YAML'
data: {train: 1.csv}
features: [video]
tasks: {click: click, watch: watch}
model: {type: share_bottom, bottom: {layers: [8]}, towers: {layers: [4]}}
train: {batch_size: 64, lanes: 2, epochs: 1, optimizer: {adam: {lr: 0.01}}}
cluster: {threads: 1}
YAML
train() { "$MTPS" train job.yaml --run-dir "$@"; }
scores() { # MODEL: the labels of test.csv and the scores of `watch`
    "$MTPS" predict -q "$1" test.csv -o - | paste -d, <(cut -d, -f3 test.csv) - |
        awk -F, 'NR == 1 { for (i = 2; i <= NF; i++) if ($i == "watch") k = i; next } { print $1, $k }'
}
pcoc() { scores "$1" | awk '{ y += $1; p += $2 } END { print p / y }'; }
within() { awk -v x="$1" -v low="$2" -v high="$3" 'BEGIN { exit !(x > low && x < high) }'; }
adds_up() { check "$1" within "$(pcoc "$2")" 0.9 1.1; }

# ---- a new model
expect_exit 0 "a short file trains" train new --set data.eval=test.csv --json
printed=$(sed 's/.*"eval"//; s/.*"watch"//' "$out" | json pcoc)
same "  without a warning" "$(grep -c ' W ' "$err")" 0
adds_up "  and its predictions add up" new
check "  as it has printed" within "$(pcoc new | awk -v p="$printed" '{ print $1 / p }')" 0.9999 1.0001
expect_exit 0 "it is exported" "$MTPS" export new -o bundle
same "  with its scores" "$(scores bundle | checksum)" "$(scores new | checksum)"
expect_exit 75 "a run on other ranks is stopped" train ranks --workers 2 --until 40
expect_exit 0 "  and resumes" train ranks --set cluster.threads=2
same "  to the same scores" "$(scores ranks | checksum)" "$(scores new | checksum)"

expect_exit 0 "a formula for the same loss" train plain --set 'tasks.watch={label: watch, loss: log_mse, loss_expression: "pow(log1p(label) - logit, 2)"}'
check "  gets no factor" within "$(pcoc plain)" 0.1 0.4
loss=$("$MTPS" eval -q bundle test.csv --json | json log_mse)
check "the metric log_mse is that of the scores without a factor" \
    within "$(scores plain | awk -v loss="$loss" '{ sum += (log(1 + $1) - log(1 + $2)) ^ 2 } END { print sum / NR / loss }')" 0.98 1.02
awk -F, -v OFS=, 'NR % 500 == 0 { $3 = 4294967295 } 1' 1.csv >odd.csv
expect_exit 0 "a log has placeholders among its labels" train odd --set data.train=odd.csv
adds_up "  which do not decide the total" odd
(head -1 1.csv && views 5 70000 | tail -n +2 | sort -t, -k3,3n) >sorted.csv
expect_exit 0 "a long log is sorted by its label" train sorted --set data.train=sorted.csv --set train.batch_size=512
check "  and its sample gives the total" within "$(pcoc sorted)" 0.96 1.04

# ---- hot starts
expect_exit 0 "a model of clicks" train clicks --set 'tasks.watch=null'
expect_exit 0 "  gains a watch time" "$MTPS" train --from clicks --add-task watch --data 2.csv --run-dir added
adds_up "  which adds up" added
expect_exit 0 "a task is added to a frozen model" "$MTPS" train --from new --data 2.csv --run-dir frozen \
    --set 'tasks.long=watch > 20' --set hot_start.new_task.only_new=1000000
same "  whose amount keeps its scores" "$(scores frozen | checksum)" "$(scores new | checksum)"
without_formula() { "$MTPS" train --from plain --data 2.csv --set tasks.watch.loss_expression=null --run-dir "$@"; }
expect_exit 0 "a loaded task has no factor" without_formula gains
adds_up "  and gets one" gains
expect_exit 0 "  unless a named score reads it" without_formula ranked --set 'ranking.scores={feed: click * watch}'
check "  which keeps its scale" within "$(pcoc ranked)" 0.1 0.4
expect_exit 0 "  or it is frozen" without_formula kept --set hot_start.new_task.only_new=1000000 --set 'tasks.long=watch > 20'
same "  and keeps its scores" "$(scores kept | checksum)" "$(scores plain | checksum)"
views 4 30 | awk -F, -v OFS=, 'NR > 1 { $3 = 1 + NR % 2 } 1' >short.csv
expect_exit 0 "a night has only a few skips" "$MTPS" train --from new --data short.csv --run-dir skips
check "  which hardly move the total" within "$(pcoc skips)" 0.7 1.1

# ---- nights are compared before the factor, so a model with one replaces a model without
expect_exit 0 "the model without a factor is exported" "$MTPS" export plain -o served
expect_exit 0 "  and the one with a factor is no worse" "$MTPS" eval bundle test.csv --against served

# ---- early stopping
expect_exit 0 "early stopping by rmse" train by_rmse --set 'tasks.watch={label: watch, loss: log_mse}' --set data.valid=2.csv --set train.epochs=8 \
    --set 'train.eval_every=20 steps' --set 'train.early_stop={task: watch, metric: rmse, patience: 100}' --json
best=$(json best_step <"$out")
lowest=$(grep '"kind":"valid"' by_rmse/metrics.jsonl | while read -r line; do
    echo "$(json log_mse <<<"${line##*\"tasks\"}") $(json step <<<"$line")"
done | sort -g | awk 'NR == 1 { print $2 }')
same "  keeps the step with the lowest log_mse" "$best" "$lowest"
adds_up "  with the factor of that step" by_rmse

# ---- a followed job
mkdir log
for n in $(seq 11 22); do views "$n" 500 >"log/$n.csv"; done
follow() { train "$1" --follow --publish "$1/out" --set data.train=log --set follow.complete=rename --set follow.stop_when_idle=0s "${@:2}"; }
expect_exit 0 "a job follows a log" follow parts
for n in $(seq 23 26); do views "$n" 500 >"log/$n.csv"; done
expect_exit 0 "  and resumes on other ranks" follow parts --workers 2
adds_up "  and its version adds up" parts/out
expect_exit 0 "a job without a stop" follow whole
same "  has the same scores" "$(scores whole/out | checksum)" "$(scores parts/out | checksum)"
finish
