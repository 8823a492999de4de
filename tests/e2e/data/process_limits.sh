#!/usr/bin/env bash
# Under a limit on virtual memory, training succeeds or fails with a message; it never hangs.
# No thread exists before mtps starts one.
. "${TOP:?}/tests/e2e/lib.sh"
unset OPENBLAS_NUM_THREADS # users do not set it

limited() { # MIB ARGUMENT...
    (ulimit -v $(($1 * 1024)) && exec timeout -s KILL "$patience" "$MTPS" "${@:2}")
}
if ldd "$MTPS" | contains 'lib[at]san'; then skip "sanitizers reserve terabytes of virtual memory"; fi

# The command blocks while it reads its rows from standard input.
rows 1 200 >train.csv
rows 201 300 >eval.csv
config small >small.yaml
mkfifo rows.fifo
OPENBLAS_NUM_THREADS=8 "$MTPS" data head small.yaml --set 'data.train.files=["-"]' <rows.fifo >/dev/null 2>&1 &
reader=$!
children+=("$reader")
exec 3>rows.fifo
has_scratch_file() { [ "/proc/$reader/exe" -ef "$MTPS" ] && readlink "/proc/$reader"/fd/* | contains deleted; }
until_true has_scratch_file
same "OpenBLAS has started no thread" "$(awk '/^Threads:/ { print $2 }' "/proc/$reader/status")" 1
same "the process may use all CPUs of its parent" "$(grep Cpus_allowed_list "/proc/$reader/status")" \
    "$(grep Cpus_allowed_list /proc/$$/status)"
exec 3>&-

least=64
until limited $least --version >/dev/null 2>&1 || [ $least -gt 4096 ]; do least=$((least + 32)); done
train=(train small.yaml --set cluster.threads=2 --set train.products=blas)
expect_error 71 'out of memory' "too little memory for OpenBLAS is an error" \
    limited $((least + 32)) "${train[@]}" --run-dir least
check "the hint names the limit" grep -q '^hint: .*ulimit -v' "$err"
expect_exit '0|71' "one buffer of OpenBLAS for two threads is no hang" \
    limited $((least + 224)) "${train[@]}" --run-dir more
expect_exit 0 "a generous limit is enough" limited $((least + 1024)) "${train[@]}" --run-dir enough
run "$MTPS" "${train[@]}" --run-dir unlimited
same "and gives the same model as no limit" "$(digest enough)" "$(digest unlimited)"

# The stack of a thread does not fit under the limit.
no_threads() { (ulimit -s $((2048 * 1024 + least * 1024)) && limited $((least + 1024)) "$@"); }
if (ulimit -s $((2048 * 1024 + least * 1024))) 2>/dev/null; then
    run "$MTPS" export unlimited -o bundle
    expect_exit 71 "a server that cannot start a thread" no_threads serve --bundle bundle --port 0
    check "names the limits" grep -q '^hint: .*ulimit -u' "$err"
fi
finish
