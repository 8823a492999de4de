#!/usr/bin/env bash
# Rows from elsewhere than text files train the same model: a command, standard input, folders.
. "${TOP:?}/tests/e2e/lib.sh"
small_data

# trained SENTENCE NAME [option...]: exit 0, and the model is that of train.csv.
trained() {
    local sentence=$1 name=$2
    shift 2
    expect_exit 0 "$sentence" "$MTPS" train -c small.yaml --run-dir "runs/$name" "$@"
    same "  and makes the same model" "$model" "$(digest "runs/$name")"
}
expect_exit 0 "csv trains" "$MTPS" train -c small.yaml
model=$(digest runs/small)

# ---- a command ----
cat >rows.sh <<'EOF'
#!/bin/sh
echo "$1" >>calls
cat -- "$1"
EOF
chmod +x rows.sh
each=(--set 'data.command=./rows.sh {file}')
trained "a command makes the rows of each file" command "${each[@]}"
same "  once, with the file's name" "train.csv eval.csv" "$(sort -r calls | tr '\n' ' ' | sed 's/ $//')"
trained "what is unchanged" again "${each[@]}"
same "  is not made again" 2 "$(wc -l <calls)"
echo '# other rows, perhaps' >>rows.sh
trained "a script that changed" changed "${each[@]}"
same "  runs again" 4 "$(wc -l <calls)"
printf 'x\n' >>train.csv
expect_exit 0 "a file that changed" "$MTPS" data prepare -c small.yaml --source train "${each[@]}"
same "  is made again" 5 "$(wc -l <calls)"
sed -i '$d' train.csv

trained "a command without a file is the source" alone --set 'data.train={command: [cat, train.csv]}'
segments() { stat -c '%n %i' .cache/mtps/*.segment; }
before=$(segments)
expect_exit 0 "its output decides whether data are prepared again" "$MTPS" data prepare -c small.yaml --source train \
    --set 'data.train={command: [cat, train.csv]}'
same "  and here they are not" "$before" "$(segments)"

cat >half.sh <<'EOF'
head -n 500 "$1"
echo "the server hung up" >&2
exit 3
EOF
half=(--set 'data.command=[sh, half.sh, "{file}"]' --set data.cache=half)
for _ in 1 2; do
    expect_error 66 "train.csv: the command 'sh' failed with exit code 3: the server hung up" \
        "a command that fails is an error with its own words" "$MTPS" train -c small.yaml --run-dir runs/half "${half[@]}"
done
check "  and leaves nothing in the cache" test -z "$(ls half)"
expect_error 66 "the command './none' cannot be started: No such file" "so is one that is not there" \
    "$MTPS" data prepare -c small.yaml --set 'data.command=[./none, "{file}"]'
expect_error 66 "was ended by signal 9" "and one that is killed" \
    "$MTPS" data prepare -c small.yaml --set "data.command=[sh, -c, 'kill -9 \$\$', sh, \"{file}\"]"

cat >long.sh <<'EOF'
sleep 1000 &
echo $! >sleeper
wait
EOF
in_background "$MTPS" train -c small.yaml --run-dir runs/stopped --set 'data.train={command: [sh, long.sh]}'
until_true test -s sleeper
kill -TERM "$job"
code=0
wait "$job" || code=$?
same "a job that shall stop does not wait for its command" 75 "$code"
gone() { ! kill -0 "$(cat sleeper)" 2>/dev/null; }
until_true gone

# A killed job cannot remove the file that it was writing; the next job does.
cat >stuck.sh <<'EOF'
echo $$ >stuck
exec sleep 1000
EOF
swept=(data prepare -c small.yaml --source train --set data.cache=swept)
partial() { find swept -name '*.rows.*.tmp' | wc -l; }
in_background "$MTPS" "${swept[@]}" --set 'data.command=[sh, stuck.sh, "{file}"]'
until_true test -s stuck
expect_exit 0 "a job prepares beside one whose command still runs" "$MTPS" "${swept[@]}" --set 'data.command=[cat, "{file}"]'
same "  and leaves its temporary file alone" 1 "$(partial)"
kill -KILL "$job"
wait "$job" 2>/dev/null || true
kill "$(cat stuck)"
same "a killed job leaves that file in the cache" 1 "$(partial)"
expect_exit 0 "the next job that runs a command" "$MTPS" "${swept[@]}" --set 'data.command=[cat, --, "{file}"]'
same "  removes it" 0 "$(partial)"

# A name is a name, whatever is in it.
i=0
for name in 'a b.csv' "it's \"x\".csv" $'new\nline.csv' '$(touch hit);`touch hit`.csv' '-n.csv' '*.csv' '{file}.csv'; do
    i=$((i + 1))
    mkdir "odd$i"
    cp -- train.csv "odd$i/$name"
    quoted=${name//\"/\\\"}
    trained "the name $(printf %q "$name") reaches the command as it is" "odd$i" --set 'data.command=[cat, "{file}"]' \
        --set "data.train=\"odd$i/${quoted//$'\n'/\\n}\""
done
check "  and no shell reads it" test ! -e hit
cp train.csv ./-n
trained "a name that begins with - is no option" dash --set 'data.train={files: "-n", command: [cat, "{file}"]}'

# ---- who runs it ----
rm calls
expect_exit 0 "a configuration is checked" "$MTPS" config check -c small.yaml "${each[@]}"
expect_exit 0 "a model is exported" "$MTPS" export --ckpt runs/command -o bundle
check "  without its command" test ! -e calls
expect_error 64 "reads these rows with a command .\./rows.sh.; for safety, it is not run" "that of a bundle is never run" \
    "$MTPS" predict --bundle bundle --data eval.csv -o scores.csv
check "  indeed" test ! -e calls
expect_exit 0 "unless it is said again" "$MTPS" predict --bundle bundle --data eval.csv -o scores.csv "${each[@]}"
# The hint names the key of the source that has the command, wherever it was written.
follows_hint() { # WHAT OPTION...: of the training
    local hinted
    rm -rf runs/hinted hinted
    expect_exit 0 "$1" "$MTPS" train -c small.yaml --run-dir runs/hinted --set train.max_steps=1 "${@:2}"
    expect_exit 0 "  is exported" "$MTPS" export runs/hinted -o hinted
    expect_error 64 "for safety" "  and refused" "$MTPS" predict --bundle hinted -i eval.csv -o scores.csv
    hinted=$(sed -n "s/^hint: .*directly, use --set '\(.*\)'$/\1/p" "$err")
    expect_exit 0 "  until its hint is followed" "$MTPS" predict --bundle hinted -i eval.csv -o scores.csv --set "$hinted"
}
printf 'item,shop\ni1,a\n' >shops.csv
follows_hint "a command for all sources" "${each[@]}"
follows_hint "a command of data.train" --set data.eval=null --set 'data.train.command=[cat, "{file}"]'
follows_hint "a command of data.eval" --set 'data.eval.command=[cat, "{file}"]'
follows_hint "a command of a side table" --set 'data.joins=[{files: [shops.csv], key: item, command: [cat, "{file}"]}]' \
    --set 'features.user.column=shop'
rm -rf calls .cache
expect_exit 0 "of many ranks" ranks 3 "$MTPS" train -c small.yaml --run-dir runs/ranks --servers 1 "${each[@]}"
same "  one runs it" 2 "$(wc -l <calls)"

# ---- standard input ----
from_input() { # FILE SENTENCE command...
    local file=$1 sentence=$2
    shift 2
    code=0
    "$@" <"$file" >"$out" 2>"$err" || code=$?
    same "$sentence" 0 "$code"
}
gzip -k train.csv
from_input train.csv.gz "standard input trains, compressed as well" "$MTPS" train -c small.yaml --run-dir runs/input --set data.train=-
same "  to the same model" "$model" "$(digest runs/input)"
expect_exit 0 "a file is scored" "$MTPS" predict runs/small --data eval.csv -o file.csv
from_input eval.csv "standard input, too" "$MTPS" predict runs/small --data - -o input.csv
check "  alike" cmp file.csv input.csv
expect_exit 0 "a file is evaluated" "$MTPS" eval runs/small --data eval.csv
cp "$out" file.txt
from_input eval.csv "standard input, too" "$MTPS" eval runs/small --data -
check "  alike" cmp file.txt "$out"
expect_error 66 "standard input is empty" "an empty one is an error" "$MTPS" predict runs/small --data - -o none.csv
from_input train.csv "init drafts from it" "$MTPS" init --data - --label click --quick -o input.yaml
from_input train.csv "  what trains" "$MTPS" train -c input.yaml --run-dir runs/drafted --set train.epochs=1

# ---- folders ----
for day in 1 2 3; do
    mkdir -p "logs/dt=2026-01-0$day"
    { head -n 1 train.csv; awk -v d=$day 'NR > 1 && (NR - 2) % 3 == d - 1' train.csv; } >"logs/dt=2026-01-0$day/part-0.csv"
done
touch logs/_SUCCESS logs/.part.crc
expect_exit 0 "a folder is its files" "$MTPS" data stats -c small.yaml --set data.train=logs/
check "  without what is left beside them" grep -q '^4000 rows selected of 4000, 0 bad' "$out"
expect_exit 0 "the names of folders are columns" "$MTPS" data stats -c small.yaml --set 'data.train=logs/dt=*' \
    --set 'data.train.where=dt < "2026-01-03"'
check "  for where" grep -q '^2667 rows selected of 4000' "$out"
expect_exit 0 "and for features" "$MTPS" data head -n 1 -c small.yaml --set 'data.train=logs/dt=*' --set 'features=[{name: dt}]'
check "  with the folder's value" grep -q 'dt = "2026-01-01"' "$out"
expect_exit 0 "init splits by them" "$MTPS" init --data logs --label click --quick -o logs.yaml
check "  as by any date" grep -q '^ *holdout: .*newest(.*dt' logs.yaml
expect_exit 0 "  what trains" "$MTPS" train -c logs.yaml --set train.epochs=1
check "  and is tested on the last day" grep -qE 'rows 133[34]$' "$out"
finish
