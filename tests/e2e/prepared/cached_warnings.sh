#!/usr/bin/env bash
# A run says the same about its data with an empty, a partly filled and a full cache, on any ranks, and
# after the files have moved. Moved files are not parsed again, unless their rows would differ.
. "${TOP:?}/tests/e2e/lib.sh"
need jq

# Three days have a view every 10 s. The purchases end after the first day, the second day has a bad row,
# and the third lacks the place. The side table has a bad price, and is large enough for threads, one
# of which meets a second header.
mkdir -p first/{views,items}
awk 'BEGIN { print "user,time" >"first/buys.csv"
    for (n = 0; n < 25920; n++) {
        day = int(n / 8640); file = "first/views/" day ".csv"; t = 1767571200 + 10 * n
        if (n % 8640 == 0) print "user,item,time,click,like," (day == 2 ? "other" : "place") >file
        printf "user-%06d,i%d,%d,%s,%s,p%d\n", n, (n == 4 ? 99 : n % 50), t, (n == 9000 ? "x" : n % 4 == 1), (n % 2 ? n % 10 == 1 : ""), n % 3 >file
        if (!day && n % 3 == 0) printf "user-%06d,%d\n", n, t >"first/buys.csv"
    } }'
printf 'item,price,brand\ni1,3,a\ni99,dear,b\n' >first/items/a.csv
awk 'BEGIN { for (n = 0; n < 30000; n++) print n % 20000 ? "an-unseen-item-" n ",4,b" : "item,price,brand" }' >first/items/b.csv

train() { # SENTENCE FOLDER CACHE RANKS [option...]: leaves in ./said what the run says about its data
    cat >job.yaml <<YAML
version: 2
data:
  train: $2/views
  time: time
  typed_values: false
  cache: $3
  joins:
    - {files: $2/items, key: item}
    - {files: $2/buys.csv, key: user, events: {wait: 1 min, flag: bought}}
features: [{names: [item, place, brand]}, {name: price, kind: dense}]
tasks: {click: {label: click}, like: {label: like}, buy: {label: bought}}
model: lr
train: {max_steps: 2, lanes: 2}
cluster: {threads: 2}
YAML
    local launcher=()
    [ "$4" = 1 ] || launcher=(ranks "$4")
    rm -rf run
    expect_exit 0 "$1" "${launcher[@]}" "$MTPS" train job.yaml --run-dir run --json "${@:5}"
    sed -nE "s|$2/|FOLDER/|g; s/.* [WI] w[0-9]+ data +//p" "$err" | sort >said
}
stored() { stat -c '%n %i' "$1"/*.{segment,summary,set,sample,states} 2>/dev/null || true; }

train "a run with an empty cache" first cache 1
cp said expected
unlabelled=$(jq '.data.training | .rows_kept - .labels[2].labelled' "$out")
check "  has two days without the label of the purchases" test "$unlabelled" -gt 17000
# The bad row of the second day is looked up in the event log too.
for text in "^$((unlabelled + 1)) rows get no labels from the event log FOLDER/buys.csv" \
    "^FOLDER/views/2.csv has no column 'place'" "^FOLDER/items/b.csv: a line repeats the header" \
    'FOLDER/views/1.csv:362:' 'joined from FOLDER/items/a.csv:3' \
    '^kept 25918 of 25920 rows for training (2026-01-05 00:00 to 2026-01-07 23:59 UTC)$' \
    '^labelled share and mean label: click 100% 0.25, like 50% 0.2, buy 33'; do
    same "  says once: $text" 1 "$(grep -c "$text" said)"
done
same "  and has that in its result" '[25920,2,25918,"2026-01-07T23:59:50Z",12960,0.2]' \
    "$(jq -c '.data.training | [.rows_read, .rows_bad, .rows_kept, .last_time, (.labels[1] | .labelled, .mean)]' "$out")"
check "  and in its report" grep -q '2026-01-07T23:59:50Z' run/report.html
jq .data "$out" >result
expect_exit 0 "a resumed run" "$MTPS" train job.yaml --run-dir run --json --set train.max_steps=3
same_bytes "  shows the same rows" result <(jq .data "$out")

train "a run from the cache" first cache 1
same_bytes "  says the same" expected said
train "a run on the first two days" first partly 1 --set 'data.train=first/views/[01].csv'
train "several ranks add the third" first partly 3
same_bytes "  and say the same" expected said
train "a filtered run" first partly 1 --set 'data.train.where=time < 1767657600'
check "  shows the rows that it keeps" grep -q '^kept 8639 of 25920 rows .* to 2026-01-05 23:59 UTC' said

# ---- moved files
stored cache >before
mv first second-folder
train "a run on moved files" second-folder cache 1
same_bytes "  names their new paths" expected said
same_bytes "  and stores no row again" before <(stored cache)

counter=(--set 'data.counters=[{name: shown, of: [item]}]' --set 'features=[{names: [item, place]}, {name: shown, kind: dense}]')
train "several ranks count" second-folder counted 3 "${counter[@]}"
cp said expected
model=$(digest run)
stored counted >before
mv second-folder third
train "one process finds the counts of moved files" third counted 1 "${counter[@]}"
same_bytes "  with their warnings" expected said
same_bytes "  and stores none again" before <(stored counted)
same "  for the same model" "$model" "$(digest run)"

# This line lies between two parts of the file's sample.
cp -rp third changed
sed -i '500s/,0,,/,1,,/' changed/views/0.csv
touch -r third/views/0.csv changed/views/0.csv
train "a run on a copy with one more click" changed cache 1
same "  reads that click" 6481 "$(jq '.data.training.labels[0] | .mean * .labelled | round' "$out")"

for day in 1 2; do
    cp -rp third "day=$day"
    train "a run in the partition day=$day" "day=$day" cache 1 --set 'tasks.like={label: day + click, loss: mse}' \
        --set data.joins=null --set tasks.buy=null --set 'features=[{name: item}]'
    check "  reads its own day" grep -q "like 100% $day.25" said
done

# Counters read a file that is also a training file once, but a copy of it twice.
cp third/views/1.csv copy.csv
counter+=(--set data.eval_counters=continued)
train "a test on a training file" third counted 1 "${counter[@]}" --set data.eval=third/views/1.csv
own=$(jq -c .eval "$out")
train "a test on its copy" third counted 1 "${counter[@]}" --set data.eval=copy.csv
different "  has other counts" "$own" "$(jq -c .eval "$out")"

mkdir failing
printf 'item,place,click\na,p,1\nb,q,0\n' >failing/1.csv
printf 'item,click\na,1\nb,0\n' >failing/2.csv
printf '<html>\nnot found\n' >failing/3.csv
echo "{version: 2, data: {train: failing}, features: [{names: [item, place]}], tasks: {click: {label: click}},
    model: {type: lr}, cluster: {threads: 1}}" >failing.yaml
expect_error 65 "3.csv" "an error page ends a preparation" "$MTPS" train failing.yaml
check "  after the warnings about earlier files" grep -q "2.csv has no column 'place'" "$err"
finish
