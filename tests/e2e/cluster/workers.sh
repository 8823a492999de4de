#!/usr/bin/env bash
# `mtps train --workers` starts its own ranks on this host.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
small_data
train=("$MTPS" train small.yaml --set cluster.threads=1 --set 'checkpoint.every=10 steps')
endless=("${train[@]}" --set train.epochs=1000000 --run-dir ranks)
step_of_run() { "$MTPS" ckpt show ranks --json | json step; }
is_past() { [ "$(step_of_run)" -gt "$1" ]; }

# ---- a killed rank, and Ctrl-C ----

in_background "${endless[@]}" --workers 2
until_true is_past 0
kill -KILL "$(json pid <ranks/status.json)"
wait "$job" && code=0 || code=$?
same "a killed rank ends the job with the code of a lost rank" "$code" 76
check "  and a message" grep -q '^error: a rank was killed by signal 9' "$err"

killed_at=$(step_of_run)
has_moved_on() { [ "$(json step <ranks/status.json)" -gt "$((killed_at + 100))" ]; }
in_background "${endless[@]}" --set 'checkpoint.every=1 h' --set 'log.every=10 steps' --workers 1 --servers 2
until_true has_moved_on
kill -INT "$job"
wait "$job" && code=0 || code=$?
same "Ctrl-C stops the job" "$code" 75
check "  and saves a checkpoint" is_past "$((killed_at + 100))"
check "--servers gives the number of servers" grep -q '2 servers, 1 worker' "$err"

run "${endless[@]}" --set 'checkpoint.every=1 h' --run-dir one --until "$(step_of_run)"
same "nothing is lost: one process gives the same model" "$(digest ranks)" "$(digest one)"

# ---- an mpirun that hangs ----

stopped_at=$(step_of_run)
in_background "${endless[@]}" --workers 1 -q # a log would fill the pipe that mpirun no longer reads
until_true is_past "$stopped_at"
kill -STOP "$(pgrep -P "$job")"
kill -TERM "$job"
wait "$job" && code=0 || code=$?
same "SIGTERM ends a job whose mpirun hangs, after a checkpoint" stopped "$(json state <ranks/status.json)"
same "  with the code of a stop" "$code" 75

# ---- as one process ----

once=("${train[@]}" --set data.eval=null --workers 1)
"${once[@]}" --run-dir lost --json >/dev/full 2>"$err" && code=0 || code=$?
same "a result that cannot be written is an error" "$code" 74
expect_exit 0 "a site's default mapping is ignored" env OMPI_MCA_rmaps_base_mapping_policy=ppr:1:node \
    OMPI_MCA_rmaps_base_no_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=slot:PE=2 "${once[@]}" --workers 2 --run-dir mapped
expect_exit 0 "  and so are its mapper and its format of output" env OMPI_MCA_rmaps=seq OMPI_MCA_orte_{tag,timestamp,xml}_output=1 \
    OMPI_MCA_{rmaps_base_display_map,orte_display_alloc,iof_base_redirect_app_stderr_to_stdout}=1 "${once[@]}" --run-dir tagged --json
check "  so the result is JSON" python3 -m json.tool "$out"
expect_exit 0 "the ranks get an argument that mpirun would take" "${once[@]}" --run-dir :
check "  as it is" test -f :/result.json

if ! nm -D "$MTPS" | contains -E '__(asan|tsan)_init'; then # a sanitizer maps terabytes
    least=100000
    until (ulimit -v "$least" && "$MTPS" --version) &>/dev/null; do least=$((least + 10000)); done
    expect_error 71 'out of memory' "ranks that have no room for MPI say so" \
        bash -c 'ulimit -v "$0" && exec "$@"' $((least + 25000)) "${once[@]}" --run-dir cramped
fi

printf '#!/bin/sh\nenv | grep -v ^_= | sort >"$2"\ngrep SigIgn /proc/self/status >"$2.signals"\nexec cat "$1"\n' >convert
chmod +x convert
converted() { # NAME [OPTION...]: the converter notes its environment in NAME.env
    HDF5_USE_FILE_LOCKING=FALSE OMPI_MCA_users_own=1 expect_exit 0 "($1)" "${train[@]}" --set data.eval=null --set data.format=csv \
        --set "data.command=[./convert, '{file}', $1.env]" --run-dir "$1" "${@:2}"
}
converted alone
converted with-ranks --workers 1
same_bytes "a converter has the environment that it has without ranks" alone.env with-ranks.env
ignores_size_limit() { echo $((0x$(cut -f2 "$1.env.signals") >> ($(kill -l XFSZ) - 1) & 1)); }
same "  and does not ignore SIGXFSZ as mtps does" "$(ignores_size_limit alone)" 0

# ---- inside an allocation ----

{ cat small.yaml && echo 'cluster: {threads: 1, servers_on: [ps1]}'; } >cluster.yaml
mkdir bin
printf '#!/bin/sh\ntouch "%s/srun-was-called"\nexit 1\n' "$PWD" >bin/srun
chmod +x bin/srun
expect_exit 0 "the ranks stay on this host inside an allocation of Slurm" \
    env PATH="$PWD/bin:$PATH" SLURM_JOBID=1 SLURM_JOB_ID=1 SLURM_NODELIST="$(hostname -s),node2.invalid" SLURM_NNODES=2 \
    SLURM_TASKS_PER_NODE='1(x2)' SLURM_JOB_CPUS_PER_NODE='1(x2)' \
    "$MTPS" train cluster.yaml --run-dir allocated --workers 2 --json --set train.lanes=auto
check "  so srun is not called" test ! -e srun-was-called
check "  and the result is JSON" python3 -m json.tool "$out"
same "  and each worker gets a lane" "$("$MTPS" config get allocated/config.yaml train.lanes)" 2

# ---- copies that cannot talk ----

second=(env TORCHELASTIC_RUN_ID=none MASTER_ADDR=localhost WORLD_SIZE=2 RANK=1)
expect_error 64 'torchrun started independent processes' "a copy on another host says why it is refused" "${second[@]}" "${train[@]}" --run-dir copy
check "  and names a variable" grep -q 'remove the variable WORLD_SIZE' "$err"
expect_exit 0 "  without which it trains" "${second[@]}" env -u WORLD_SIZE "${train[@]}" --run-dir copy --dry-run
awk 'BEGIN { print "item,click"; for (n = 0; n < 400; n++) print "i" n % 7 "," (n % 7 < 3 != (n % 5 == 0)) }' >few.csv
draft=("$MTPS" init --data few.csv --label click)
"${draft[@]}" >alone.yaml 2>"$err"
"${second[@]}" "${draft[@]}" >copy.yaml 2>"$err"
same_bytes "a copy drafts with trial runs, as one process does" alone.yaml copy.yaml

# ---- refusals ----

expect_error 64 'a launcher has started this command' "--workers is refused under mpirun" \
    ranks 2 "${train[@]}" --workers 2
expect_error 64 'starts the ranks itself' "  and under mtps launch" "$MTPS" launch train small.yaml --workers 2
expect_error 64 'data.train comes from a pipe' "the ranks cannot read standard input" \
    "${train[@]}" --set data.train.files=- --workers 2
expect_error 64 'the configuration comes from a pipe' "  nor a configuration in a pipe" \
    "$MTPS" train -c <(cat small.yaml) --workers 2
finish
