#!/usr/bin/env bash
# Text that a command makes of each file: under mpirun every worker makes a part of it, once.
. "${TOP:?}/tests/e2e/lib.sh"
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
prepared() { (cd "$1" && sha256sum ./*.segment); }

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
rank=$("$TOP/tests/lib/rank.sh") && grep -qx "$rank" leader && exec sh rows.sh "$1"
exit 4
EOF
mine=(--set 'data.command=[sh, mine.sh, "{file}"]')
for leader in 0 1 2; do # servers may have any rank
    echo "$leader" >leader
    run ranks 3 "$MTPS" train "${common[@]}" --servers 1 --run-dir runs/mine --set "data.cache=mine$leader" "${mine[@]}"
    if [ "$code" = 0 ]; then break; fi
done
same "a worker without the program does not matter" "$(digest runs/one)" "$(digest runs/mine)"
finish
