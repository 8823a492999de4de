#!/usr/bin/env bash
# Text that a command makes of each file: under mpirun every worker makes a part of it, once.
# Each parses a share of large files, too.
. "${TOP:?}/tests/e2e/lib.sh"
command -v mpirun >/dev/null || skip "there is no mpirun"
small_data
mkdir logs
for day in 1 2 3 4 5 6 7; do
    { head -n 1 train.csv; awk -v d="$day" 'NR > 1 && (NR - 2) % 7 == d - 1' train.csv; } >"logs/day$day.csv"
done
cat >rows.sh <<'EOF'
echo "$PPID $1" >>calls
test ! -e "$1.bad" || { echo "no rows today" >&2; exit 3; }
cat -- "$1"
EOF
common=(-c small.yaml --set data.train=logs --set 'data.command=[sh, rows.sh, "{file}"]' --set train.max_steps=30)
files() { cut -d ' ' -f 2 calls | sort | tr '\n' ' '; }
workers() { cut -d ' ' -f 1 calls | sort -u | wc -l; }
prepared() { (cd "$1" && sha256sum ./*.h5); }

expect_exit 0 "one process makes the rows" "$MTPS" train "${common[@]}" --run-dir runs/one --set data.cache=one
want=$(files)
for n in 3 5; do
    rm calls
    expect_exit 0 "$n ranks do" ranks "$n" "$MTPS" train "${common[@]}" --servers 1 --run-dir "runs/of$n" --set "data.cache=of$n"
    same "  of each file once" "$want" "$(files)"
    same "  every worker some" "$((n - 1))" "$(workers)"
    same "  the prepared files are the same" "$(prepared one)" "$(prepared "of$n")"
    same "  and the model" "$(digest runs/one)" "$(digest "runs/of$n")"
done

# ---- what a worker cannot make is left to the leader
touch logs/day2.csv.bad
bad=(expect_error 66 "logs/day2.csv: the command 'sh' failed with exit code 3: no rows today")
"${bad[@]}" "a file without rows is an error" "$MTPS" train "${common[@]}" --run-dir runs/bad --set data.cache=bad --set 'data.train=logs/*.csv'
"${bad[@]}" "whoever meets it" ranks 3 "$MTPS" train "${common[@]}" --servers 1 --run-dir runs/bad --set data.cache=bad3 --set 'data.train=logs/*.csv'
check "  and leaves no half of a text" bash -c '! ls bad3/*.rows.*'
rm logs/day2.csv.bad
expect_exit 0 "then it goes on" ranks 3 "$MTPS" train "${common[@]}" --servers 1 --run-dir runs/bad --set data.cache=bad3
same "  to the same model" "$(digest runs/one)" "$(digest runs/bad)"

cat >mine.sh <<'EOF'
test "${OMPI_COMM_WORLD_RANK:-0}" = "$(cat leader)" && exec sh rows.sh "$1"
exit 4
EOF
mine=(--set 'data.command=[sh, mine.sh, "{file}"]')
for leader in 0 1 2; do # servers may have any rank
    echo "$leader" >leader
    run ranks 3 "$MTPS" train "${common[@]}" --servers 1 --run-dir runs/mine --set "data.cache=mine$leader" "${mine[@]}"
    if [ "$code" = 0 ]; then break; fi
done
same "a worker without the program does not matter" "$(digest runs/one)" "$(digest runs/mine)"

# ---- shares of text
mkdir packed elsewhere
rows 1 8000 | awk '{ printf "%s,", $0; for (i = 0; i < 200; i++) printf "%d", rand() * 1e9; print "" }' |
    sed '1s/[0-9]*$/pad/' >large.csv
for part in 0 1 2; do awk -v p=$part 'NR == 1 || NR % 3 == p' large.csv | gzip -1 >packed/$part.csv.gz; done
shares() { grep -c 'worker . has read [1-9]' "$err" || true; }
large() { # NAME FILES: sets $train
    train=("$MTPS" train -c "$work/small.yaml" --run-dir "$work/runs/$1" --set "data.cache=$work/$1"
        --set "data.train=$2" --set train.max_steps=5)
}
for files in packed large.csv; do
    large "$files-1" $files
    expect_exit 0 "one process reads $files" "${train[@]}"
    large "$files-3" $files
    expect_exit 0 "so do three workers" ranks 4 "${train[@]}" --servers 1
    same "  a share each" 2 "$(shares)"
    same "  to the same prepared files" "$(prepared "$files-1")" "$(prepared "$files-3")"
    same "  and nothing else" "$(ls "$files-1")" "$(ls "$files-3")"
done
want=$(prepared large.csv-1)
alone=(ranks 4 "$MTPS" data prepare -c small.yaml --set data.cache=alone)
expect_exit 0 "three workers prepare without training" "${alone[@]}" --set data.train=large.csv
same "  a share each" 2 "$(shares)"
same "  to the same prepared files" "$want" "$(prepared alone)"
same "  and statistics" "$(cat large.csv-1/*.statistics | cksum)" "$(cat alone/*.statistics | cksum)"
same "  which one of them names" 2 "$(wc -l <"$out")"
truncate -s -9 packed/2.csv.gz
expect_error 65 'packed/2.csv.gz: the compressed file is truncated' "damage in a share ends them all" "${alone[@]}" --set data.train=packed
expect_exit 0 "one process scores them" "$MTPS" predict --ckpt runs/large.csv-1 --input large.csv --keep pad -o 1.csv
expect_exit 0 "and two workers" ranks 3 "$MTPS" predict --ckpt runs/large.csv-3 --input large.csv --keep pad -o 3.csv --servers 1
same "  a share each" 1 "$(shares)"
check "  alike" cmp 1.csv 3.csv

large blind large.csv
expect_exit 0 "only the leader sees the raw files" \
    ranks 3 sh -c '[ "$OMPI_COMM_WORLD_RANK" = "$(cat leader)" ] || cd elsewhere; exec "$@"' _ "${train[@]}" --servers 1
check "  and reads them" grep -q 'the leader parses worker 1.s part of the input itself: .*large.csv' "$err"
same "  to the same prepared files" "$want" "$(prepared blind)"

for line in 10 7000; do
    sed "${line}s/,.*//" large.csv >broken.csv
    large "broken$line" broken.csv
    expect_error 65 "broken.csv:$line:" "a bad row in line $line is named" ranks 3 "${train[@]}" --servers 1 --set data.bad_rows.max=0
    check "  and no share is left" test -z "$(find "broken$line" -name '*.tmp')"
done
finish
