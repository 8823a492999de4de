#!/usr/bin/env bash
# Interrupted and resumed is uninterrupted, bit for bit: by a step limit, by
# signals, by a kill, with another number of servers and workers.
. "${TOP:?}/tests/e2e/lib.sh"
need pgrep
small_data
common=(-c small.yaml --set data.eval=null --set train.epochs=4)

expect_exit 0 "the uninterrupted run" "$MTPS" train "${common[@]}" --run-dir runs/whole
want=$(digest runs/whole)

# ---- a step limit, then on; one process, then several ranks, then one again
expect_exit 0 "a run of 40 steps" "$MTPS" train "${common[@]}" --run-dir runs/parts --set train.max_steps=40
expect_exit 0 "goes on to 90 on 2 servers and 2 workers" ranks 4 \
    "$MTPS" train "${common[@]}" --servers 2 --run-dir runs/parts --set train.max_steps=90
expect_exit 0 "and to the end in one process with two threads" \
    "$MTPS" train "${common[@]}" --run-dir runs/parts --set cluster.threads=2 --resume require
same "the model is that of the uninterrupted run" "$want" "$(digest runs/parts)"

# ---- signals
slow=("${common[@]}" --set train.epochs=1000000 --set 'log.every=20 steps')
started() { grep -q '"kind":"train"' "$1/metrics.jsonl"; } # RUN
last_step() { "$MTPS" ckpt ls "$1" --json | grep -oE '"step": ?[0-9]+' | grep -oE '[0-9]+' | sort -n | tail -n 1; }
warns() { # COUNT CAUSE SENTENCE command...: it succeeds, with so many warnings of an unfinished run
    run "${@:4}"
    same "$3" "0 $1" "$code $(grep -c "the run has not finished (.*$2" "$err" || true)"
}
warns 0 '' "the model of a finished run gets no warning" "$MTPS" export runs/parts -o bundles/parts
expect_exit 75 "(it is given more epochs, and paused)" \
    "$MTPS" train "${slow[@]}" --run-dir runs/parts --until 130
warns 0 '' "nor does that of a paused one" "$MTPS" export runs/parts -o bundles/parts

for signal in USR2 TERM; do
    "$MTPS" train "${slow[@]}" --run-dir "runs/$signal" >/dev/null 2>&1 </dev/null &
    pid=$!
    children+=("$pid")
    eventually "the run for $signal starts" started "runs/$signal"
    kill "-$signal" "$pid"
    code=0
    wait "$pid" || code=$?
    same "$signal ends it with 75" 75 "$code"
    step=$(last_step "runs/$signal")
    check "after a commit (step ${step:-none})" test "${step:-0}" -gt 0
    expect_error 66 'has not finished .*signal' "whose export is refused" "$MTPS" export "runs/$signal" -o "bundles/$signal"
    warns 0 '' "unless the checkpoint is named, as it advises" \
        "$MTPS" export "$(sed -n 's/.* or name \(.*\) to accept.*/\1/p' "$err")" -o "bundles/$signal"
    expect_error 66 'has not finished' "its calibration is refused too" "$MTPS" calibrate "runs/$signal" train.csv -o calibrated
    run "$MTPS" ckpt merge "runs/$signal" -o "merged/$signal"
    expect_error 66 'has not finished' "and so is the export of a merged copy" "$MTPS" export "merged/$signal" -o "bundles/$signal"
    expect_exit 0 "a run of its own to that step" "$MTPS" train "${slow[@]}" \
        --run-dir "runs/$signal-straight" --set "train.max_steps=$step"
    same "gives the same model" "$(digest "runs/$signal-straight")" "$(digest "runs/$signal")"
done

"$MTPS" train "${slow[@]}" --run-dir runs/USR1 >/dev/null 2>&1 </dev/null &
pid=$!
children+=("$pid")
eventually "the run for USR1 starts" started runs/USR1
kill -USR1 "$pid"
eventually "USR1 commits" compgen -G 'runs/USR1/checkpoints/step-*'
check "and the run goes on" kill -0 "$pid"
kill -KILL "$pid"
wait "$pid" 2>/dev/null || true
step=$(last_step runs/USR1)
warns 1 killed "the scores of a killed run have one warning on several ranks" \
    ranks 2 "$MTPS" predict runs/USR1 -i eval.csv -o scores.csv
warns 0 '' "and none if the checkpoint is named, as it advises" \
    "$MTPS" predict "$(sed -n 's/.* or name \(.*\) to accept.*/\1/p' "$err")" -i eval.csv -o scores.csv
hot=(-c small.yaml --set hot_start.from=runs/USR1 --set train.max_steps=2)
warns 1 killed "a hot start warns once, also if it is tried out first" \
    "$MTPS" train "${hot[@]}" --run-dir runs/parts --fresh
warns 1 killed "and so does a comparison of hot starts" \
    "$MTPS" compare "${hot[@]}" --vary train.max_steps=1,2 --seeds 1 -o compared
expect_exit 0 "after SIGKILL it resumes from that commit" \
    "$MTPS" train "${slow[@]}" --run-dir runs/USR1 --set "train.max_steps=$((step + 10))"
expect_exit 0 "(a run of its own)" "$MTPS" train "${slow[@]}" --run-dir runs/USR1-straight \
    --set "train.max_steps=$((step + 10))"
same "and loses nothing" "$(digest runs/USR1-straight)" "$(digest runs/USR1)"

# ---- before the first step there is nothing to commit
rows 1 150000 >many.csv
early() { # RUN command...: starts it, and holds it at the first write of prepared data
    local run=$1
    shift
    touch hold
    "$@" env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS='write .segment. hold -1 0;' \
        "$MTPS" train "${slow[@]}" --set 'data.train={files: [many.csv]}' --set "data.cache=.cache/$run" \
        --servers 1 --run-dir "runs/$run" >"$out" 2>"$err" </dev/null &
    pid=$!
    children+=("$pid")
    until_true grep -q preparing "runs/$run/status.json"
}
ends_early() { # RUN CODES SENTENCE
    rm hold
    code=0
    wait "$pid" || code=$?
    same "$3" yes "$(case "|$2|" in *"|$code|"*) echo yes ;; *) echo "$code" ;; esac)"
    same "and says so in status.json" stopped "$(json state <"runs/$1/status.json")"
    check "and in the log" grep -qr 'stop requested' "runs/$1/logs"
}
nothing_made() { # RUN
    check "no half-made file is left" test -z "$(find ".cache/$1" -name '*.tmp')"
}
for signal in USR2 TERM; do
    early "early-$signal" env
    kill "-$signal" "$pid"
    ends_early "early-$signal" 75 "$signal while data is prepared ends with 75"
    nothing_made "early-$signal"
done
early early-mpi "$TOP/launch/local.sh" 3
kill -USR2 "$pid"
sleep 1 # mpirun passes it on
ends_early early-mpi 75 "SIGUSR2 to local.sh does as well"
nothing_made early-mpi
early early-term "$TOP/launch/local.sh" 3
kill -TERM "$pid"
sleep 1 # mpirun passes it on
ends_early early-term 75 "and so does SIGTERM"
expect_exit 0 "the same command starts over" "$MTPS" train "${common[@]}" --run-dir runs/early-USR2 \
    --set 'data.train={files: [many.csv]}' --set data.cache=.cache/early-USR2 --set train.max_steps=3

# ---- a rank alone may be told: here the server
"$TOP/launch/local.sh" 3 "$MTPS" train "${slow[@]}" --servers 1 --run-dir runs/server >/dev/null 2>&1 </dev/null &
pid=$!
children+=("$pid")
eventually "three ranks start" started runs/server
kill -USR1 "$(rank_pid "$pid" 2)"
until_true find runs/server/checkpoints/LATEST
check "SIGUSR1 to the server alone commits, and the job goes on" kill -0 "$pid"
kill -TERM "$(rank_pid "$pid" 2)"
code=0
wait "$pid" || code=$?
same "SIGTERM to the server alone ends the job with 75" 75 "$code"
same "and says so in status.json" stopped "$(json state <runs/server/status.json)"

# ---- under mpirun: SIGUSR2 to local.sh reaches every rank
"$TOP/launch/local.sh" 3 "$MTPS" train "${slow[@]}" --servers 1 --run-dir runs/mpi >/dev/null 2>&1 </dev/null &
pid=$!
children+=("$pid")
eventually "three ranks start" started runs/mpi
kill -USR2 "$pid"
code=0
wait "$pid" || code=$?
same "SIGUSR2 to local.sh ends the job with 75" 75 "$code"
step=$(last_step runs/mpi)
expect_exit 0 "one process goes on from it" "$MTPS" train "${slow[@]}" --run-dir runs/mpi \
    --set "train.max_steps=$((step + 5))"
expect_exit 0 "(a run of its own)" "$MTPS" train "${slow[@]}" --run-dir runs/mpi-straight \
    --set "train.max_steps=$((step + 5))"
same "with the same model" "$(digest runs/mpi-straight)" "$(digest runs/mpi)"

# ---- the data of the checkpoint
cp train.csv data.csv
changed=(-c small.yaml --set 'data.train={files: [data.csv]}' --set data.eval=null --run-dir runs/changed)
expect_exit 0 "a run of 20 steps" "$MTPS" train "${changed[@]}" --set train.max_steps=20
before=$(digest runs/changed)
sed -i '5s/,u[0-9]*,/,u1000,/' data.csv
expect_error 78 'data.train' "does not go on with changed data" "$MTPS" train "${changed[@]}"
check "and says what to do" grep -q '^hint: .*--run-dir' "$err"
expect_error 78 'data.train' "nor under mpirun, said once" ranks 3 "$MTPS" train "${changed[@]}" --servers 1
expect_error 78 'data.train' "nor when it is finished" "$MTPS" train "${changed[@]}" --set train.max_steps=20
same "the checkpoint stays" "$before" "$(digest runs/changed)"
cp train.csv data.csv
expect_exit 0 "the old contents, written anew and prepared elsewhere, will do" \
    "$MTPS" train "${changed[@]}" --set data.cache=elsewhere
cp eval.csv valid.csv
held=("${changed[@]:0:6}" --run-dir runs/held --set 'data.valid={files: [valid.csv]}')
expect_exit 0 "a run with validation rows of their own" "$MTPS" train "${held[@]}" --set train.max_steps=20
sed -i '5s/,u[0-9]*,/,u1000,/' valid.csv
expect_error 78 'data.valid' "does not go on with other ones" "$MTPS" train "${held[@]}"
sed -i 5d eval.csv
expect_exit 0 "other rows of data.eval may come" "$MTPS" train -c small.yaml --run-dir runs/changed \
    --set 'data.train={files: [data.csv]}'

# ---- a damaged checkpoint is passed over
expect_exit 0 "a run with two checkpoints" "$MTPS" train "${common[@]}" --run-dir runs/damaged \
    --set 'checkpoint.every=[50 steps]' --set train.max_steps=100
newest=$(find runs/damaged/checkpoints -maxdepth 1 -name 'step-*' | sort | tail -n 1)
file=$(find "$newest" -name 'sparse-*' | sed -n 1p)
size=$(stat -c %s "$file")
printf '\377\377' | dd of="$file" bs=1 seek=$((size / 2)) conv=notrunc 2>/dev/null
expect_exit 0 "resumes from the older valid one" "$MTPS" train "${common[@]}" --run-dir runs/damaged
check "and says which was passed over" grep -q "$(basename "$newest")" "$err"
same "to the same model" "$want" "$(digest runs/damaged)"

# ---- nor does a run whose checkpoints are all damaged start afresh over them
for file in runs/damaged/checkpoints/step-*/MANIFEST.json; do truncate -s 10 "$file"; done
left=$(find runs/damaged/checkpoints | sort)
expect_error 66 'runs/damaged/checkpoints: none of [0-9]+' "a run without a usable checkpoint ends" \
    "$MTPS" train "${common[@]}" --run-dir runs/damaged
check "naming each" grep -q "$(basename "$newest").*MANIFEST" "$err"
check "and a way out" grep -q '^hint: .*--fresh.*--run-dir NEW' "$err"
expect_error 66 'runs/damaged/checkpoints: none of [0-9]+' "also on several ranks, once" \
    ranks 3 "$MTPS" train "${common[@]}" --servers 1 --run-dir runs/damaged
expect_error 73 'runs/damaged' "--resume never does not either" \
    "$MTPS" train "${common[@]}" --run-dir runs/damaged --resume never
same "nothing was written over" "$left" "$(find runs/damaged/checkpoints | sort)"
finish
