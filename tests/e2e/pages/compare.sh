# docs/train/compare.md compares on the reader's own data, with fewer seeds and draws than it prints.
# shellcheck shell=bash
before() {
    own_data
    few_rows
    shorten compare --seeds 1 --set train.max_steps=9
    shrink '--random 30' '--random 4'
}

after() {
    same "five types are compared" 5 "$(grep -c ',click,auc,' runs/kuairand-road-compare/compare.csv)"
}
