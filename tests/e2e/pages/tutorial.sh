# docs/start/tutorial.md, on few rows and with one seed.
# shellcheck shell=bash
before() {
    few_rows
    shorten init --quick
    shorten compare --seeds 1
}

different_results() { # FOLDER TASK
    grep ",valid,$2,logloss," "$1/compare.csv" | sed 's/.*,//' | sort -u | wc -l
}

after() {
    same "the configuration has ten lines" 10 "$(wc -l <video.yaml)"
    check "the draft has found the click" grep -q 'label: is_click' draft.yaml
    same "five types are five models" 5 "$(different_results runs/video-compare finish)"
    same "each tuned value has an effect" 4 "$(different_results runs/tuning finish)"
    same "so has each mode of the hot start" 3 "$(different_results runs/like-compare like)"
    same "whose parameters are counted as training counts them" \
        "$(grep -rhoP -m 1 'dense parameters \K[0-9]+' runs/like/logs)" \
        "$(grep -m 1 '^all,' runs/like-compare/compare.csv | cut -d, -f4)"
    expect_exit 0 "that comparison is repeated" "$MTPS" compare like.yaml --vary hot_start.mode=none,embeddings,all --on valid
    same "and reuses its runs" 3 "$(find runs/like-compare/cells -name result.json | wc -l)"
    same "the served model has loaded both parts" "table tensor" "$(loaded_kinds runs/like)"
    check "and ranks with the new task" grep -qE '^\{"by":"feed","ranking":.*"like":0\.[0-9]+' printed
}
