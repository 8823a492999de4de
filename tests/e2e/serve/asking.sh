# What the tests of requests share; sourced, not run. It skips the test unless Python can use both
# the server and the library.
# shellcheck shell=bash disable=SC2154 # out, job: lib.sh
need_server
need python3
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" 2>/dev/null | grep -E '__(asan|tsan)_init' >/dev/null; then
    skip "the library needs a sanitizer's runtime"
fi

ask() { # SCRIPT ARGUMENT...: a Python script of this folder
    MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python python3 -B "$TOP/tests/e2e/serve/$1" "${@:2}"
}

ask_server() { # SENTENCE BUNDLE SCRIPT ARGUMENT...: the server's URL is the script's last argument
    in_background "$MTPS" serve --bundle "m=$2" --port 0 --json --threads 1 --batch-rows 64 --batch-window 100
    until_true grep -q '"url"' "$out"
    local server=$job
    expect_exit 0 "$1" ask "${@:3}" "$(json url <"$out")"
    kill "$server"
    wait "$server" || true
}
