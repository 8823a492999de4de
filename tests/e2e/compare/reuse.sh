#!/usr/bin/env bash
# mtps compare reuses a finished run only if training again would give the same model.
# unit.config_effects shows that every key that shapes a result is compared. This test shows
# that the other keys really shape nothing, and how folders are chosen.
. "${TOP:?}/tests/e2e/lib.sh"
rows 1 600 >train.csv
rows 601 800 >eval.csv
config small >small.yaml
compare() { "$MTPS" compare -q -c small.yaml --json "$@"; }
run_dirs() { grep -o '"run_dir":"[^"]*"' "$out" | cut -d'"' -f4; }
n_results() { find "$1" -name result.json | wc -l; }
trained() { # KEY=VALUE...: the digest of `mtps train` with these settings
    local sets=("${@/#/--set=}")
    rm -rf alone
    "$MTPS" train -q -c small.yaml --run-dir alone "${sets[@]}" >/dev/null 2>&1 && digest alone
}

expect_exit 0 "a first comparison" compare -o study
first=$(run_dirs)

# ---- keys that shape nothing
free=(name=other data.cache=elsewhere data.verify=true 'checkpoint.every=2 steps' checkpoint.keep=2
    checkpoint.increments=2 checkpoint.increments_share=900% cluster.servers=1 'cluster.servers_on=[localhost]'
    cluster.threads=2 cluster.server_threads=2 'cluster.deadline=10 min' 'cluster.storage_deadline=20 min'
    log.level=debug 'log.every=3 steps' publish.keep=3 publish.rows=f16 publish.with_joins=false publish.shared=user
    publish.min_count=2 publish.max_age=9 publish.project=true publish.with_counters=true)
# Training with a mirror needs rclone, so e2e.mirror_resume compares its digest. A comparison ignores the key.
mirror=checkpoint.mirror=rclone://none/run
same "every key that shapes nothing is tried" \
    "$("$MTPS" config keys | awk -F '\t' '$3 == "nothing" { print $1 }' | sort)" \
    "$(printf '%s\n' run_dir "${mirror%%=*}" "${free[@]%%=*}" | sort)"
same "other values of these keys train the same model" "$(digest "$first")" "$(trained "${free[@]}")"
expect_exit 0 "a comparison with these values" compare -o study "${free[@]/#/--set=}" --set "$mirror"
same "reuses the run" "$first 1" "$(run_dirs) $(n_results study)"

# ---- keys that may change on resume
for change in cluster.wire=f32 train.precision=bf16 train.max_steps=0 train.epochs=2; do
    expect_exit 0 "a comparison with $change" compare -o study --set "$change"
    check "uses another folder" test "$(run_dirs)" != "$first"
    same "and has the model that mtps train gives" "$(trained "$change")" "$(digest "$(run_dirs)")"
done
expect_exit 0 "bf16 again" compare -o study --set cluster.wire=bf16
expect_exit 0 "and f32 again" compare -o study
same "find their runs" "$first 5" "$(run_dirs) $(n_results study)"

expect_exit 0 "a comparison that writes a default" compare -o study --set train.precision=f32
same "reuses the run" "$first 5" "$(run_dirs) $(n_results study)"
sed -i 's/precision: f32/precision: bf16/' "$first/cell.yaml"
expect_exit 0 "a comparison whose folder has a run of other settings" compare -o study
same "takes the next folder" "${first%/*}-2/${first##*/}" "$(run_dirs)"

{ cat small.yaml && echo 'cluster: {wire: f32}'; } >exact.yaml
expect_exit 0 "two files that differ in cluster.wire alone" compare exact.yaml --dry-run
same "are two cells" 2 "$(run_dirs | wc -l)"

# ---- a task whose name contains a key's name
sed 's/^  like:/  tower_like:/' small.yaml >named.yaml
labels() { "$MTPS" compare -q -c named.yaml --dry-run --json --vary "tasks.tower_like.label=$1"; }
expect_exit 0 "the label of task tower_like is varied" labels 'like,play > 9'
second=$(run_dirs | tail -n 1)
expect_exit 0 "the second label alone" labels 'play > 9'
same "has the same data, and so the same folder" "$second" "$(run_dirs)"
finish
