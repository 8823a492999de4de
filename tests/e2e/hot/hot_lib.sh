# Shared by hot_start.sh, hot_types.sh and hot_limits.sh; sourced after tests/e2e/lib.sh.
# shellcheck shell=bash
small_data
# What some types of models read besides.
sed -i 's/^  towers: .*/&\
  wide: {features: [user, item, tags], only: [tags]}\
  user: {features: [user, day], layers: [8, 4]}\
  item: {features: [item, "tags*", price], layers: [8, 4]}/' small.yaml
shape() { # TYPE: its settings
    local levels=1
    [ "$1" != ple ] || levels=3
    echo "--set model.type=$1 --set model.experts.levels=$levels --set model.experts.own=2"
}
old_tasks=(--set tasks.like=null --set data.eval=null)
train() { # RUN ARGS...: quietly, without an evaluation
    local run=$1
    shift
    "$MTPS" train -c small.yaml --set data.eval=null --run-dir "runs/$run" -q "$@"
}
plan() { "$MTPS" hotstart plan -c small.yaml --set data.eval=null -q "$@"; }
old_model() { # TYPE: makes runs/TYPE, which lacks the task like
    local of_type
    read -ra of_type <<<"$(shape "$1")"
    expect_exit 0 "$1 learns two tasks" train "$1" "${of_type[@]}" "${old_tasks[@]}" --set train.max_steps=30
}
# scores RUN COLUMN...: those columns of predict on rows that training has not seen. A run is scored
# only once, so it must not train afterwards.
scores() {
    local run=$1 file=runs/$1/scores.csv
    shift
    [ -f "$file" ] || "$MTPS" predict --ckpt "runs/$run" --data eval.csv -o "$file" -q >/dev/null 2>&1 || return 1
    awk -F, -v names="$*" 'NR == 1 { n = split(names, want, " "); for (i = 1; i <= NF; i++) at[$i] = i }
        { for (i = 1; i <= n; i++) printf "%s%s", $at[want[i]], i < n ? "," : "\n" }' "$file"
}
same_scores() { # SENTENCE RUN RUN COLUMN...
    local sentence=$1 a=$2 b=$3
    shift 3
    same "$sentence" "$(scores "$a" "$@" | checksum)" "$(scores "$b" "$@" | checksum)"
}
differ() { # SENTENCE RUN RUN COLUMN...
    local sentence=$1 a=$2 b=$3
    shift 3
    different "$sentence" "$(scores "$a" "$@" | checksum)" "$(scores "$b" "$@" | checksum)"
}
