#!/usr/bin/env bash
# Saving, resuming, adding a task and scoring hold no copies that they do not need, and large commands say what they need.
. "${TOP:?}/tests/e2e/lib.sh"
need python3
if ldd "$MTPS" | contains 'lib[at]san'; then skip "a sanitizer keeps freed memory"; fi

# Runs a command. On the leader, it writes the peak of its resident KiB into the file `peak`.
cat >peak.py <<'PY'
import os, resource, subprocess, sys
if os.environ.get("OMPI_COMM_WORLD_RANK", os.environ.get("PMI_RANK", "0")) != "0":
    os.execv(sys.argv[1], sys.argv[1:])
code = subprocess.call(sys.argv[1:], close_fds=False)
with open("peak", "w") as file:
    print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss, file=file)
sys.exit(code)
PY
measured=(python3 peak.py "$MTPS")
log() { # ROWS, with distinct ids
    awk -v n="$1" 'BEGIN { print "user,item,click,like"; while (n--) print n "," n "," (n % 3 == 0) "," (n % 5 == 0) }'
}
at_most() { # SENTENCE KIB
    check "  $1 ($(cat peak) of $2 KiB)" test "$(cat peak)" -le "$2"
}

log 64 >log.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: log.csv, eval: log.csv, cache: cache}
features: [user, item]
tasks: {click: click}
model: {type: share_bottom, bottom: {layers: [1024, 1024, 1024, 1024, 1024]}, towers: {layers: []}}
train: {batch_size: 64}
cluster: {threads: 1, server_threads: 1}
YAML
kilo_weights=4096
small=(--set 'model.bottom.layers=[8]')
expect_exit 0 "a tiny network shows what the program itself takes" "${measured[@]}" train job.yaml "${small[@]}" --run-dir tiny
base=$(cat peak)
expect_exit 0 "a large network trains and saves" "${measured[@]}" train job.yaml --run-dir run
at_most "with 42 bytes a weight" $((base + 42 * kilo_weights))
first=$(cat peak)
expect_exit 0 "it resumes" "${measured[@]}" train job.yaml --run-dir run --set train.epochs=2
at_most "with 12 % more" $((first * 112 / 100))
expect_exit 0 "it gets another task" "${measured[@]}" train job.yaml --run-dir added \
    --set hot_start.from=run --set hot_start.mode=all --set tasks.like=like
at_most "with 25 % more" $((first * 125 / 100))
expect_exit 0 "it is evaluated" "${measured[@]}" eval run
at_most "without the optimiser's state" $((base + 14 * kilo_weights))

log 16384 >ids.csv
stale=(train job.yaml "${small[@]}" --set data.train=ids.csv --set tables.default.dim=128 --servers 1
    --set 'train={batch_size: 16384, lanes: 4, staleness: 1, fresh_steps: 0, epochs: 3, max_steps: 1}')
expect_exit 0 "two workers save their stale embedding rows" ranks 3 "${measured[@]}" "${stale[@]}" --run-dir two
two=$(cat peak)
expect_exit 0 "four workers do" ranks 5 "${measured[@]}" "${stale[@]}" --run-dir four
at_most "and their leader needs no more" "$two"
four=$(cat peak)
expect_exit 0 "they resume" ranks 5 "${measured[@]}" "${stale[@]}" --set train.max_steps=2 --run-dir four
at_most "with 12 % more" $((four * 112 / 100))

# ---- commands that open a model, which no plan covers
kilo_rows=$((2 * 16384 * 4)) # two tables with 4 KiB in each embedding row
expect_exit 0 "(a model with large tables)" "$MTPS" train job.yaml "${small[@]}" --run-dir wide --set data.train=ids.csv \
    --set 'tables.default={dim: 1024, optimizer: sgd}' --set train.batch_size=1024
same "  whose training says nothing of memory" 0 "$(grep -c 'needs about' "$err" || true)"
expect_exit 0 "it is exported to ONNX" "${measured[@]}" export wide -o graph --to onnx
at_most "with one copy of its tables, beside the mapped file" $((base + kilo_rows * 5 / 2))
expect_exit 0 "(its bundle)" "$MTPS" export wide -o bundle
says_need() { # WHAT argument...
    expect_exit 0 "mtps ${*:2}" "${measured[@]}" "${@:2}"
    check "  names $1" grep -q "needs about .* of memory once it holds $1" "$err"
    local said
    said=$(sed -n 's/.*needs about \([0-9]*\) MiB of memory.*/\1/p' "$err" | tail -1)
    at_most "and takes no more than it says" $((base + said * 1024))
    check "  nor less than half" test "$(cat peak)" -ge $((said * 512))
}
says_need "the checkpoint" eval wide ids.csv
says_need "the bundle" predict --bundle bundle log.csv -o scores.csv
if python=$(python_with onnxruntime numpy); then
    MTPS_PYTHON=$python says_need "the ONNX graph" verify-export wide --bundle bundle
else
    skip_cases "no Python has onnxruntime, so no ONNX graph is built (launch/install.sh extended)"
fi
awk 'BEGIN { print "item,text"; for (i = 0; i < 80000; i++) printf "%d,x%01000d\n", i, i % 7 }' >side.csv
expect_exit 0 "(a model with a large side table)" "$MTPS" train job.yaml "${small[@]}" --run-dir joined \
    --set 'data.joins=[{files: side.csv, key: item}]' --set 'features=[user, text]'
says_need "the side table" export joined -o tables --with-joins
says_need "the side table" train job.yaml "${small[@]}" --run-dir joined --publish versions \
    --set 'data.joins=[{files: side.csv, key: item}]' --set 'features=[user, text]'
says_need "the side table" train --from joined --data ids.csv --run-dir continued
says_nothing() { # SENTENCE argument...
    expect_exit 0 "$1" "$MTPS" "${@:2}"
    same "  and says nothing of memory" 0 "$(grep -c 'of memory' "$err" || true)"
}
says_nothing "a large bundle scores with -q" predict --bundle bundle log.csv -o scores.csv -q
says_nothing "a large checkpoint scores a few rows" predict wide log.csv -o scores.csv
says_nothing "a small model is evaluated" eval tiny
finish
