# Shared by the scripts that run a set of tests (run.sh, full.sh, extended.sh, thorough.sh, stacks.sh, .ci/run). Sourced.
# shellcheck shell=bash
set -euo pipefail
export LC_ALL=C
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=launch/conda.sh
. launch/conda.sh

# provide GROUP: installs what is missing for a set, and uses the environments that this has made.
provide() {
    launch/install.sh "$1"
    conda_offer build/cmocka
    conda_use build/env
}

# Builds in build/tests. Assertions are part of the tests: no NDEBUG. Warnings are errors with
# gcc 12 only, so that a new compiler cannot keep a user from testing; tests/stacks.sh checks others.
# shellcheck disable=SC2120 # most callers build all targets
build_tests() { # [TARGET...]
    local strict=OFF
    if [[ $("${CC:-cc}" -dumpversion 2>/dev/null) =~ ^12(\.|$) ]]; then strict=ON; fi
    launch/build.sh build/tests -DCMAKE_BUILD_TYPE=RelWithDebInfo "-DCMAKE_C_FLAGS_RELWITHDEBINFO=-O2 -g1" \
        -DMTPS_TESTS=ON -DMTPS_WERROR=$strict -- "${@:-all}"
}

# Every finding ends the process with SIGABRT, which no test takes for an expected error. Leaks are not reported, because
# MPI has its own. Tests may preload a library before the sanitizer's.
# shellcheck disable=SC2089,SC2090 # the sanitizer reads the quotes
set_sanitizer_options() {
    export ASAN_OPTIONS="abort_on_error=1:detect_leaks=0:verify_asan_link_order=0:suppressions='$PWD/tests/lib/asan.supp'"
    export UBSAN_OPTIONS=abort_on_error=1:halt_on_error=1:print_stacktrace=1
}

# A version manager such as pyenv starts Python through a script, which takes longer than Python itself.
# This puts the interpreter's own folder before that of the script.
skip_python_shim() {
    local shim real
    shim=$(type -P python3) && real=$(python3 -c 'import sys; print(sys.executable)') || return 0
    [[ :$PATH: == *":${real%/*}:"* ]] || PATH=${PATH/"${shim%/*}:"/"${real%/*}:${shim%/*}:"}
}

# run_tests BUILD RESULTS CTEST-ARGUMENT...: runs tests, writes their results to a file (JUnit) and
# prints the slowest. Returns the exit code of ctest.
run_tests() {
    local dir=$1 results=$PWD/$2 code=0
    shift 2
    # Most tests spend part of their time waiting for a disk, for mpirun or for a deadline, so it
    # takes three tests to keep a core busy. Beyond 24, the longest test decides the total time.
    local jobs=$((3 * $(nproc)))
    ((jobs <= 24)) || jobs=24
    rm -f "$results"
    local PATH=$PATH
    if conda_is_made build/tools; then PATH=$PWD/build/tools/bin:$PATH; fi
    skip_python_shim
    # The whole output of a passed test is kept, because it says which cases were skipped.
    ctest --test-dir "$dir" -j "$jobs" --output-on-failure --no-tests=error --no-label-summary \
        --output-junit "$results" --test-output-size-passed 10000000 "$@" </dev/null || code=$?
    if [ -f "$results" ]; then python3 tests/summary.py slowest "$results" || true; fi
    return "$code"
}

# run_set NAME CTEST-ARGUMENT...: the same in build/tests, with results in build/tests/NAME.xml.
run_set() {
    run_tests build/tests "build/tests/$1.xml" "${@:2}"
}
