#!/usr/bin/env bash
# A request may bring the columns of side tables, and may ask for the values of its features.
. "${TOP:?}/tests/e2e/lib.sh"
: "${BUILD:?the build folder}"
need_server
need python3
lib=$BUILD/serve/libmtps_infer.so
if nm -D "$lib" 2>/dev/null | grep -qE '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
# shellcheck source=tests/e2e/serve/rank_data.sh
. "$TOP/tests/e2e/serve/rank_data.sh"
expect_exit 0 "a model" "$MTPS" train -c rank.yaml
expect_exit 0 "a bundle with its side tables" "$MTPS" export runs/rank -o bundle --with-joins
expect_exit 0 "and one without" "$MTPS" export runs/rank -o bare

in_background "$MTPS" serve --bundle m=bundle --port 0 --json --threads 1 --batch-rows 64
until_true grep -q '"url"' "$out"
expect_exit 0 "all forms of requests give the scores of rows that were joined before" \
    env MTPS_INFER_LIBRARY="$lib" PYTHONPATH="$TOP/serve/python" \
    python3 -B "$TOP/tests/e2e/serve/optional_inputs.py" "$(json url <"$out")"
kill "$job"
wait "$job" || true
finish
