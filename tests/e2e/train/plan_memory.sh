#!/usr/bin/env bash
# A plan counts the rows that a run loads and the memory of all its phases, and launch names memory after a kill.
. "${TOP:?}/tests/e2e/lib.sh"
need python3 pgrep

log() { # FIRST END: a row for each of these items
    awk -v i="$1" -v end="$2" 'BEGIN { print "item,click,like"; for (; i < end; i++) print i "," i % 2 "," (i % 3 == 0) }'
}
field() { # EXPRESSION of p, the JSON in $out
    python3 -c 'import json, sys; p = json.load(sys.stdin); print(eval(sys.argv[1]))' "$1" <"$out"
}
has_rows() { # SENTENCE ROWS command...
    expect_exit 0 "$1" "${@:3}" --json
    same "  has $2 items" "$2" "$(field 'p["tables"][0]["rows"]')"
}
cat >job.yaml <<'YAML'
version: 2
data: {train: old.csv, cache: cache}
features: [{name: item, kind: id}]
tasks: {click: click}
model: {type: share_bottom, bottom: {layers: [8]}, towers: {layers: []}}
cluster: {threads: 1, server_threads: 1}
YAML
plan=("$MTPS" plan job.yaml --cores 1)

# ---- loaded rows. The first 500 items occur twice, and the new day shares 200 items with the old one.
(log 0 3000 && log 0 500 | tail -n +2) >old.csv
log 2800 3100 >day.csv
expect_exit 0 "(the old model)" "$MTPS" train job.yaml --run-dir old
added=(--set hot_start.from=old --set tasks.like=like --set data.train=day.csv --set run_dir=added
    --set hot_start.relearn=true)
has_rows "the plan of a hot start" 3100 "${plan[@]}" "${added[@]}"
has_rows "its dry run" 3100 "$MTPS" train job.yaml --dry-run "${added[@]}"
has_rows "a hot start with a filter" 800 "${plan[@]}" "${added[@]}" --set hot_start.rows.min_count=2
has_rows "one whose filter leaves no row" 300 "${plan[@]}" "${added[@]}" --set hot_start.rows.min_count=9
has_rows "a table that admits only repeated ids" 500 "${plan[@]}" --set tables.item.admit.min_count=2
expect_exit 0 "(its training)" "$MTPS" train job.yaml --run-dir admitting --set tables.item.admit.min_count=2
has_rows "a hot start that repeats 200 of its waiting ids" 700 "${plan[@]}" --set tables.item.admit.min_count=2 \
    --set hot_start.from=admitting --set data.train=day.csv --set hot_start.relearn=true
has_rows "a plan beside a run on other data" 300 "${plan[@]}" --set data.train=day.csv --set run_dir=old
pretrained=(--set data.train=day.csv --set 'pretrain={data: old.csv, features: [item], labels: {click: click}}')
has_rows "a plan with a pretraining" 3100 "${plan[@]}" "${pretrained[@]}"
has_rows "its dry run" 3100 "$MTPS" train job.yaml --dry-run "${pretrained[@]}"
expect_exit 0 "(the added task)" "$MTPS" train job.yaml "${added[@]}"
rm -r old
has_rows "the dry run of a resume, whose source is gone," 3100 "$MTPS" train job.yaml --dry-run "${added[@]}" --set train.epochs=2
tables=$(field 'p["tables"]')
has_rows "its plan" 3100 "${plan[@]}" "${added[@]}" --set train.epochs=2
same "  and the added task's table" "$tables" "$(field 'p["tables"]')"

# ---- limits
expect_exit 0 "a plan with train.table_memory" "${plan[@]}" --set train.table_memory=8GiB --memory 4
check "gives a limit, and says what needs more" grep -qE -- '--mem=([0-9]+)M for Slurm, or \1Mi for a pod; cached files and new ids' "$out"
check "says whose tables it has" grep -q "3500 rows; .*the sample's" "$out"
check "gives the memory of full tables and their snapshot" grep -qE '^  full tables +about 10(\.[0-9])? GiB' "$out"
check "and says that these hosts lack it" grep -q 'full tables would not fit' "$out"

# ---- a followed job holds a version's 8 MiB of weights while it saves
followed=("$MTPS" train job.yaml --follow --dry-run --json --set 'model.bottom.layers=[1024, 2048]')
saving='(p["peak_memory"]["phases"]["saving"] - p["peak_memory"]["phases"]["training"]) >> 20'
expect_exit 0 "(the dry run of a followed job)" "${followed[@]}"
unpublished=$(field "$saving")
expect_exit 0 "the same with --publish" "${followed[@]}" --publish versions
check "  counts the version's weights" test "$(field "$saving")" -ge $((unpublished + 8))

# ---- a rank that is killed
ulimit -c 0
endless=(train job.yaml --set train.epochs=1000000 --set 'log.every=5 steps')
for signal in KILL SEGV; do
    in_background "$MTPS" launch --retries 0 "${endless[@]}" --run-dir "$signal"
    until_true grep -q '"kind":"train"' "$signal/metrics.jsonl"
    kill "-$signal" "$(rank_pid "$job" 1)"
    wait "$job" || true
    grep -c 'lack of memory.*mtps plan' "$err" >"$signal.count" || true
done
same "launch names memory after signal 9, and not after a crash" "1 0" "$(cat KILL.count) $(cat SEGV.count)"

# ---- the peak of each phase, against the kernel's count
if ldd "$MTPS" | contains 'lib[at]san'; then finish; fi # a sanitizer keeps freed memory
measure() { # option...: sets `planned`, `phase` and `used`
    expect_exit 0 "(a dry run)" "$MTPS" train job.yaml --run-dir measured --dry-run --json "$@"
    planned=$(field 'p["peak_memory"]["host"] >> 10')
    phase=$(field 'max(p["peak_memory"]["phases"].items(), key=lambda item: item[1])[0]')
    used=$(python3 -c 'import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True, capture_output=True)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)' "$MTPS" train job.yaml --run-dir measured "$@")
    rm -r measured
}
measure
files=$((used - planned)) # the kernel also counts the program's code
peaks_in() {              # PHASE option...
    measure "${@:2}"
    same "a job has its peak in the phase $1" "$1" "$phase"
    local percent=$((100 * (used - files) / planned))
    check "  and takes 70 to 115 % of its plan ($percent %)" test "$percent" -ge 70 -a "$percent" -le 115
}
log 0 32 >few.csv
log 0 1000000 >many.csv
peaks_in saving --set data.train=few.csv --set 'model.bottom.layers=[1024, 1024, 1024, 1024]'
peaks_in final_scores --set data.eval=many.csv
peaks_in validation --set data.valid=many.csv --set 'train.eval_every=1 epoch'

# Test rows have far longer lists than the training rows.
awk 'BEGIN { for (i = 0; i < 1000; i++) list = list " " i; print "item,click"; for (i = 0; i < 1024; i++) print i list "," i % 2 }' >long.csv
lists=(--set data.eval=long.csv --set 'features.item.split=" "')
expect_exit 0 "(preparing long lists)" "$MTPS" train job.yaml --dry-run "${lists[@]}"
measure "${lists[@]}"
check "the plan covers the lists of test rows" test $((used - files)) -le $((planned * 115 / 100))

# A side table of 40 MB lies beside the embedding rows.
awk 'BEGIN { print "item,text"; for (i = 0; i < 40000; i++) printf "%d,x%01000d\n", i, i % 7 }' >side.csv
side=(--set 'data.joins=[{files: side.csv, key: item}]' --set 'features=[{names: [item, text]}]' --set tables.item.dim=1024)
peaks_in publishing "${side[@]}" --publish published
peaks_in saving "${side[@]}" --set data.one_pass=true

# ---- a full cache hides nothing that the job reads again
plans_alike() { # SENTENCE PHASE option...
    local peaks=()
    rm -rf cache
    for cache in empty full; do
        expect_exit 0 "(a plan whose cache is $cache)" "${plan[@]}" --json "${@:3}"
        peaks+=("$(field "p['peak_memory']['phases']['$2'] >> 20")")
    done
    check "a second plan keeps $1 (${peaks[*]} MiB)" test $((peaks[1] * 100)) -ge $((peaks[0] * 70))
}
joined=("${side[@]:0:4}")
plans_alike "the side table of a job that publishes" publishing "${joined[@]}" --set follow.publish=versions
plans_alike "that of validation files" preparing "${joined[@]}" --set data.valid=day.csv
log 1700000000 1700200000 | sed '1s/.*/time,click,item/' >timed.csv
plans_alike "the counters of test files that are still to come" preparing --set data.train=timed.csv --set data.eval=later.csv \
    --set data.time=time --set 'data.counters=[{name: seen, of: [time]}]' --set 'features=[item, {name: seen, kind: dense}]'

if python=$(python_with pyarrow); then
    imported=$("$python" -c 'import re, pyarrow.csv, pyarrow.parquet
print(re.search(r"RssAnon:\s*(\d+)", open("/proc/self/status").read())[1])
pyarrow.parquet.write_table(pyarrow.csv.read_csv("old.csv"), "old.parquet")')
    measure
    from_text=$planned
    MTPS_PYTHON=$python measure --set data.train=old.parquet
    check "the plan counts the Parquet decoder" test $((planned - from_text)) -ge $((imported / 4))
fi
finish
