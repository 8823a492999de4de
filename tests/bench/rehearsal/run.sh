#!/usr/bin/env bash
# Rehearses the first days of a job of a billion rows on emulated hosts: the week, a lost host and the
# resume, a night on the grown folder with and without --count-test, and an added task. Memory limits and
# deadlines are scaled down, the shared disk is slow, and one user has a tenth of the rows.
#
#   tests/bench/rehearsal/run.sh FOLDER [--counters 15|20] [--rows 17000000] [--hosts 8] [--disk MB/S] [--deadline SECONDS] [-- OPTION...]
#
# 15 counters are those that `mtps init` drafts, and 20 add the pairs of week.yaml.
# It checks the results, and that the job took the paths of large jobs. A path that needs more rows is
# reported as skipped. FOLDER gets each stage's output, and figures.json for estimate.py. The OPTIONs go
# to every job. BUILD names a build with the tests, and PYTHON a Python with numpy. It needs root, iproute2 and h5dump.
export TOP=${TOP:-$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)}
BUILD=$(realpath "${BUILD:-$TOP/build/release}")
export MTPS=$BUILD/bin/mtps
usage() { sed -n '6s/^# */usage: /p' "$TOP/tests/bench/rehearsal/run.sh" >&2 && exit 64; }
[[ ${1:--} != -* ]] || usage
results=$(realpath -m "$1") counters=15 rows=17000000 hosts=8 disk=100 deadline=10
shift
while [ $# != 0 ] && [ "$1" != -- ]; do
    [[ $1 =~ ^--(counters|rows|hosts|disk|deadline)$ && ${2:-} =~ ^[1-9][0-9]*$ ]] || usage
    declare "${1#--}=$2"
    shift 2
done
[[ $hosts -ge 2 && $counters =~ ^(15|20)$ ]] || usage
. "$TOP/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"
need h5dump
python=${PYTHON:-python3} library=$BUILD/tests/bench/libbench_shared_disk.so
[ -e "$library" ] || { echo "$library is missing: build the target bench_shared_disk" >&2 && exit 66; }
figures() { "$python" "$TOP/tests/bench/rehearsal/figures.py" "$results" "$@"; }

# The full size is a 59th of a billion rows, and has a 59th of 2 GiB for counters. The number of steps is the
# same at any size, so that their fixed costs do not grow with the rows.
STEPS=128
job=(week.yaml --set 'data.join_memory=35 MiB' --set "train.batch_size=$(((rows / STEPS / 128 + 1) * 128))"
    --set "checkpoint.every=$((STEPS * 6 / 10)) steps" --set "cluster.deadline=$deadline s"
    --set "cluster.storage_deadline=$deadline s" --set log.level=debug)
# With validation rows, the first night would read the whole folder again, and with a calibration every night.
# The filter makes `retrain` keep the column that the holdout needs, so that it finds the week's cache.
job+=(--set data.valid=null --set calibration=null --set 'data.train.where=time_ms > 0' "${@:2}")

mkdir -p "$results" shared/log
figures begin "$rows" "$hosts" "$disk" "$counters"
"$python" "$TOP/tests/bench/week.py" shared --rows "$rows" --frequent 0.1
# The cache does not trust the time of a file that was written seconds ago, so the leader would hash it again.
touch -d "1 hour ago" shared/days/*.csv shared/videos.csv
cp "$TOP/tests/bench/week.yaml" shared
[ "$counters" = 20 ] || sed -i -E '/name: (pair_|user_rate_author_id)/d' shared/week.yaml
mv shared/days/0[1-7].csv shared/log
hosts_up "$hosts"
cd shared

link_bytes() { # that the busiest host has sent or received so far
    nsenter --net="/run/netns/$hosts_prefix-sw" cat /proc/net/dev |
        awk '$1 ~ /^p[0-9]+:/ { if ($2 > n) n = $2; if ($10 > n) n = $10 } END { printf "%.0f\n", n }'
}

launch() { # STAGE WORD...: runs `mtps launch` on all hosts, with its output in $results/STAGE.txt
    local stage=$1 before began=$SECONDS status=0
    before=$(link_bytes)
    mkdir "$work/$stage"
    truncate -s 129M "$work/$stage/disk"
    on_host 1 env LD_PRELOAD="$library" SHARED_DISK="$(pwd -P)/" SHARED_DISK_RATE="${disk}e6" \
        SHARED_DISK_KINDS="$(figures kinds)" SHARED_DISK_STATE="$work/$stage/disk" MTPS_PROFILE="$work/$stage" \
        MTPS_VERBOSE=1 "$MTPS" launch --hosts "$(cut -d' ' -f1 "$work/hosts" | paste -sd,)" "${@:2}" \
        >"$results/$stage.txt" 2>&1 </dev/null || status=$?
    figures add "$stage" "$work/$stage" $((SECONDS - began)) $(($(link_bytes) - before))
    [ "$status" = 0 ] || tail -n 15 "$results/$stage.txt" >&2
    return "$status"
}

attempts() { wc -l <"$1/attempts.jsonl"; } # RUN
has_line() { grep -qE "$2" "$results/$1".*; } # STAGE PATTERN

large_path() { # ROWS SENTENCE command...: a path that is taken above so many rows
    if [ "$rows" -gt "$1" ]; then check "${@:2}"; else skip_cases "$2 (it needs over $1 rows)"; fi
}

# ---- the plan, which has a cache of its own and runs beside the first jobs

"$MTPS" plan "${job[@]}" --set "data.cache=$work/plan-cache" --hosts "$hosts" --cores 1 --disk "$disk" --json \
    >"$results/plan.json" 2>"$results/plan.txt" &
planner=$!
children+=("$planner")

# ---- the week

expect_exit 0 "the week trains, with a holdout" launch week train "${job[@]}"
same "  and no deadline ends it" 1 "$(attempts runs/week)"
cat runs/week/logs/* >"$results/week.log"
large_path $((2097152 * hosts)) "a worker sorts the values of over 2,097,152 rows in two passes" \
    has_line week 'sorting the values of counters'
h5dump -d /state/counters_after -b -o "$work/states" "runs/week/checkpoints/$(<runs/week/checkpoints/LATEST)/train_state.h5" >"$out"
# The limit of 2,097,152 is for all counters together, and is met in steps of ten minutes.
marks=$(figures fingerprints "$work/states")
large_path $((2400000 / counters)) "only the latest events keep fingerprints ($marks)" test "$marks" -gt 1600000 -a "$marks" -lt 2300000

# ---- the first version, whose job loses a host after its first checkpoint

nightly=(retrain "${job[@]}" --publish served)
launch restart --restart-wait 1 "${nightly[@]}" --test days/08.csv >"$out" 2>"$err" &
launcher=$!
children+=("$launcher")
until [ -e runs/retrain/run-1/checkpoints/LATEST ] || ! kill -0 "$launcher" 2>/dev/null; do sleep 0.1; done
host_kill "$hosts"
code=0
wait "$launcher" || code=$?
host_mend "$hosts"
same "a job that loses a host ends well" 0 "$code"
check "  by a resume" has_line restart 'resum.* step'
same "  with the model of the week" "$(digest runs/week)" "$(digest runs/retrain/run-1)"
rm -rf runs/week
large_path $((counters == 20 ? 100000 : 1000000)) "the version has packed states" grep -q '"family/[^"]*/directory"' <(head -c 50000 served/1/model.mtps)

# ---- the night

check "the plan is made" wait "$planner"
mv days/08.csv log
mkdir "$work/evening"
cp -a runs served cache "$work/evening"
expect_exit 0 "a night that also counts its test" launch counted "${nightly[@]}" --hot --test days/09.csv --count-test
check "  keeps those rows" test -d runs/retrain/served/counted
rm -r runs served cache
mv "$work/evening"/* .
expect_exit 0 "the night learns the new day, and publishes" launch night "${nightly[@]}" --hot --test days/09.csv
check "  and reads only the new file" has_line night '7 of the 8 training files are learnt and counted'

# The day's first request sees no row of that day, so the version and its run must agree.
head -n 7 days/09.csv >"$work/request.csv"
expect_exit 0 "the version scores a request" "$MTPS" predict --bundle served --mmap "$work/request.csv" -o "$work/served.csv"
expect_exit 0 "and so does its run" "$MTPS" predict runs/retrain/served "$work/request.csv" -o "$work/run.csv"
check "  with the same scores" figures agree "$work/served.csv" "$work/run.csv"

# ---- the added task

expect_exit 0 "a task is added on the next day" launch task train "${job[@]}" --run-dir runs/added \
    --set tasks.follow=follow --set data.train.files=days/09.csv --set 'hot_start={from: runs/retrain/served, mode: all}'
same "  and no deadline ends it" 1 "$(attempts runs/added)"
check "  and it is evaluated" has_line task '^follow +auc 0\.'

same "no temporary file is read back from the shared disk" 0 "$(figures spilled)"
figures show
finish
