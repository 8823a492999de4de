# Data and checks of the tests of data.one_pass; sourced after lib.sh.
# shellcheck shell=bash
need zstd

# log_rows FIRST LAST [PAD]: csv rows whose column `row` is their number. PAD is the width of an
# unused column, which makes a file large enough to be read in several ranges.
log_rows() {
    awk -v first="$1" -v last="$2" -v width="${3:-0}" 'BEGIN {
        print "row,user,item,tags,price,click,pad"
        pad = width ? sprintf("%0" width "d", 0) : ""
        for (i = first; i <= last; i++) {
            u = i * 7919 % 211; v = (i * 104729 + int(i / 97)) % 83; tags = ""
            for (k = 0; k < i % 4; k++) tags = tags (k ? " " : "") "t" (v + k * 5) % 19
            printf "%d,%d,i%d,%s,%s,%d,%s\n", i, u, v, tags, i % 11 ? v * 3 % 50 : "", (u % 5 + v % 7 + i % 3 > 6), pad
        } }'
}

# Rows 1 to 20,000 in the folder logs: twenty files that a pass reads whole, a file of three ranges
# and two compressed files. With the window of pass.yaml a pass has about 4,000 rows.
pass_data() {
    local i
    mkdir logs
    for i in $(seq 10 29); do log_rows $((i * 100 - 999)) $((i * 100 - 900)) >"logs/a$i.csv"; done
    log_rows 2001 10000 300 >logs/b.csv
    log_rows 10001 16000 | gzip -1 >logs/c.csv.gz
    log_rows 16001 20000 | zstd -q -o logs/d.csv.zst
    log_rows 20001 21000 >later.csv
    cat >pass.yaml <<'YAML'
seed: 7
data: {train: {files: logs}, one_pass: true, shuffle_window: 1024}
features:
  - {name: row, key: uint64}
  - {names: [user, item]}
  - {name: tags, split: " "}
  - {name: price, kind: dense, default: mean, transform: [log1p, standardize]}
tables: {default: {dim: 2}}
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 128, lanes: 4, optimizer: {adam: {lr: 0.01}}}
cluster: {threads: 1}
YAML
    train=("$MTPS" train -c pass.yaml)
}

# trained_rows RUN: each row's number, as often as the run has trained on it, in ascending order.
trained_rows() {
    "$MTPS" ckpt dump --table row "$1" | awk -F, 'NR > 1 { for (i = 0; i < $2; i++) print $1 }' | sort -n
}

# trains_once RUN [CONDITION]: the run has trained once on each row for which the awk condition on
# `row` and `user` holds, and on no other.
trains_once() {
    same_bytes "  it trains on each row once" <(trained_rows "$1") \
        <(seq 20000 | awk "{ row = \$1; user = row * 7919 % 211 } ${2:-1}")
}

# on_any_layout SENTENCE RUN option...: one process makes RUN, and one server with three workers
# makes the same model. $out and $err are left with the output of the one process.
on_any_layout() {
    local sentence=$1 run=$2
    shift 2
    expect_exit 0 "$sentence, on three workers" ranks 4 "${train[@]}" --servers 1 --run-dir "$run-ranks" "$@"
    expect_exit 0 "  and in one process" "${train[@]}" --json --run-dir "$run" "$@"
    same "  with the same bits" "$(digest "$run")" "$(digest "$run-ranks")"
}
