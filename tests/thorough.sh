#!/usr/bin/env bash
# The checks before a release, which take hours.
#
#   tests/thorough.sh [-R PATTERN] [-E PATTERN] [SECONDS] [STAGE...]
#
# -R selects tests of the stage `tests` by name, and -E leaves some out. With either, only that stage runs by default.
# SECONDS is the time for the simulation and for each fuzz target (default: 3600). By default all stages run:
#
#   quick        the quick set with its unit tests, which continuous integration runs only with assertions
#   tests        the tests with the label thorough
#   simulation   a followed job in a simulated world
#   lint         the linters, with the whole depth of the static analyzer
#   sanitizers   the unit tests, the fuzz corpora, 50 jobs of large sizes and a million mutated requests under sanitizers
#   threads      the threads that prepare, count, train, evaluate, save and serve, under ThreadSanitizer
#   stacks       the full set on every other stack (tests/stacks.sh)
#   overload     the server with slow clients, and with too many (needs wrk)
#   fuzz         each fuzz target (needs clang)
#
# Each run draws new seeds, and prints the first one; MTPS_FIRST_SEED repeats them.
# An input that breaks a fuzz target is left in build/fuzz; add it to the target's corpus.
# shellcheck source=tests/lib/sets.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib/sets.sh"
# shellcheck source=tests/lib/stages.sh
. tests/lib/stages.sh
seconds=3600 selection=()
# Only these options go to ctest, and each once, because it ignores unknown words and all but the last pattern.
while [[ ${1:-} == -[RE] && $# -gt 1 && " ${selection[*]} " != *" $1 "* ]]; do selection+=("$1" "$2") && shift 2; done
if [[ ${1:-} =~ ^[0-9]+$ ]]; then seconds=$1 && shift; fi
if ((${#selection[@]} && $# == 0)); then set -- tests; fi
choose_stages "quick tests simulation lint sanitizers threads stacks overload fuzz" "$@"
if ((${#selection[@]})) && ! is_chosen tests; then
    printf 'error: thorough: -R and -E apply only to the stage tests\nhint: name that stage too, or leave them out\n' >&2
    exit 64
fi

# Old seeds would find only what has been mended. Continuous integration has the seeds below this range, and those
# above it mean wide layers (tests/e2e/combinations/large_jobs.py).
export MTPS_FIRST_SEED=${MTPS_FIRST_SEED:-$(shuf -i 10000-89999 -n 1)}
if ! [[ $MTPS_FIRST_SEED =~ ^[1-8][0-9]{4}$ ]]; then
    printf "error: thorough: MTPS_FIRST_SEED is '%s'\nhint: give a number from 10000 to 89999, or unset it\n" "$MTPS_FIRST_SEED" >&2
    exit 64
fi
echo "To repeat this run with the same seeds, set MTPS_FIRST_SEED=$MTPS_FIRST_SEED."

stage_quick() { tests/run.sh; }

stage_tests() {
    provide thorough
    build_tests
    run_set thorough -L '^thorough$' "${selection[@]}"
}

stage_simulation() {
    build_tests mtps mtps_infer mtps_faults mtps_sim_clock
    tests/sim/run.py --seconds "$seconds" --brief "$MTPS_FIRST_SEED-1000000"
}

stage_lint() {
    build_tests
    tests/lint.sh --deep
}

stage_sanitizers() {
    launch/build.sh build/asan -DCMAKE_BUILD_TYPE=Debug -DMTPS_SANITIZE=address,undefined
    set_sanitizer_options
    ctest --test-dir build/asan -j2 -L '^(unit|fuzz)$' --output-on-failure --no-tests=error </dev/null
    ctest --test-dir build/asan -R '^(unit.serve_load_full|e2e.more_sizes|e2e.sizes_long)$' --output-on-failure --no-tests=error </dev/null
}

stage_threads() {
    local units=(threads parallel background file_sum step_threads metric_team raw_join prepare_team
        finished_counts_team spool glance counter_states server ckpt infer_warm_up row_sample guess_odd_log)
    launch/build.sh build/tsan -DCMAKE_BUILD_TYPE=RelWithDebInfo "-DCMAKE_C_FLAGS_RELWITHDEBINFO=-O2 -g" \
        -DMTPS_SANITIZE=thread -- mtps settings_probe "${units[@]/#/test_unit_}"
    # ThreadSanitizer of gcc 12 cannot start where addresses are as random as newer kernels make them.
    TSAN_OPTIONS=halt_on_error=1 setarch "$(uname -m)" --addr-no-randomize \
        ctest --test-dir build/tsan -R "^(e2e[.](replies|save_threads|search_threads)|unit[.]($(IFS='|' && echo "${units[*]}")))\$" \
        --output-on-failure --no-tests=error </dev/null
}

stage_stacks() {
    local hosts=()
    if [ "$(id -u)" = 0 ]; then hosts=(--hosts); fi
    tests/stacks.sh --all "${hosts[@]}" mpich openmpi5 clang aarch64
}

stage_overload() {
    launch/build.sh build/release -DCMAKE_BUILD_TYPE=Release
    tests/bench/serve_hard.sh
}

stage_fuzz() {
    command -v clang >/dev/null || { printf 'error: thorough: no clang\nhint: apt-get install clang\n' >&2; exit 66; }
    { cmake --preset fuzz && cmake --build --preset fuzz --target fuzz; } >build/fuzz.log 2>&1 ||
        { tail -n 40 build/fuzz.log >&2; printf 'error: thorough: build/fuzz: failed\nhint: the whole log is build/fuzz.log\n' >&2; exit 70; }
    local failed=0 target name limits
    for target in build/fuzz/bin/fuzz_*; do
        name=${target##*/fuzz_}
        mkdir -p "build/fuzz/found/$name"
        echo "-- $name"
        limits=(-timeout=1 -rss_limit_mb=512)
        # A valid graph may have millions of fields (GRAPH_MOST_LINKS).
        if [ "$name" = blocks ]; then limits=(-timeout=60 -rss_limit_mb=2048); fi
        UBSAN_OPTIONS="halt_on_error=1:suppressions='$PWD/tests/lib/fuzz_ubsan.supp'" \
            "$target" -max_total_time="$seconds" "${limits[@]}" -max_len=80000 -print_final_stats=1 \
            -artifact_prefix="build/fuzz/$name-" "build/fuzz/found/$name" "tests/fuzz/corpus/$name" >"build/fuzz/$name.log" 2>&1 || failed=1
        grep -E '^stat::number_of_executed_units|^stat::average_exec_per_sec|ERROR|SUMMARY' "build/fuzz/$name.log" || true
    done
    [ "$failed" = 0 ] || { printf 'error: thorough: a fuzz target found something\nhint: build/fuzz/*.log and the files beside them\n' >&2; exit 70; }
}

provide extended
for stage in "${stages[@]}"; do
    run_stage "$stage"
    ((stage_code == 0)) || exit "$stage_code"
done
