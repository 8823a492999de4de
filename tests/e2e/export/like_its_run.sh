#!/usr/bin/env bash
# A bundle gives the metrics of its run, and prints its rows once under mpirun.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

day() { # NUMBER
    awk -v day="$1" 'BEGIN {
        srand(day); print "t,user,item,click"
        for (n = 0; n < 200; n++) {
            item = int(20 * rand())
            printf "%d,u%d,i%d,%d\n", 1700000000 + 86400 * day + 400 * n, 9 * rand(), item, (rand() < item / 20)
        }
    }'
}
mkdir log
for d in 1 2 3 4 5; do day $d >$d.csv; done
mv 2.csv log
cat >m.yaml <<YAML
data:
  train: log
  time: t
  eval_counters: continued
  counters: [{name: rate, of: item, mean: click, delay: 1 h}, {name: pair, of: [user, item]}]
features: [user, item, rate, pair]
tasks: {click: click, next: {label: click, retrieve: {item: item, user_side: {of: [user]}, item_side: {of: [item]}}}}
model: {type: dnn, bottom: {layers: [8]}}
cluster: {threads: 1}
YAML
loss() { "$MTPS" eval "$@" --json 2>"$err" | grep -oE '"logloss": ?[0-9.]{9}' | sed -n 1p; }
agrees() { same "$1" "$(loss "$2" "$3")" "$(loss "$2.bundle" "$3")"; }

expect_exit 0 "a first run" "$MTPS" train m.yaml --run-dir cold --set data.train=1.csv
expect_exit 0 "a hot start with a validation file" "$MTPS" train m.yaml --run-dir hot --set data.valid.files=3.csv \
    --set 'hot_start={from: cold, mode: all}'
for name in cold hot; do
    expect_exit 0 "  the $name run is exported" "$MTPS" export $name -o $name.bundle --with-counters
done
agrees "the bundle counts on from its states" hot 4.csv
same "  without a warning" 0 "$(grep -c 'hot start' "$err")"
cp 4.csv log
agrees "  and adds a day that has joined the log" hot 5.csv
head -n 100 1.csv >early.csv
agrees "rows from the time of the states do not see their own future" cold early.csv
expect_exit 0 "after a hot start, such rows" "$MTPS" eval hot.bundle 3.csv
check "  get a warning" grep -q 'bundle is from a hot start' "$err"
rm log/4.csv
want=$(loss hot 4.csv)
rm -r log 1.csv 3.csv
same "later rows need no training file" "$want" "$(loss hot.bundle 4.csv)"
expect_error 66 'eval_counters' "but earlier ones do" "$MTPS" eval hot.bundle early.csv

for command in predict eval recommend; do
    same "$command prints its result once on two ranks" "$("$MTPS" $command hot.bundle -i 4.csv 2>/dev/null)" \
        "$(ranks 2 "$MTPS" $command hot.bundle -i 4.csv 2>"$err" </dev/null)"
done
check "  and says that one of them is idle" grep -q 'works in one process' "$err"
cat >shard.sh <<'SCRIPT'
#!/bin/sh
n=$((4 + ${OMPI_COMM_WORLD_RANK:-$PMI_RANK}))
exec "$1" predict hot.bundle $n.csv -o $n.scores
SCRIPT
expect_exit 0 "a script gives each rank its own file" ranks 2 sh shard.sh "$MTPS"
same "  and both are scored" 402 "$(cat 4.scores 5.scores | wc -l)"
mkdir rank0 rank1 && cp 4.csv rank0/rows.csv && cp 5.csv rank1/rows.csv
cat >inside.sh <<'SCRIPT'
cd "rank${OMPI_COMM_WORLD_RANK:-$PMI_RANK}" && exec "$@"
SCRIPT
inside=(ranks 2 sh inside.sh "$MTPS" predict ../hot.bundle rows.csv)
expect_exit 0 "a script gives each rank its own folder" "${inside[@]}" -o scores
same "  and the same words score both shards" "$(cat 4.scores 5.scores)" "$(cat rank0/scores rank1/scores)"
same "  also if they print" 402 "$("${inside[@]}" 2>"$err" </dev/null | wc -l)"
same "a wrapper that treats all ranks alike prints once" "$(cat 4.scores)" \
    "$(ranks 2 nice -n 1 env A=b "$MTPS" predict hot.bundle 4.csv 2>"$err" </dev/null)"
find_mpirun
scripted() { # SCRIPT INPUT
    echo "rank=\${OMPI_COMM_WORLD_RANK:-\$PMI_RANK}; $1" >wrapper.sh
    "${mpirun[@]}" -n 2 sh wrapper.sh "$MTPS" predict "$PWD/hot.bundle" "$2" 2>"$err"
}
while IFS=: read -r lines input script; do
    same "$lines lines after the script: $script" "$lines" "$(scripted "$script" "$input" </dev/null | wc -l)"
done <<'ROWS'
201:4.csv:export TZ=UTC; exec "$@"
201:rows.csv:cd rank0; "$@"; true
201:4.csv:[ $rank = 0 ] || "$@"
402:4.csv:"$@"; "$@"
402:-:"$@" <rank$rank/rows.csv
402:4.csv:"$@" | sed "s/^/$rank,/"
ROWS
cat >part.sh <<'SCRIPT'
cat "rank${OMPI_COMM_WORLD_RANK:-$PMI_RANK}/rows.csv"
SCRIPT
sed 's/^  time: t/&\n  eval: {command: [sh, part.sh]}/' m.yaml >part.yaml
for word in '--set=data.eval.command=[sh, part.sh]' --config=part.yaml; do
    same "a command gives each rank its own rows: $word" 402 "$(scripted '"$@"' "$word" </dev/null | wc -l)"
done
same "mpirun's own input is scored once" "$(cat 4.scores)" "$(scripted '"$@"' - <4.csv)"
if [ "$mpi" = mpich ]; then words=(-genv A b -iface lo); else words=(timeout 9m); fi
same "  also after ${words[*]}" "$(cat 4.scores)" \
    "$("${mpirun[@]}" -n 2 "${words[@]}" "$MTPS" predict hot.bundle 4.csv 2>"$err" </dev/null)"
finish
