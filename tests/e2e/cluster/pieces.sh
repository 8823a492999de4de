#!/usr/bin/env bash
# A rank that is lost between two pieces of a save or a resume costs nothing but the steps since the last checkpoint.
# With the argument `all`, ranks are killed at more pieces, and also fall silent.
. "${TOP:?}/tests/e2e/lib.sh"

awk 'BEGIN { print "user,item,click"; for (i = 0; i < 1024; i++) print i "," i * 7 % 1000 "," (i % 3 == 0) }' >log.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: log.csv, cache: cache}
features: [user, item]
tasks: {click: click}
tables: {default: {dim: 256}}
model: {type: share_bottom, bottom: {layers: [224]}, towers: {layers: []}}
train: {batch_size: 1024, lanes: 2, epochs: 3, staleness: 1, fresh_steps: 0, average_weights: true}
checkpoint: {every: 1 steps}
cluster: {threads: 1, server_threads: 1}
YAML
train=("$MTPS" train job.yaml)
expect_exit 0 "one process trains the model" "${train[@]}" --run-dir whole
expect_exit 75 "another run pauses after its first step" "${train[@]}" --run-dir run --until 1
first=$(digest run)

# lose CHANNEL ACTION RANK PIECE [OPTION...]: resumes on two workers and a server, until that rank sends that piece.
lose() {
    run ranks 3 env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS="piece $1 $2 $3 $4;" \
        "${train[@]}" --servers 1 --run-dir run "${@:5}"
    different "a $2 of rank $3 at its piece $4 ends the job" 0 "$code"
    same "  and leaves the last checkpoint" "$first" "$(digest run)"
}

# The leader loads the weights in 6 pieces, and their mean in 4.
lose control kill 0 3
check "  as it came in the middle of the resume" test "$(grep -c 'resumed from' "$err")" = 0
# The second worker sends its stale embedding rows in 4 pieces.
lose workers kill 1 3
check "  as it came after the resume" grep -q 'resumed from' "$err"
# The server sends 3 messages to score a sample, and then the 10 pieces of the save.
lose control kill 2 6

if [ "${1:-}" = all ]; then
    for piece in 1 2 6 7 10; do lose control kill 0 "$piece"; done
    for piece in 1 2 4; do lose workers kill 1 "$piece"; done
    for piece in 2 4 9 10 13; do lose control kill 2 "$piece"; done
    for place in 'control stop 0 3' 'workers stop 1 3' 'control stop 2 6'; do
        read -r -a words <<<"$place"
        lose "${words[@]}" --set 'cluster.deadline=5 s'
        same "  with exit code 76" 76 "$code"
    done
fi

expect_exit 0 "the run resumes on two servers" ranks 4 "${train[@]}" --servers 2 --run-dir run
same "  and ends with the model of the undisturbed process" "$(digest whole)" "$(digest run)"
finish
