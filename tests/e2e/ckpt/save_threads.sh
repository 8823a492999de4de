#!/usr/bin/env bash
# Several threads read the rows and write one file of a checkpoint. One thread does so if cluster.threads says so.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

# The 60,000 ids are enough for three threads. They are evicted while the first epoch is saved.
awk 'BEGIN { for (i = 0; i < 20000; i++) {
    file = "day" i % 4 ".csv"
    if (i < 4) print "a,b,c,click" >file
    print i "," i * 3 "," i * 7 "," (i % 3 == 0) >file } }'
cat >job.yaml <<'END'
version: 2
data: {train: {files: ["day*.csv"], where: "a % 50 > 0"}, shuffle_window: 8000}
features: [a, b, c]
tables: {default: {evict: {each_epoch: true}}}
tasks: [click]
model: lr
train: {batch_size: 4000, epochs: 2}
checkpoint: {every: 5 steps}
END
train=("$MTPS" train job.yaml --run-dir)
traced=()
if have strace && strace -o /dev/null true; then
    traced=(env ASAN_OPTIONS="${ASAN_OPTIONS:-}:detect_leaks=0" strace -f -o names -e trace=prctl)
fi

expect_exit 0 "one thread trains" "${traced[@]}" "${train[@]}" one --set cluster.threads=1
if ((${#traced[@]})); then
    same "the trace shows the names of threads" "$(grep -c '"save tables"' names)" 2
    same "and none that computes beside the first" "$(grep -c '"compute"' names)" 0
    expect_exit 0 "one thread checks and loads the checkpoint" "${traced[@]}" "${train[@]}" hot \
        --set cluster.threads=1 --set hot_start.from=one --set train.epochs=1
    same "and starts no other to do so" "$(grep -c '"compute"' names)" 0
fi
expect_exit 0 "four threads train" "${train[@]}" four --set cluster.threads=4
same "to the same model" "$(digest four)" "$(digest one)"
expect_exit 0 "whose checkpoint is sound" "$MTPS" ckpt verify four
for step in 05 10; do
    file=checkpoints/step-0000000000$step/sparse-00000-of-00001.h5
    same_bytes "step $step has the same bytes" "one/$file" "four/$file"
done
expect_error 74 'sparse-00000-of-00001.h5.*File too large' "a write that fails on a helper ends the run" \
    bash -c 'trap "" XFSZ; ulimit -f 1000; exec "$@"' - "${train[@]}" failed --set cluster.threads=4 --set train.epochs=1
