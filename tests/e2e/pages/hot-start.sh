# docs/train/hot-start.md, on few rows and with one seed.
# shellcheck shell=bash
before() {
    few_rows
    shorten compare --seeds 1
}

after() {
    same_count "the page's starts are compared" "$(sed -n '/^unchanged source/,/^```/p' "$TOP/docs/train/hot-start.md" | grep -c ' s$')" \
        "$(grep -c ',like,auc,' runs/starts/compare.csv)"
}
