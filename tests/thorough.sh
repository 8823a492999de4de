#!/usr/bin/env bash
# The checks before a release, which take hours: the quick set, the tests with the label thorough, an hour of the
# simulation, the unit tests and a million mutated requests under sanitizers, a step's threads under
# ThreadSanitizer, every other stack (tests/stacks.sh), the server with slow clients and with too many
# (needs wrk), and each fuzz target (needs clang).
#
#   tests/thorough.sh [SECONDS]     the time for each fuzz target (default: 3600)
#
# An input that breaks a fuzz target is left in build/fuzz; add it to the target's corpus.
. "$(dirname "${BASH_SOURCE[0]}")/lib/sets.sh"
seconds=${1:-3600}
[[ $seconds =~ ^[0-9]+$ ]] || { printf 'error: thorough: %s: not a number of seconds\nhint: tests/thorough.sh 600\n' "$seconds" >&2; exit 64; }
provide extended

echo "== the quick set with its unit tests, which continuous integration runs only with assertions"
tests/run.sh

echo "== thorough tests"
build_tests
# One at a time: some of them measure speed.
run_set thorough -L '^thorough$' -j 1

echo "== a followed job in a simulated world, for an hour"
tests/sim/run.py --seconds 3600 --brief 1-1000000

echo "== the linters, with the whole depth of the static analyzer"
tests/lint.sh --deep

echo "== unit tests and corpora under address and undefined-behaviour sanitizers"
launch/build.sh build/asan -DCMAKE_BUILD_TYPE=Debug -DMTPS_SANITIZE=address,undefined
ASAN_OPTIONS=detect_leaks=0 UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1 \
    ctest --test-dir build/asan -j2 -L '^(unit|fuzz)$' --output-on-failure --no-tests=error </dev/null

ASAN_OPTIONS=detect_leaks=0 UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1 \
    ctest --test-dir build/asan -R '^unit.serve_load_full$' --output-on-failure --no-tests=error </dev/null

echo "== the threads of a step under ThreadSanitizer"
launch/build.sh build/tsan -DCMAKE_BUILD_TYPE=RelWithDebInfo "-DCMAKE_C_FLAGS_RELWITHDEBINFO=-O2 -g" \
    -DMTPS_SANITIZE=thread -- test_unit_step_threads
# ThreadSanitizer of gcc 12 cannot start where addresses are as random as newer kernels make them.
TSAN_OPTIONS=halt_on_error=1 setarch "$(uname -m)" --addr-no-randomize \
    ctest --test-dir build/tsan -R '^unit.step_threads$' --output-on-failure --no-tests=error </dev/null

hosts=()
if [ "$(id -u)" = 0 ]; then hosts=(--hosts); fi
tests/stacks.sh --all "${hosts[@]}" mpich openmpi5 clang aarch64

echo "== the server with slow clients, and with too many"
launch/build.sh build/release -DCMAKE_BUILD_TYPE=Release
tests/bench/serve_hard.sh

echo "== fuzz targets, $seconds s each"
command -v clang >/dev/null || { printf 'error: thorough: no clang\nhint: apt-get install clang\n' >&2; exit 66; }
{ cmake --preset fuzz && cmake --build --preset fuzz --target fuzz; } >build/fuzz.log 2>&1 ||
    { tail -n 40 build/fuzz.log >&2; printf 'error: thorough: build/fuzz: failed\nhint: the whole log is build/fuzz.log\n' >&2; exit 70; }
failed=0
for target in build/fuzz/bin/fuzz_*; do
    name=${target##*/fuzz_}
    mkdir -p "build/fuzz/found/$name"
    echo "-- $name"
    UBSAN_OPTIONS=halt_on_error=1 "$target" -max_total_time="$seconds" -timeout=1 -rss_limit_mb=512 -max_len=80000 -print_final_stats=1 \
        -artifact_prefix="build/fuzz/$name-" "build/fuzz/found/$name" "tests/fuzz/corpus/$name" >"build/fuzz/$name.log" 2>&1 || failed=1
    grep -E '^stat::number_of_executed_units|^stat::average_exec_per_sec|ERROR|SUMMARY' "build/fuzz/$name.log" || true
done
[ "$failed" = 0 ] || { printf 'error: thorough: a fuzz target found something\nhint: build/fuzz/*.log and the files beside them\n' >&2; exit 70; }
