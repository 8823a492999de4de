#!/usr/bin/env bash
# Every kind of log gives a draft that trains, exports, recommends from the user's id alone, and can
# be followed. None of these steps warns.
. "${TOP:?}/tests/e2e/lib.sh"
need python3

log() { python3 -B "$TOP/tests/e2e/init/feeds.py" "$1"; }
# These logs are too small for a good recall, so only the warnings of evaluation are allowed.
# They are also years old, which the counters of a news feed rightly report.
calmly() { # command...: it succeeds without a warning
    "$@" 2>messages.txt && ! grep -E '^warning:| W w[0-9]+ ' messages.txt | grep -Ev ' eval +data.holdout: |is stale' >&2 && return
    tail -n 3 messages.txt >&2
    return 1
}
small=(--set cluster.threads=1 --set tables.default.dim=8)

works() { # NAME: the draft NAME.yaml of the log NAME.csv, whose first column is the user
    expect_exit 0 "  it trains" calmly "$MTPS" train -c "$1.yaml" "${small[@]}" --set train.epochs=2 --run-dir "$1.run"
    expect_exit 0 "  and exports" calmly "$MTPS" export "$1.run" -o "$1.bundle"
    head -n 2 "$1.csv" | cut -d, -f1 >user.csv
    expect_exit 0 "  the user's id gives a list" calmly "$MTPS" recommend "$1.bundle" -i user.csv --top-k 3
    same_count "  of three items" 3 "$(grep -cE '^[us][0-9-]+,i[0-9]+,' "$out")"
    mkdir "$1.log"
    cp "$1.csv" "$1.log"
    expect_exit 0 "  it can be followed" calmly "$MTPS" train -c "$1.yaml" "${small[@]}" --run-dir "$1.followed" --follow \
        --set "data.train.files=$1.log" --set follow.stop_when_idle=0 --set follow.complete=rename --publish "$1.served"
    expect_exit 0 "  and its version recommends" calmly "$MTPS" recommend "$1.served" -i user.csv --top-k 3
}
drafts() { # NAME KIND [OPTION...]
    log "$2" >"$1.csv"
    expect_exit 0 "$1: init" calmly "$MTPS" init --data "$1.csv" -o "$1.yaml" "${@:3}"
    works "$1"
}

for kind in unordered unordered_kinds positions times negative_kinds one_positive_kind kinds_with_own_names odd_kinds \
    sessions only_sessions item_columns news tiny; do
    drafts $kind $kind
done
drafts own_names columns_with_own_names --user history --item next
odd=(--user "the user's id" --item 'item "id"')
drafts odd_columns odd_columns "${odd[@]}"
drafts odd_news odd_news "${odd[@]}"
expect_exit 0 "  its tables are listed" "$MTPS" config show -c odd_news.yaml
same_count "  dead items leave their embeddings and the biases of all five tasks" 6 "$(grep -cE '^ +unseen: [1-9][0-9]* h' "$out")"

awk 'BEGIN { print "item_id,genre,price"; for (i = 0; i < 920; i++) print "i" i ",g" i % 6 "," i % 17 + 0.5 }' >items.csv
drafts table shop --join items.csv:item_id
check "  the training calls no key ignored" test "$(cat table.run/logs/* | grep -c 'is ignored')" = 0
expect_exit 0 "  its weights can be fitted" "$MTPS" weights table.run -q
check "  quietly" test ! -s "$err"
drafts news_table news --join items.csv:item_id

log shop >all.csv
head -n 2001 all.csv >apart.csv
sed 2,2001d all.csv >later.csv
expect_exit 0 "--eval: init" calmly "$MTPS" init --data apart.csv --eval later.csv -o apart.yaml
works apart
expect_exit 0 "  its bundle scores like the checkpoint" "$MTPS" verify-export apart.run --bundle apart.bundle
expect_exit 0 "  it exports to ONNX" calmly "$MTPS" export apart.run -o apart.onnx --to onnx

from_input() { "$@" <all.csv; }
expect_exit 0 "standard input: init" from_input calmly "$MTPS" init --data - -o piped.yaml
expect_exit 0 "  it trains" from_input calmly "$MTPS" train -c piped.yaml "${small[@]}" --set train.epochs=2

drafts tried long "${odd[@]}"
check "  trials have chosen its settings" grep -q 'Short trial runs' tried.yaml
expect_exit 0 "--quick: init" calmly "$MTPS" init --data tried.csv -o quick.yaml --quick "${odd[@]}"
check "  has no trials" test "$(grep -c 'Short trial runs' quick.yaml)" = 0
finish
