#!/usr/bin/env bash
# Without a word about threads, lanes and servers a job uses the machine, and the model is that of
# `lanes: 4` for up to four threads.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
sed -i 's/lanes: 4, //; s/batch_size: 128/batch_size: 512/' small.yaml
common=(-c small.yaml --set data.eval=null --set train.epochs=2)
train() { # RUN [option...]
    local run_dir=$1
    shift
    "$MTPS" train "${common[@]}" --run-dir "runs/$run_dir" "$@"
}
lanes() { "$MTPS" ckpt show "runs/$1" --json | json lanes; }

expect_exit 0 "nothing said" train plain
expect_exit 0 "four lanes" train four --set train.lanes=4
same "are the same for up to four threads" "$(digest runs/four)" "$(digest runs/plain)"

expect_exit 0 "seven threads" train seven --set cluster.threads=7 --set train.max_steps=5
same "get eight lanes" 8 "$(lanes seven)"
expect_exit 0 "and go on with one" train seven --set cluster.threads=1
expect_exit 0 "eight lanes" train eight --set train.lanes=8
same "as a run that names them" "$(digest runs/eight)" "$(digest runs/seven)"
expect_exit 0 "more threads than a batch has work for" train many --set cluster.threads=40 --set train.max_steps=1
check "are warned of" grep -q '40 threads share 8 lanes' "$err"

flags=()
if [ "$(id -u)" = 0 ]; then flags+=(--allow-run-as-root); fi
expect_exit 0 "lanes: auto, in words, under mpirun" \
    mpirun "${flags[@]}" --oversubscribe -n 2 "$MTPS" train "${common[@]}" --set train.lanes=auto --run-dir runs/two
cores=$(nproc --all)
check "the log says who does what, with how many threads" \
    grep -qE "job +$(hostname) +$cores cores: worker 0 \(rank 0, $cores threads\), server 0 \(rank 1" "$err"
if [ "$cores" -gt 1 ]; then
    expect_exit 0 "workers that mpirun binds to the same cores" \
        mpirun "${flags[@]}" --oversubscribe --bind-to numa:overload-allowed -n 4 "$MTPS" train "${common[@]}" --servers 2 --run-dir runs/shared
    check "share them" grep -qE "worker 1 \(rank 1, $((cores / 2)) threads\)" "$err"
fi
expect_error 64 'servers_on: the listed hosts have too few ranks' "servers on hosts that are not there" \
    mpirun "${flags[@]}" --oversubscribe -n 2 "$MTPS" train "${common[@]}" --servers-on nowhere --run-dir runs/nowhere
finish
