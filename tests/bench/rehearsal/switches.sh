#!/usr/bin/env bash
# The timeouts and sizes of docs/reference/limits.md that neither run.sh nor a smaller test meets.
# Each job has little else than what crosses its limit. Run it with `ctest -R bench.switches`.
. "${TOP:?}/tests/e2e/lib.sh"
export MTPS_VERBOSE=1
small_data

# ---- mpirun outlives its job

find_mpirun
# shellcheck disable=SC2016 # the script expands it
printf '#!/bin/bash\n%q "$@"\n[ "$1" = --version ] || exec sleep 600\n' "$mpirun_path" >lingering
chmod +x lingering
expect_exit 0 "launch kills an mpirun that outlives its job" timeout 300 env MTPS_MPIRUN="$PWD/lingering" \
    "$MTPS" launch train -c small.yaml --set 'cluster.deadline=5 s' --run-dir runs/lingering

# ---- over 64 MiB in the input of data.command

cp train.csv padded.csv
truncate -s 65M padded.csv
# shellcheck disable=SC2016
printf '#!/bin/sh\necho >>calls\nhead -c %d "$1"\n' "$(wc -c <train.csv)" >unpad
chmod +x unpad
prepare=("$MTPS" data prepare -c small.yaml --source train --set data.eval=null
    --set 'data.train={files: [padded.csv], command: [./unpad, "{file}"]}')
sleep 5 # a file that has only just changed is not trusted
expect_exit 0 "(a large input)" "${prepare[@]}"
rm calls
expect_exit 0 "(again)" "${prepare[@]}"
check "a large input with the same size and time is not converted again" test ! -e calls
touch -d 2025-01-01 padded.csv
expect_exit 0 "(with another time)" "${prepare[@]}"
check "one with another time is" test -e calls

# ---- over 256 MiB of embedding rows on a server

seq 70000 | awk 'BEGIN { print "id,click" } { print $1 "," $1 % 2 }' >ids.csv
cat >wide.yaml <<'YAML'
version: 2
data: {train: ids.csv}
features: [{name: id}]
tables: {default: {dim: 1000, optimizer: {sgd: {lr: 0.1}}}}
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [4]}}
train: {epochs: 1, batch_size: 1024}
cluster: {threads: 1}
YAML
expect_exit 0 "(280 MB of embedding rows)" "$MTPS" train wide.yaml
same "a server divides them among two files" 2 "$(find runs/wide/checkpoints -name 'sparse-*' | wc -l)"
expect_exit 75 "(a stop before the last steps)" "$MTPS" train wide.yaml --run-dir runs/stopped --until 68
expect_exit 0 "such a checkpoint resumes" "$MTPS" train wide.yaml --run-dir runs/stopped
same "  to the same model" "$(digest runs/wide)" "$(digest runs/stopped)"
rm -r runs/wide runs/stopped

# ---- over 131,072 positive examples in the test of a feed

views() { # ROWS: each of 1,000 users keeps to 5 of 50 items
    awk -v n="$1" 'BEGIN { srand(n); print "user,item"
        for (i = 0; i < n; i++) { u = int(1000 * rand()); print u "," u % 10 * 5 + int(5 * rand()) } }'
}
views 20000 >views.csv && views 140000 >later.csv
cat >feed.yaml <<'YAML'
version: 2
data: {train: views.csv, eval: later.csv, user: user}
features: [{names: [user, item]}]
tasks: {next: {retrieve: {item: item}}}
tables: {default: {dim: 8}}
train: {epochs: 1}
cluster: {threads: 1}
YAML
expect_exit 0 "(a feed with a long test)" "$MTPS" train feed.yaml
check "its served lists are measured on a sample" grep -q 'served lists are measured for one in 2 of the users' "$err"

# ---- over 5,000,000 test rows in lists

lists() { # ROWS
    awk -v n="$1" 'BEGIN { srand(n); print "time,list,item,click"
        for (i = 0; i < n; i++) { l = int(i / 5); print 1700000000 + l "," l "," int(100 * rand()) "," (rand() < 0.3) } }'
}
lists 5000 >lists.csv && lists 5000005 >many.csv
cat >lists.yaml <<'YAML'
version: 2
data: {train: lists.csv, eval: many.csv, time: time, group: list}
features: [{name: item}]
tasks: {click: {label: click}}
model: {type: lr}
train: {epochs: 1}
cluster: {threads: 1}
YAML
expect_exit 0 "(a ranking with a long test)" "$MTPS" train lists.yaml
check "the baseline is left out" grep -q 'item_rate is not measured, because .* more than 5000000 rows' "$err"
check "  but the model is measured" grep -qE '^click .* list_auc 0\.[45]' "$out"
finish
