#!/usr/bin/env bash
# What late rows, changed files and changed keys do to counters, against counts made by awk.
. "${TOP:?}/tests/e2e/lib.sh"
cat >m.yaml <<'YAML'
version: 2
cluster: {threads: 1}
data:
  train: old
  time: ts
  joins: [{files: shops.csv, key: user}]
  counters:
    - {name: shown, of: device}
    - {name: clicks, of: user, sum: click, delay: 1 s}
    - {name: in_shop, of: shop}
    - {name: rate, of: device, mean: click, delay: 1 s, smooth: 5, prior: 0.5}
features: [{names: [shown, clicks, in_shop, rate], kind: dense}]
tasks: {click: {label: click}}
model: {type: lr}
follow: {stop_when_idle: 0s, complete: rename, checkpoint_passes: 1}
guard: {models: "off", passes: "off"}
hot_start: {mode: all}
publish: {with_counters: true}
YAML
header=user,device,ts,click
rows() { # FIRST END: six rows have each time
    echo $header
    seq "$1" $(($2 - 1)) | awk '{ printf "u%d,d%d,%d,%d\n", $1 % 20, $1 % 3, 1700000000 + $1 / 6, $1 % 7 < 3 }'
}
{ echo user,shop && seq -f 'u%g,s' 0 19; } >shops.csv
printf 'device,shop\nd0,s\nd1,s\nd2,s\n' >by_device.csv
printf 'user,device,shop,ts\nu1,d1,s,1700009000\n' >ask.csv
train() { "$MTPS" train -c m.yaml --run-dir "runs/$1" --publish "out/$1" --set "data.train=$2" "${@:3}"; }
hot() { train "$1" "$3" --set "hot_start.from=runs/$2" "${@:4}"; } # RUN FROM FILES
served() { "$MTPS" predict --bundle "out/$1" -i ask.csv --keep shown,clicks,in_shop -q | awk -F, 'NR == 2 { print $1, $2, $3 }'; }
counted() { awk -F, 'FNR > 1 { a += $2 == "d1"; b += $1 == "u1" && $4; c++ } END { print a, b, c }' "$@"; }
field() { cut -d' ' -f"$1"; }

# ---- every kind of run after every kind, with a log that is cut within a second
mkdir old next late window
rows 0 603 >old/a.csv
rows 603 1200 >next/b.csv
{ cat next/b.csv && printf 'u1,d1,1700000051,1\nu2,d2,1700000051,0\n'; } >late/b.csv
rows 540 1200 >window/b.csv
expect_exit 0 "a finished run" train finished old --set hot_start=null
expect_exit 0 "a followed job" train followed old --follow
for from in finished followed; do
    for how in --quiet --follow; do
        for files in next late window; do
            expect_exit 0 "from the $from one, $how, on $files" hot "$from$how-$files" $from $files $how
            same "  counts each row once" "$(counted old/a.csv ${files/window/next}/b.csv)" "$(served "$from$how-$files")"
        done
    done
done
for files in late window; do
    expect_exit 0 "$files is read once more" hot "again-$files" "followed--quiet-$files" $files
    same "  and still counts once" "$(counted old/a.csv ${files/window/next}/b.csv)" "$(served "again-$files")"
done

# ---- changed keys
by_device=(--set data.joins.0.files=by_device.csv --set data.joins.0.key=device)
declared=(--set 'hot_start.rename={counter/*: counter/*}')
MTPS_VERBOSE=1 expect_exit 0 "another join and smoothing" hot joined finished next "${by_device[@]}" --set data.counters.3.smooth=9
same "restart only the counter that reads the join" "counter/in_shop" "$(grep -oP 'restarted +\Kcounter/\w+(?=.*data.joins)' "$err")"
check "and not the smoothed one" grep -qE 'loaded +counter/rate' "$err"
want="$(counted old/a.csv next/b.csv | field 1,2) 597"
same "whose counts begin anew" "$want" "$(served joined)"
cp -r old log
expect_exit 0 "(a job)" train job log --follow
cp next/b.csv log
expect_exit 0 "the same change within a job" train job log --follow "${by_device[@]}"
same "has the same result" "$want" "$(served job)"
rows 1200 1500 >log/c.csv
expect_exit 0 "a declared change" train job log --follow "${declared[@]}" --set 'data.counters.1.sum=click > 0'
same "keeps the counts" "$(counted log/* | field 1,2) 897" "$(served job)"
rows 1500 1800 >log/d.csv
expect_exit 0 "a later change" train job log --follow "${declared[@]}" --set 'data.counters.1.sum=click > 0.5'
check "is not excused" grep -q 'counter/clicks is restarted.*{counter/clicks: counter/clicks}' "$err"
same "so the counter begins anew" "$(counted log/d.csv | field 2)" "$(served job | field 2)"

# ---- states that are larger than the memory for counting
no_join=(--set data.joins=null --set 'data.counters.2.of=ts > 0')
mkdir days
rows 0 300 >days/a.csv
rows 300 603 >days/b.csv
expect_exit 0 "a run with little memory" train small days --set hot_start=null \
    --set data.join_memory=20KiB "${no_join[@]}" --set data.cache=small-cache
# Release 0.7.0 made runs/stateless with the same command, and left the states out. So they are counted from the files.
tar -xmf "$TOP/tests/e2e/released/stored/stateless.tar.zst"
rows 2000 2100 >days/c.csv
expect_exit 0 "a file is added to its folder" hot added stateless next "${no_join[@]}"
same "and is not counted" "$(counted old/a.csv next/b.csv)" "$(served added)"
mv days/c.csv days/a.csv
expect_exit 0 "a file is replaced" hot replaced stateless next "${no_join[@]}"
check "which is said" grep -q 'lack the rows of 1 of .*a.csv' "$err"
same "and the other one counts" "$(counted days/b.csv next/b.csv)" "$(served replaced)"
expect_exit 0 "a checkpoint of this release needs neither" hot stored small next "${no_join[@]}"
same "and has all their rows" "$(counted old/a.csv next/b.csv)" "$(served stored)"

# ---- a rollback in a running job whose model has no table
cp -r old live
in_background "$MTPS" train -c m.yaml --run-dir runs/live --publish out/live --follow --set data.train=live \
    --set follow.stop_when_idle=10min
until_true test -d out/live/1
printf '%s\nu1,d9,1700000200,1\nu2,d1,1700000200,0\n' $header >b.csv
mv b.csv live
until_true test -d out/live/2
sed -i s/d1/d9/ ask.csv
same "a pass brings a new group" 1 "$(served live | field 1)"
expect_exit 0 "its rollback" "$MTPS" passes rollback runs/live 2
until_true test -d out/live/3
same "takes it away" "0 $(counted old/a.csv | field 2,3)" "$(served live)"
kill "$job"
wait "$job" || true
finish
