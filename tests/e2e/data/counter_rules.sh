#!/usr/bin/env bash
# What is refused of data.counters, bad rows, and what data.eval_counters: continued reads.
. "${TOP:?}/tests/e2e/lib.sh"

rows() { # FIRST END
    awk -v first="$1" -v end="$2" 'BEGIN { print "user,item,t,length,play,click"
        for (i = first; i < end; i++) printf "%d,i%d,%d,%d,%d,%d\n", i % 4, i % 7, 1700000000 + i, 5 + i % 7, i % 11, i % 3 == 0 }'
}
rows 0 200 >train.csv
rows 200 240 >valid.csv
rows 240 260 >eval.csv
printf 'user,t\n1,1700000005\n2,1700000300\n' >likes.csv
cat >c.yaml <<'YAML'
version: 2
name: c
data:
  train: train.csv
  time: t
  counters: [{name: x, of: user, sum: click}]
features: [{name: item}, {name: length, kind: dense}, {name: x, kind: dense}]
tasks: {click: {label: click}, finish: {label: play >= length}}
model: {type: lr}
train: {epochs: 1}
YAML
with() { # COUNTER [OPTION...]
    "$MTPS" data head -c c.yaml --set "data.counters=[{name: x, $1}]" "${@:2}"
}
refused() { # MESSAGE COUNTER [OPTION...]
    expect_error 64 "$1" "refused: $2" with "${@:2}"
}
likes=(--set 'data.joins=[{files: likes.csv, key: user, events: {wait: 10, flag: liked}}]')
refused "only one of 'sum'" "of: user, sum: play, mean: play"
refused "needs both 'last' and 'value'" "of: user, last: 3"
refused "'once_per' applies only" "of: item, once_per: user"
refused "'once_per' applies only" "of: item, once_per: user, sum: play, half_life: 1 d"
refused "no column 'usr'" "of: item, once_per: usr, half_life: 1 d"
refused "'window' cannot be combined" "of: user, window: 1 d, half_life: 1 d"
refused "apply only to counts" "of: user, last: 3, value: item, window: 1 d"
refused "'prior' can only" "of: user, sum: play, prior: 1"
refused "needs the pause" "of: user, gives: session"
refused "needs data.time or" "of: user" --set data.time=null
refused 'data.user: column "usr" is not in the data' "of: user" --set data.user=usr
expect_exit 0 "data.user names a column" with "of: user" --set data.user=user
refused "no column 'clik'" "of: user, where: clik"
refused "is a counter itself" "of: user, sum: x"
refused "is a list of ids" "of: user, last: 3, value: item"
refused "features.x: .* cannot be combined with missing" "of: user, last: 3, value: item" --set "features=[{name: x, missing: [i1]}]"
refused "reads click, which the label of task click" "of: [user, click], window: 1 d"
refused "reads play, which the label of task finish" "of: user, time: t + play, delay: 1"
refused "column of an event log" "of: [user, liked], sum: play" "${likes[@]}"
refused "must use data.time" "of: user, time: t + 1, sum: liked" "${likes[@]}"
expect_exit 0 "a feature that a label compares with is no outcome" with "of: length, mean: play"

# The second row has the like as its label only through the window's tolerance.
cat >near.csv <<'CSV'
user,item,t,length,play,click
1,a,1700000000,5,5,1
1,b,1700000005.0000007,5,1,0
1,c,1700000005.001,5,1,0
CSV
sed 's/click: {label: click}/like: {label: liked}/; s/sum: click/where: liked/; s/train.csv/near.csv/' c.yaml >near.yaml
expect_exit 0 "a like just before a row" "$MTPS" train -c near.yaml --run-dir runs/near -q "${likes[@]}"
same "is its label or in its counter, but not both" "1,0 1,0 0,2" \
    "$("$MTPS" predict --ckpt runs/near -i near.csv --keep liked,x -q | sed 1d | cut -d, -f1,2 | xargs)"

sed '3s/,[0-9]*$/,often/' train.csv >bad.csv
expect_error 65 "bad" "a value that is no number makes a bad row" \
    "$MTPS" data prepare -c c.yaml --set data.train=bad.csv --set data.bad_rows.max=0
check "which names the counter and the line" grep -q "bad.csv:3.*data.counters, x: .*often" "$err"

# The first row of eval.csv is that of user 0, who has clicked in every twelfth row.
first() { "$MTPS" predict --ckpt runs/c --keep x -q "$@" | sed -n '2s/,.*//p'; }
expect_exit 0 "a model with three sources" "$MTPS" train -c c.yaml -q --set data.eval_counters=continued \
    --set data.eval=eval.csv --set data.valid.files=valid.csv
same "has no warning of counters" 0 "$(grep -c 'start at zero' "$err")"
same "evaluated rows see training and validation" 20 "$(first)"
same "validation rows see training" 17 "$(first -i valid.csv)"
same "training rows see nothing before them" 0 "$(first -i ./train.csv)"
same "unless counted separately" 0 "$(first --set data.eval_counters=separate)"
cut -d, -f1-4 eval.csv >asked.csv
same "rows without outcomes are scored" 20 "$(first -i asked.csv)"
expect_error 64 "no column 'click'" "but not if they are counted alone" \
    "$MTPS" predict --ckpt runs/c -i asked.csv --set data.eval_counters=separate
sed -i '2s/1$/0/' train.csv
same "a changed training file is not hidden by the cache" 19 "$(first)"
expect_exit 0 "a bundle" "$MTPS" export --ckpt runs/c -o bundle --without-counters
rm train.csv
same "the checkpoint's states stand in for a missing one" 20 "$(first)"
expect_error 66 "eval_counters.*train.csv" "a bundle without states names it" "$MTPS" predict --bundle bundle -i eval.csv
rows 0 200 >train.csv
cut_list() { # KEYS of the feature
    "$MTPS" data head -c c.yaml --set 'data.counters=[{name: x, of: user, last: 9, value: item}]' --set "features=[{name: item}, {$1}]"
}
for keys in 'name: x, max_len: 3' 'name: y, column: x, max_len: 3'; do
    expect_exit 0 "a list that is cut by $keys" cut_list "$keys"
    check "gets a warning" grep -q "keeps the oldest 3 of the 9 values of counter x" "$err"
done
for keys in 'max_len: 3, keep: last' 'max_len: 3, keep: first' 'max_len: 9'; do
    expect_exit 0 "a list with $keys" cut_list "name: x, $keys"
    check "gets none" test "$(grep -c oldest "$err")" = 0
done
finish
