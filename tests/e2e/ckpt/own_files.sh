#!/usr/bin/env bash
# A stopped run finishes on its own files after they have moved or others have arrived, with the bits of an uninterrupted
# run. Where it cannot, the refusal names the file.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
unset MTPS_VERBOSE

day() { # NUMBER [ROWS]: all days of as many rows have the same size
    awk -v d="$1" -v rows="${2:-600}" 'BEGIN { srand(d); print "ts,user,item,click"
        for (n = 0; n < rows; n++) { i = 10 + int(rand() * 60)
            printf "%d,u%d,i%d,%d\n", 1700000000 + 86400 * (d + n / rows), 10 + rand() * 80, i, rand() < i / 80 } }'
}
likes() { day "$1" | awk -F, -v OFS=, 'NR == 1 { print "ts,user,item"; next } $4 && NR % 3 == 0 { print $1 + 5, $2, $3 }'; }
items() { echo item,kind && seq "$1" "$2" | awk '{ print "i" $1 ",k" $1 % 7 }'; }

mkdir start && cd start && mkdir log valid likes items
for d in 2 3 4; do day $d $((600 + d)) >log/$d.csv && likes $d >likes/$d.csv; done
day 5 >valid/5.csv
items 10 39 >items/a.csv && items 40 59 >items/b.csv
cat >plain.yaml <<'YAML'
version: 2
run_dir: run
cluster: {threads: 1, server_threads: 1}
data: {train: log, time: ts}
features: [{names: [user, item]}]
tables: {default: {dim: 2}}
tasks: {click: {label: click}}
model: {type: share_bottom, bottom: {layers: [4]}, towers: {layers: []}}
train: {batch_size: 64, lanes: 2}
YAML
cat >joined.yaml <<'YAML'
include: plain.yaml
version: 2
data:
  valid: {files: 'valid/*.csv'}
  joins: [{files: items, key: item}, {files: likes, key: [user, item], events: {wait: 60, flag: liked}}]
  counters: [{name: shown, of: item}]
features: [{name: kind}, {name: shown, kind: dense, transform: [log1p]}]
tasks: {like: {label: liked}}
YAML
outcome() { echo "$(digest run) $(grep ' auc ' "$out" | checksum)"; }
says() { check "  and says: $1" grep -q "$1" "$err"; }

# begin NAME OPTION...: keeps the outcome of the whole run in $want, and enters a folder with a stopped one.
begin() {
    cp -a "$work/start" "$work/$1" && cd "$work/$1" || exit 1
    train=("$MTPS" train "${@:2}")
    run "${train[@]}"
    want=$(outcome)
    rm -r run
    expect_exit 75 "($1: a stopped run)" "${train[@]}" --until 5
    cp -a "$PWD" "$PWD.stopped"
}
again() { rm -r ./* && cp -a "$PWD.stopped/." .; }
finishes() { # SENTENCE NAMES [OPTION...]
    expect_exit 0 "$1" "${train[@]}" "${@:3}"
    same "  with the same model and metrics" "$want" "$(outcome)"
    [ -z "$2" ] || says "$2 w[a-z]* added after the run began"
}
move() { # FROM TO: the copies have new times, and $moved has their keys
    mkdir -p "$2" && cp -r "$1"/{log,valid,likes,items} "$2" && rm -r "${1:?}"/{log,valid,likes,items}
    moved=("--set=data.train.files=$2/log" "--set=data.valid.files=$2/valid/*.csv"
        "--set=data.joins.0.files=$2/items" "--set=data.joins.1.files=$2/likes")
}

begin plain plain.yaml --set 'data.eval={files: log, where: user < "u20"}'
day 1 >log/1.csv && printf 'ts,us' >log/9.csv
expect_exit 75 "a run goes on beside a new first file and a half-written one" "${train[@]}" --until 9
day 6 603 >log/6.csv
finishes "  and beside a later one of a known size" "log/1.csv, log/6.csv, log/9.csv"
rm log/[69].csv
expect_error 78 'log/1.csv was added' "a finished run does not pass for one of all files" "${train[@]}"
again && day 6 >log/6.csv && cp log/3.csv log/0.csv
finishes "a copy of an own file is new too" "log/0.csv, log/6.csv"
again && day 6 >log/6.csv
old=(--set 'data.train.files=[log/2.csv, log/3.csv, log/4.csv]' --set 'data.eval.files=log/[234].csv')
finishes "the old files may be listed" "" "${old[@]}"
check "  and config.yaml lists them" grep -q 'log/4.csv' run/config.yaml
again && day 6 >log/6.csv
expect_error 78 'data.train.files' "a pattern that is widened is refused" "${train[@]}" --set 'data.train.files=log/*'
sed -i '9s/,u[0-9]*,/,u99,/' log/3.csv
expect_error 78 'log/3.csv is not the file' "a changed file is named" "${train[@]}"
rm log/3.csv
expect_error 78 'is gone, which came after log/2.csv and before log/4.csv' "and so is the place of a lost one" "${train[@]}"
again && day 6 >log/6.csv && move . a
finishes "a folder may both move and grow" a/log/6.csv "${moved[0]}" --set data.eval.files=a/log

day 0 0 >"$work/start/log/empty.csv"
begin rowless plain.yaml
day 6 >log/6.csv
finishes "an own file without rows stays" log/6.csv
rm "$work/start/log/empty.csv"

begin one_pass plain.yaml --set data.one_pass=true
day 1 603 >log/1.csv
finishes "one pass finishes on its own files" log/1.csv
again && move . a
finishes "  and on moved ones" "" "${moved[0]}"
mkdir many && day 2 | awk 'NR == 1 { head = $0; next } NR < 130 { print head "\n" $0 >("many/" (100 + NR) ".csv") }'
train+=(--run-dir of-many)
expect_exit 75 "one pass over many files" "${train[@]}" --set data.train.files=many --until 1
mv many edited && sed -i 2s/u/v/ edited/102.csv
expect_error 78 'edited/102.csv is not the file' "  compares each moved one" "${train[@]}" --set data.train.files=edited

begin holdout plain.yaml --set 'data.holdout=newest(ts, 0.2)'
day 6 >log/6.csv
finishes "so does a run with data.holdout" log/6.csv
again && rm -r run/checkpoints && day 6 >log/6.csv
finishes "  also if only its first training has a checkpoint" log/6.csv
again && move . a
finishes "  and on moved files" "" "${moved[0]}"

begin joined joined.yaml
arrive() { day 6 >log/6.csv && day 7 >valid/7.csv && items 60 69 >items/0.csv && likes 6 >likes/6.csv; }
arrive
train=(ranks 3 "${train[@]}" --servers 1)
finishes "three ranks leave out new rows, validation rows, items and events" "log/6.csv, valid/7.csv, items/0.csv and 1 more"
train=("$MTPS" train joined.yaml)
again && likes 6 >likes/6.csv && touch -d 2020-01-01 {likes,items,valid}/*
finishes "the files' times may be lost" likes/6.csv
again && items 10 69 >items/c.csv
run "${train[@]}" --until 7
finishes "a new side file may be one that cannot be joined" items/c.csv
again && items 40 60 >items/b.csv
expect_error 78 'data.joins.0: .* items/b.csv was written after it' "a changed side table is named" "${train[@]}"
again && for file in {log,valid,likes,items}/*.csv; do mv "$file" "${file%/*}/part-${file#*/}"; done
mv log/part-2.csv log/part-9.csv
expect_error 78 'files have changed' "renamed files in another order are refused" "${train[@]}"
mv log/part-9.csv log/part-2.csv
finishes "  but in their order, the files of all sources may be renamed" ""
again && move . job=1
expect_exit 75 "all sources move" "${train[@]}" "${moved[@]}" --until 9
says 'files have moved'
move job=1 "$PWD/job=2"
for file in job=2/{log/3,valid/5,items/b,likes/3}.csv; do
    cp "$file" sound && sed -i '2s/i[0-9]*/i99/' "$file"
    expect_error 78 'does not match' "  a changed $file is refused" "${train[@]}" "${moved[@]}"
    mv sound "$file"
done
train=(ranks 3 "${train[@]}" --servers 1)
finishes "  and they move again, under three ranks" "" "${moved[@]}"
scores=$("$MTPS" predict -q run job=2/valid/5.csv)
move job=2 last && train=("$MTPS" train joined.yaml)
finishes "a finished run moves too" "" "${moved[@]}"
same "  and its older checkpoint finds the files" "$scores" "$("$MTPS" predict -q run last/valid/5.csv)"
expect_exit 0 "  also in an export" "$MTPS" export run -o bundle --with-joins --with-counters

mkdir -p "$work/start/parts/site=x/day=2" && day 2 >"$work/start/parts/site=x/day=2/p.csv"
begin partitions plain.yaml --set data.train.files=parts/site=x --set 'features=[{names: [user, day, site]}]'
mv parts/site=x site=y
expect_error 78 "column 'site' another value" "another partition is other data" "${train[@]}" --set data.train.files=site=y
mv site=y site=x
finishes "  but partitions may move" "" --set data.train.files=site=x
again && mv parts/site=x/day={2,3}
expect_error 78 "column 'day' another value" "  and a renamed one is other data too" "${train[@]}"

begin flattened plain.yaml --set data.train.files=parts
mkdir flat && mv parts/*/*/p.csv flat
finishes "files may leave partitions that nothing reads" "" --set data.train.files=flat

begin pretrained plain.yaml --set 'pretrain={data: {files: valid}, labels: {click: click}, features: [item]}' \
    --set 'data.holdout=newest(ts, 0.2)'
move . a
expect_error 78 pretrain.data.files "other files for the pretraining are refused" \
    "${train[@]}" "${moved[0]}" --set pretrain.data.files=a/log
finishes "  but its own may move" "" "${moved[0]}" --set pretrain.data.files=a/valid
finish
