#!/usr/bin/env bash
# Times the same steps of one long job on one emulated host, and on several. Each host may use SHARE percent
# of a core (default: 10), so that nine fit on two cores. The single host trains at the same time as the
# others, because the speed of a throttled core depends on what else the machine does.
# Slow cores hide the time in which a large host moves its bytes.
#
#   tests/bench/more_hosts.sh CONFIG [OPTION OF TRAIN...]      from the folder that CONFIG's paths begin in
#
# LAYOUTS has numbers of hosts (default: "8 8-slow"); with -slow, the last host has half its share.
# A layout may be named several times, to measure it again while the single host is still training.
# Each of ROUNDS rounds (3) times the STEPS steps (10) after step WARM (30), a multiple of STEPS. The table has medians.
# Earlier steps are slower, because fewer activations are zero. A job with a slow host resumes ADAPT steps (14)
# before that, so that its lanes can move. KEEP names a folder that keeps the cache, the checkpoints and the last profiles.
# docs/images/draw.py draws the table. MTPS names the program. The script needs root, iproute2, jq, the cpu
# controller of cgroup v1, and an idle machine.
export TOP=${TOP:-$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)}
export MTPS
MTPS=$(realpath "${MTPS:-$TOP/build/release/bin/mtps}")
keep=${KEEP:+$(realpath -m "$KEEP")}
folder=$PWD config=${1:?the configuration of the job}
. "$TOP/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"

read -ra layouts <<<"${LAYOUTS:-8 8-slow}"
share=${SHARE:-10} warm=${WARM:-30} steps=${STEPS:-10} keep=${keep:-$work}
early=$((warm - ${ADAPT:-14})) late=$((warm - 2)) # the first steps of a process touch fresh memory
groups=/sys/fs/cgroup/cpu$(awk -F: '$2 ~ /^cpu(,|$)/ { print $3 }' /proc/self/cgroup)/$hosts_prefix
job=(-c "$config" --set "data.cache=$keep/cache" --set train.batch_size=auto --set train.epochs=100
    --set cluster.threads=1 --set cluster.server_threads=1 --set "log.every=$steps steps" "${@:2}")

remove_groups() {
    hosts_down
    sleep 1 # a group is busy until its killed processes have ended
    rmdir "$groups"/*/ "$groups"
    clean_up
}

limit() { echo "$2" >"$groups/$1/cpu.cfs_quota_us"; } # HOST MICROSECONDS: of every 100,000; -1 is no limit

begin() { # STEP [EARLIER STEP]: makes the run that has stopped there
    [ ! -d "$keep/step-$1" ] || return 0
    [ -z "${2:-}" ] || cp -a "$keep/step-$2" begun
    env -C "$folder" "$MTPS" train "${job[@]}" --set "cluster.threads=$(nproc)" --run-dir "$work/begun" --until "$1" &>"$out" ||
        [ $? = 75 ] || { cat "$out" >&2 && exit 1; }
    mv begun "$keep/step-$1"
}

# A report in every step would make the leader wait for all servers, so the profile tells how far a run is.
has_done() { grep -qs "^{\"step\": $2," "$1.profile/worker-0.jsonl"; } # RUN STEP

await_step() { # RUN PROCESS STEP
    until has_done "$1" "$3"; do
        kill -0 "$2" 2>/dev/null || { cat "$1.log" >&2 && exit 1; }
        sleep 0.3
    done
}

measure() { # LAYOUT FIRST_HOST: appends its rows a second to LAYOUT.speeds
    local n=${1%-slow} run=run-$1 from=$late launch=() hosts running i pid
    hosts=$(seq "$2" $(($2 + n - 1)))
    [ "$1" = "$n" ] || from=$early
    rm -rf "$run" "$run.profile" && mkdir "$run.profile" && cp -a "$keep/step-$from" "$run"
    ((n == 1)) || launch=(launch --hosts "$(seq -s, -f 10.77.0.%g "$n")")
    on_host "$2" env -C "$folder" "MTPS_PROFILE=$work/$run.profile" "$MTPS" "${launch[@]}" train "${job[@]}" --run-dir "$work/$run" \
        --until $((warm + steps + 1)) &>"$run.log" </dev/null &
    running=$!
    await_step "$run" "$running" $((from + 1))
    for i in $hosts; do
        for pid in $(host_pids "$i"); do echo "$pid" 2>/dev/null >"$groups/$i/cgroup.procs" || true; done
        limit "$i" $((1000 * share))
    done
    [ "$1" = "$n" ] || limit "$n" $((500 * share))
    if has_done "$run" "$warm"; then echo "the steps are too short to limit the hosts in time" >&2 && exit 1; fi
    await_step "$run" "$running" $((warm + steps))
    for i in $hosts; do limit "$i" -1; done
    wait "$running" || true
    [ "$keep" = "$work" ] || cp -r "$run.profile" "$keep"
    jq "select(.kind == \"train\" and .step == $warm + $steps).rows_per_s | round" "$run/metrics.jsonl" >>"$1.speeds"
    echo "$1: $(tail -n 1 "$1.speeds") rows/s" >&2
}

median() { jq -s 'sort | .[length / 2 | floor]' "$1.speeds"; }

SLOTS=2 hosts_up $(($(printf '%s\n' "${layouts[@]%-slow}" | sort -n | tail -n 1) + 1))
[ -f "${groups%/*}/cpu.cfs_quota_us" ] || skip "the cpu controller of cgroup v1 is needed"
for host in $(seq "$n_hosts"); do mkdir -p "$groups/$host"; done
trap remove_groups EXIT

((warm % steps == 0)) || { echo "WARM must be a multiple of STEPS" >&2 && exit 64; }
mkdir -p "$keep"
begin "$early"
begin "$late" "$early"
for _ in $(seq "${ROUNDS:-3}"); do
    measure 1 "$n_hosts" &
    alone=$!
    for layout in "${layouts[@]}"; do measure "$layout" 1; done
    wait "$alone"
done

echo "| emulated hosts | rows/s | times one host | each round |"
echo "| --- | --- | --- | --- |"
for layout in 1 $(printf '%s\n' "${layouts[@]}" | awk '!seen[$0]++'); do
    printf '| %s | %s | %.2f | %s |\n' "${layout/-slow/, one at half speed}" "$(median "$layout")" \
        "$(jq -n "$(median "$layout") / $(median 1)")" "$(xargs <"$layout.speeds")"
done
