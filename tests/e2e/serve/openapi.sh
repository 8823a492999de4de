#!/usr/bin/env bash
# docs/openapi.yaml is valid, and a validator accepts what the server accepts and answers.
. "${TOP:?}/tests/e2e/lib.sh"
need_server
python=$(python_with yaml openapi_spec_validator openapi_schema_validator) ||
    skip "no Python has openapi-spec-validator (launch/install.sh extended)"
# shellcheck source=tests/e2e/serve/rank_data.sh
. "$TOP/tests/e2e/serve/rank_data.sh"
check_page() { "$python" -B "$TOP/tests/e2e/serve/openapi.py" "$TOP/docs/openapi.yaml" "$@"; }

expect_exit 0 "the page is a valid description" check_page
expect_exit 0 "a model" "$MTPS" train -c rank.yaml
expect_exit 0 "its bundle" "$MTPS" export runs/rank -o bundle --with-joins --version 3
mkdir -p feed/1 && cp "$TOP/tests/fuzz/corpus/bundle/recommending" feed/1/model.mtps
in_background "$MTPS" serve --bundle m=bundle --bundle feed=feed --port 0 --json --threads 1
until_true grep -q '"url"' "$out"
expect_exit 0 "requests and responses fit its schemas" check_page "$(json url <"$out")"
kill "$job"
wait "$job" || true
finish
