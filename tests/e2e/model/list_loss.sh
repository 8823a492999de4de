#!/usr/bin/env bash
# The loss within lists finds the order that the log loss misses, and can be switched on later.
. "${TOP:?}/tests/e2e/lib.sh"

# A user picks one of four items with a chance in proportion to exp(x). Users who rarely click
# see larger values of x, so that x looks harmful across lists.
mkdir log
awk 'function uniform() { return (s = s * 48271 % 2147483647) / 2147483647 }
BEGIN {
    print "list,user,item,history,position,x,click,like"
    for (s = n = 1; n <= 8000; n++) {
        for (sum = i = 0; i < 4; i++) sum += exp(x[i] = 2 * uniform() - 2 + 2 * (n % 2))
        left = uniform() * sum / (n % 2 ? 0.1 : 0.9)
        for (i = 0; i < 4; i++) {
            click = left >= 0 && (left -= exp(x[i])) < 0
            print n "," n % 7 "," int(30 * uniform()) "," n % 5 " " n % 11 "," i "," x[i] "," click "," (click && n % 3)
        }
    }
}' >log/1.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: log, group: list}
features: [{name: x, kind: dense, transform: []}]
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 256, epochs: 3, optimizer: {adam: {lr: 0.05}}, schedule: {decay: cosine}}
cluster: {threads: 1}
YAML
printf 'x\n0\n1\n' >two.csv
train=("$MTPS" train -c job.yaml)
lists=("${train[@]}" --set tasks.click.list_weight=500)

slope_is() { # RUN LOW HIGH
    "$MTPS" predict -q --ckpt "$1" -i two.csv | awk -v low="$2" -v high="$3" 'NR > 1 { z[NR] = log($1 / (1 - $1)) }
        END { print slope = z[3] - z[2]; exit !(slope > low && slope < high) }'
}
expect_exit 0 "the log loss alone" "${train[@]}" --run-dir plain
check "  learns the wrong order" slope_is plain -1 -0.2
expect_exit 0 "a loss within lists" "${lists[@]}" --run-dir lists
check "  finds the true slope" slope_is lists 0.85 1.15
expect_exit 0 "sampled negatives" "${lists[@]}" --run-dir sampled --set data.negatives.keep=0.25
check "  do not stretch it" slope_is sampled 0.85 1.15
awk -F, -v OFS=, 'NR > 1 && $1 > 4000 { $1 = "" } 1' log/1.csv >half.csv
expect_exit 0 "rows without a group" "${lists[@]}" --run-dir half --set data.train=half.csv
check "  form no list" slope_is half 0.85 1.15

expect_error 78 list_weight "a resume with another weight" "${lists[@]}" --run-dir plain
hot=("${lists[@]}" --set hot_start.from=plain --set hot_start.mode=all)
expect_exit 0 "a hot start switches it on" "${hot[@]}" --run-dir loaded --set train.max_steps=0
same "  and keeps the weights" "$("$MTPS" predict -q --ckpt loaded -i two.csv)" "$("$MTPS" predict -q --ckpt plain -i two.csv)"
expect_exit 0 "  It trains on" "${hot[@]}" --run-dir hot --set hot_start.relearn=true
check "  to the true slope" slope_is hot 0.85 1.15

# Here blocks with memory of their own go backward in other chunks than they went forward.
cat >rich.yaml <<'YAML'
version: 2
data: {train: {files: log, where: list <= 600}, group: list, user: user}
features:
  - {names: [user, item]}
  - {name: history, split: " ", table: item}
  - {name: position, kind: one_hot, training_only: true}
tables: {default: {dim: 4}}
tasks: {click: {label: click, list_weight: 5}, like: {label: like, present: position != 1, list_weight: 2}}
model:
  type: blocks
  blocks:
    - {name: items, sequence: {max_len: 3}, of: [history]}
    - {name: encoded, self_attention: {heads: 2, dropout: 0.2}, of: [items]}
    - {name: interest, attention: {target: item}, of: [encoded]}
    - {name: shared, mlp: {layers: [8], dropout: 0.2}, of: [user, item, interest]}
    - {name: top, mlp: {layers: [4], out: 1}, of: [shared], for: tasks}
  output: [top]
train: {batch_size: 701}
YAML
n=0
for option in model.members=2 model.balance={pcgrad,uncertainty,dwa} \
    'tasks.next={label: click, retrieve: {item: item, negatives: 5, user_side: {of: [user]}}}'; do
    rich=("$MTPS" train -c rich.yaml --set "$option")
    n=$((n + 1))
    expect_exit 0 "lists with $option" "${rich[@]}" --run-dir "one$n" --set cluster.threads=1
    expect_exit 0 "  on two threads" "${rich[@]}" --run-dir "two$n" --set cluster.threads=2
    same "  have the same bits" "$(digest "two$n")" "$(digest "one$n")"
done

expect_error 64 'list_weight needs data.group' "no group" "${lists[@]}" --set data.group=null
expect_exit 0 "  does not stop a benchmark" "$MTPS" bench step rich.yaml -n 1 -t 0.01 --threads 1 --set data.group=null
expect_error 64 'list_weight needs loss: bce' "a regression" "${lists[@]}" --set tasks.click.loss=mse
expect_error 64 'data.group reads column click' "a group with the label" "${lists[@]}" --set 'data.group=[list, click]'

follow=(--follow --run-dir followed --set follow.stop_when_idle=0.2 --set follow.settle=0)
tail -n 16000 log/1.csv | cat <(head -n 1 log/1.csv) - >later.csv
sed -i '16002,$d' log/1.csv
expect_exit 0 "a followed job" "${train[@]}" "${follow[@]}"
mv later.csv log/2.csv
expect_exit 0 "  gets the loss in a new configuration" "${lists[@]}" "${follow[@]}" --set hot_start.mode=all
check "  and learns the order" slope_is followed 0.5 1.5
finish
