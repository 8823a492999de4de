# docs/serve/deployment.md begins where quickstart.sh ends.
# shellcheck shell=bash disable=SC2154 # out: lib.sh
before() {
    few_rows
    expect_exit 0 "a model to deploy" "$MTPS" train -c configs/kuairand-mmoe.yaml --run-dir runs/kuairand-mmoe
}

after() {
    need python3
    expect_exit 0 "the Python example runs" env PYTHONPATH="$TOP/serve/python" PYTHONDONTWRITEBYTECODE=1 \
        MTPS_INFER_LIBRARY="$BUILD/serve/libmtps_infer.so" python3 score.py
    check "and prints scores" grep -q "'click': 0\." "$out"
}
