# docs/results.md: its commands of mtps run on small data, and its charts show its tables.
# shellcheck shell=bash
before() {
    few_rows
    shorten compare --seeds 1 --set train.max_steps=2
}

after() {
    same "three ways to add the task are compared" 3 "$(grep -c ',like,auc,' runs/kuairand-hot-compare/compare.csv)"
    need python3
    expect_exit 0 "the pictures are up to date" python3 "$TOP/docs/images/draw.py" --check
}
