#!/usr/bin/env bash
# What a user has seen, an item's columns and its popularity are facts about the log. They do not depend
# on the rows that training selects, on the features or on the order of the files. train says when the
# feed is worse than it seems.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"

expect_exit 0 "a log of short-lived items" ask log_facts.py data
cat >job.yaml <<'YAML'
version: 2
data:
  train: log.csv
  user: user
  time: time
  counters: [{name: recent, of: user, last: 3, value: item, delay: 5 min}]
features: [{names: [user, item]}, {name: recent, table: item, pool: mean}]
tables: {default: {dim: 8, init: {normal: 0.05}}}
tasks: {next: {retrieve: {item: item, keep_seen: false, columns: [price], negatives: 16}}}
train: {batch_size: 256, lanes: 2}
publish: {with_counters: true}
cluster: {threads: 1}
YAML
train() { "$MTPS" train -c job.yaml --run-dir "$1" "${@:2}"; }
exported() { train "$@" && "$MTPS" export "$1" -o "$1.bundle" --with-counters; }
holds() { # SENTENCE CHECK BUNDLE
    expect_exit 0 "  $1" ask log_facts.py "$2" "$3"
}
knows_the_log() { # BUNDLE
    holds "leaves out the items of all rows" seen "$1"
    holds "gives a stranger what is popular lately" lately "$1"
    holds "has the columns of an item's latest row" latest_price "$1"
}
last_hour=$((1700000000 + 7 * 3600))

# ---- finished logs
expect_exit 0 "a log that begins with its newest row" exported reversed --set data.train=newest_first.csv
knows_the_log reversed.bundle
held=(--set "data.train={files: log.csv, where: \"kind == 'buy' and time < $last_hour\"}" --set data.valid.fraction=0.2
    --set "data.eval={files: log.csv, where: \"time >= $last_hour\"}")
expect_exit 0 "a run that selects rows and holds others out" exported held "${held[@]}" --publish held.published
knows_the_log held.bundle
knows_the_log held.published
expect_exit 0 "an export of an earlier time" "$MTPS" export held -o cut.bundle --with-counters --counters-before $((last_hour + 1800))
holds "has not seen the later rows" seen_before_cut cut.bundle
expect_exit 0 "a time among the training rows" "$MTPS" export held -o early.bundle --with-counters --counters-before $((last_hour - 7200))
check "  gets a warning" grep -q "was trained on rows after this time" "$err"
expect_exit 0 "the same in one pass" exported one_pass "${held[@]}" --set data.one_pass=true
holds "leaves out the items of all rows" seen one_pass.bundle
expect_exit 0 "a user with 12,000 items" exported collector --set data.train=collector.csv
holds "has seen them all" collector collector.bundle
expect_exit 0 "a list of seen items with a delay" exported delayed --set tasks.next.retrieve.seen=recent
holds "has a request's event at once" fresh_event delayed.bundle

# ---- a followed log, in which one row has a time in the far future
follow=(--follow --set follow.stop_when_idle=0 --set follow.complete=rename --set follow.pass_rows=400
    --set 'guard={passes: "off", models: "off"}' --set "data.train={files: hours, where: \"kind == 'buy' or item == 'lamp'\"}")
expect_exit 0 "a followed job that selects rows" train followed "${follow[@]}" --publish followed.bundle
knows_the_log followed.bundle
expect_exit 0 "one without times" train untimed "${follow[@]}" --publish untimed.bundle --set data.time=null \
    --set 'data.counters=[]' --set 'features=[{names: [user, item]}]'
knows_the_log untimed.bundle

# ---- warnings
warns() { check "  $1" grep -qE " W .*$2" "$err"; }
expect_exit 0 "a followed job that learns next to nothing" train idle "${follow[@]}" --set follow.pass_rows=150 \
    --set 'tables.default.optimizer={sgd: {lr: 1e-4}}' --set tasks.next.retrieve.seen=none
warns "says that it loses" "pass [0-9]+: the model's lists have a lower recall than the items that are popular lately"
split=(--set "data.train={files: log.csv, where: \"time < $last_hour\"}" --set "data.eval={files: log.csv, where: \"time >= $last_hour\"}")
expect_exit 0 "users who come back to their items" train repeated "${split[@]}"
warns "are a reason to say that targets are seen" "% of the targets are items that their users have seen"
same "  but a loss within the noise gets no warning" 0 "$(grep -c "lower recall than" "$err")"
expect_exit 0 "a score that turns the list upside down" train upside_down "${split[@]}" --set train.epochs=8 \
    --set 'tables.default.optimizer={adam: {lr: 0.05}}' --set ranking.scores.feed=-next --set tasks.next.retrieve.seen=none
warns "is named" "ranking by the score feed lowers the recall .*; give the task next more weight"
warns "and loses" "the feed's lists have a lower recall than the items that are popular lately"
expect_exit 0 "a score without the retrieval task" train by_price "${split[@]}" --set train.epochs=8 \
    --set 'tables.default.optimizer={adam: {lr: 0.05}}' --set ranking.scores.feed=-price --set tasks.next.retrieve.seen=none
warns "should read it" "lowers the recall .*; let that score read the task next too"
expect_exit 0 "test rows of new items" train early "${split[@]}" --set "data.train.where=time < $((last_hour - 3600))"
warns "cannot be in any list" "% of the targets are not in the catalogue"
expect_exit 0 "a list of seen items without times" exported own "${split[@]}" --set tasks.next.retrieve.seen=recent \
    --set 'data.counters=[{name: recent, of: user, last: 3, value: item, others: 1}]'
check "  is exported with a warning of the held-out rows" grep -q "has only the training rows" "$err"
finish
