#!/usr/bin/env bash
# A folder of days: a new day's text is read alone, an old one may leave, and the model is the one
# that all days prepared at once give.
. "${TOP:?}/tests/e2e/lib.sh"
need zstd
day() { # NUMBER FIRST-ROW LAST-ROW: written long ago
    mkdir -p "logs/dt=2026-01-0$1"
    rows "$2" "$3" >"logs/dt=2026-01-0$1/part.csv"
    touch -d "2026-01-0$1" "logs/dt=2026-01-0$1/part.csv"
}
rows 50001 51000 >eval.csv
config days | sed -e 's/^  train: .*/  train: logs/' -e '/^  eval:/d' >days.yaml
train() { # SENTENCE RUN option...
    local sentence=$1 run=$2
    shift 2
    expect_exit 0 "$sentence" "$MTPS" train -c days.yaml --set train.max_steps=20 --run-dir "runs/$run" "$@"
}
taken() { grep -oE 'reusing [0-9]+ of [0-9]+ files from the cache' "$err" "$out" | sed -n 1p | cut -d: -f2; }

day 1 1 16000
day 2 16001 17000
train "two days" two
check "are both read" test -z "$(taken)"
day 3 17001 18000
cached() { stat -c '%n %i %y' .cache/mtps/*.{segment,summary}; }
cached >before

# What the sample of the first day does not see can no longer be read.
old=logs/dt=2026-01-01/part.csv
cp -p "$old" whole.csv
check "the first day is larger than the sample" test "$(stat -c %s "$old")" -gt 400000
printf '\n?\n?\n?\n' | dd of="$old" bs=1 seek=18000 conv=notrunc status=none
touch -d 2026-01-01 "$old"
train "a third day" three
same "is read alone" "reusing 2 of 3 files from the cache" "$(taken)"
same "into one new segment" 1 "$(cached | grep -vxFf before | grep -c '\.segment')"
same "and no old file of the cache is rewritten" "$(cat before)" "$(cached | grep -xFf before)"
cp -p whole.csv "$old"
train "all three at once" once --set data.cache=another
same "give the same model" "$(digest runs/once)" "$(digest runs/three)"
rm -r logs/dt=2026-01-01
cached >before
train "without the first day" later
same "nothing is parsed" "$(cat before)" "$(cached)"
train "the last two at once" later-once --set data.cache=another-one
same "give the same model" "$(digest runs/later-once)" "$(digest runs/later)"

# ---- a file's hash is one, whether its rows are read meanwhile or not
rows 1 60000 >plain.csv
gzip -c plain.csv >packed.gz
zstd -qc plain.csv >packed.zst
for file in plain.csv packed.gz packed.zst; do
    check "$file is larger than the sample" test "$(stat -c %s "$file")" -gt 262144
    prepare=("$MTPS" data prepare -c days.yaml --set "data.train=$file" --set "data.cache=of-$file")
    expect_exit 0 "a new file" "${prepare[@]}"
    first=$(stat -c '%n %i' "of-$file"/*.segment)
    touch "$file"
    expect_exit 0 "one that may have changed" "${prepare[@]}"
    same "is found in the cache" "$first" "$(stat -c '%n %i' "of-$file"/*.segment)"
done

# ---- a file that changes under its old size and time
day 1 1 16000
train "the first day is back" back
same "and as it was" "$(digest runs/once)" "$(digest runs/back)"
train "it goes on when all raw files are to be read" back --set train.max_steps=25 --set data.verify=true
printf '\n?\n?\n?\n' | dd of="$old" bs=1 seek=18000 conv=notrunc status=none
touch -d 2026-01-01 "$old"
expect_error 65 'part\.csv' "data.verify reads it" \
    "$MTPS" train -c days.yaml --set data.verify=true --set data.bad_rows.max=0 --run-dir runs/verify
finish
