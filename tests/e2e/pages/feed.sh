# docs/start/feed.md, on few rows. tests/e2e/train/tutorial.sh checks what its steps achieve.
# shellcheck shell=bash
# shellcheck disable=SC2016 # the texts are those of the page
before() {
    few_rows
    few_events
    shorten init --quick
    shrink 'train feed.yaml' 'train feed.yaml --set train.max_steps=20'
    shrink 'train live.yaml' 'train live.yaml --set guard.models=off' # the page waits for a version of each pass
    shrink 'NR % 7500' 'NR % 2000'
    shrink 'job=$!' 'job=$!; children+=("$job")'
    shrink 'sleep 1' 'sleep 0.1; [ $SECONDS -lt $patience ] || break'
}

after() {
    same "each request gets a personal feed" 5 "$(grep -o '"retrieved_by":"model"' printed | wc -l)"
    check "the broken file is set aside" grep -q '08-broken.csv) is set aside' printed
}
