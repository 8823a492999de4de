#!/usr/bin/env bash
# A server follows deltas, deleted ids included, without a restart. They are exported from a chain of checkpoints
# whose links are so large that they are checked as they are read.
. "${TOP:?}/tests/e2e/lib.sh"
need_server
small_data
awk -F, -v OFS=, 'NR > 1 { $2 = "u" NR } 1' train.csv >many.csv
head -n 300 many.csv >asked.csv
awk -F, 'NR > 1 { printf "%s{\"day\":\"%s\",\"user\":\"%s\",\"item\":\"%s\",\"tags\":\"%s\",\"price\":\"%s\"}", (NR > 2 ? "," : "{\"instances\":["), $1, $2, $3, $4, $5 }
         END { print "]}" }' asked.csv >asked.json
of_step() { printf 'runs/small/checkpoints/step-%012d' "$1"; }
serves() { curl -sf -m 20 "$url/v2/models/small/versions/$1/ready"; }

expect_exit 75 "a run that evicts rows" "$MTPS" train -c small.yaml --set data.train=many.csv --set tables.user.dim=1024 \
    --set tables.user.evict.max_rows=3072 --set 'checkpoint={every: 10 steps, increments: 4, increments_share: 10}' --until 30
check "(its last link is large)" test "$(stat -c %s "$(of_step 30)"/sparse*)" -gt $((8 << 20))
expect_exit 0 "its first checkpoint is exported" "$MTPS" export --ckpt "$(of_step 10)" -o versions
"$MTPS" serve --port 0 --json --bundle versions --poll 1 >serve.out 2>serve.err </dev/null &
children+=("$!")
until_true grep -q '"url"' serve.out
url=$(json url <serve.out)
for step in 20 30; do
    run "$MTPS" ckpt diff "$(of_step $((step - 10)))" "$(of_step $step)"
    check "ids are deleted until step $step" grep -qE 'user .* removed [1-9]' "$out"
    expect_exit 0 "  a delta" "$MTPS" export --ckpt "$(of_step $step)" -o versions --delta-from versions/$((step - 10))
    until_true serves $step
    run "$MTPS" predict --ckpt "$(of_step $step)" --data asked.csv -o want.jsonl --format jsonl
    same "  is served with the checkpoint's scores" "{\"predictions\":[$(paste -sd , want.jsonl)]}" \
        "$(curl -s -m 60 -H 'Content-Type: application/json' --data-binary @asked.json "$url/v1/models/small:predict")"
done
mkdir late
cp -r versions/10 versions/30 late
"$MTPS" serve --port 0 --json --bundle late --poll 1 >late.out 2>late.err </dev/null &
children+=("$!")
until_true grep -q '"url"' late.out
url=$(json url <late.out)
check "a delta without its base is refused" grep -q 'version 30 cannot be loaded.*its base, version 20' late.err
for thread in /proc/"$!"/task/*; do kill -HUP "${thread##*/}"; done # whichever thread gets it, the server survives
cp -r versions/20 late
until_true serves 30
truncate -s 0 late/*/model.mtps
same "and served once the base arrives, whatever happens to the files then" "{\"predictions\":[$(paste -sd , want.jsonl)]}" \
    "$(curl -s -m 60 -H 'Content-Type: application/json' --data-binary @asked.json "$url/v1/models/small:predict")"
printf damage | dd of="$(of_step 20)/sparse-00000-of-00001.h5" bs=1 seek=3000000 conv=notrunc status=none
expect_error 66 'step-0*20/sparse.*changed' "damage in a link gives no delta" \
    "$MTPS" export --ckpt "$(of_step 30)" -o versions --delta-from versions/10 --version 31
same "(nothing is left)" "10 20 30" "$(find versions -mindepth 1 -maxdepth 1 -printf '%f\n' | sort | xargs)"
expect_error 66 'step-0*20/sparse.*changed' "and no digest" "$MTPS" ckpt digest "$(of_step 30)"
finish
