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

# A login node with 128 cores, where a single stack of `ulimit -s` would not fit.
cc -D_GNU_SOURCE -shared -fPIC -o more_cores.so "$TOP/tests/bench/scaling/more_cores.c" -ldl
login_node() (
    ulimit -s $((2048 * 1024 + least * 1024)) 2>/dev/null || true
    LD_PRELOAD=$PWD/more_cores.so SEEN_CORES=128 limited $((least + 512)) "$@"
)
expect_exit 0 "a training has fewer threads than cores" login_node train small.yaml --run-dir few
check "  and says so" grep -q 'only [0-9]* of [0-9]* cores are used.*ulimit -v' "$err"
run "$MTPS" train small.yaml --run-dir all
same "  with the same model" "$(digest all)" "$(digest few)"
expect_exit 0 "  which is exported" login_node export few -o bundle
same "  and scores" "$("$MTPS" predict bundle eval.csv)" "$(login_node predict bundle eval.csv)"
awk 'BEGIN { srand(1); print "user,price,click"; for (n = 0; n < 30000; n++) print "u" n % 97 "," rand() "," (rand() < .3) }' >log.csv
draft=(init --quick --data log.csv --label click)
same "a draft is the same" "$("$MTPS" "${draft[@]}")" "$(login_node "${draft[@]}")"
expect_error 71 'cannot start a compute thread' "threads that the user has asked for must all start" \
    login_node train small.yaml --run-dir many --set cluster.threads=1024
check "  and the hint names the limits" grep -q '^hint: .*ulimit -u' "$err"
finish
