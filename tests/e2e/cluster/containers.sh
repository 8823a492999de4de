#!/usr/bin/env bash
# Ranks in containers: process numbers that repeat, and a quota of processor time.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
common=(-c small.yaml --set data.eval=null)
expect_exit 0 "(one process)" "$MTPS" train "${common[@]}" --run-dir runs/want
want=$(digest runs/want)

if unshare --pid --fork --mount-proc true 2>/dev/null; then
    # By TCP, as between containers: memory that MPI itself shares goes by these numbers.
    mpi_over_tcp
    expect_exit 0 "ranks with the same process number on one host" \
        ranks 3 unshare --pid --fork --mount-proc "$MTPS" train "${common[@]}" --servers 1 --run-dir runs/alike
    same "give the same model" "$want" "$(digest runs/alike)"
else
    skip_cases "process namespaces cannot be made here"
fi

# ---- a control group of the test's own, of the first version or the second
group=/sys/fs/cgroup/cpu/mtps-test-$$
[ -d /sys/fs/cgroup/cpu ] || group=/sys/fs/cgroup/mtps-test-$$
remove_group() {
    rmdir "$group" 2>/dev/null || true
    clean_up
}
trap remove_group EXIT
one_core() {
    mkdir "$group" && { echo 100000 100000 >"$group/cpu.max" || echo 100000 >"$group/cpu.cfs_quota_us"; }
}
limited() { # command...: in the group
    # shellcheck disable=SC2016 # the inner shell expands it
    bash -c 'echo $$ >"$0/cgroup.procs" && exec "$@"' "$group" "$@"
}

if one_core 2>/dev/null; then
    expect_exit 0 "a quota of one core" limited "$MTPS" train "${common[@]}" --run-dir runs/quota
    check "gives one thread" grep -q 'one process, 1 thread$' "$err"
else
    skip_cases "a quota of processor time (no control group can be made here)"
fi
finish
