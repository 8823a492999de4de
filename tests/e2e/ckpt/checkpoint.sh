#!/usr/bin/env bash
# ckpt ls, show, verify, digest: read-only, without MPI, on good and bad files.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
expect_exit 0 "a model on two servers" ranks 4 "$MTPS" train -c small.yaml --servers 2 --set 'checkpoint.every=[10 steps]'
expect_exit 0 "the same in one process" "$MTPS" train -c small.yaml --run-dir runs/one
run_dir=runs/small
newest=$(find $run_dir/checkpoints -maxdepth 1 -name 'step-*' | sort | tail -n 1)

expect_exit 0 "ckpt ls" "$MTPS" ckpt ls $run_dir
check "lists every checkpoint" test "$(grep -c 'step' "$out")" -ge 3
expect_exit 0 "ckpt show" "$MTPS" ckpt show "$newest"
check "names tables" grep -q 'user' "$out"
check "and tensors" grep -q 'tower/click/layer0/w' "$out"
expect_exit 0 "ckpt digest" "$MTPS" ckpt digest "$newest" --json
same "of a checkpoint and of its run directory are equal" "$(json digest <"$out")" "$(digest $run_dir)"
same "and do not depend on the number of servers" "$(digest runs/one)" "$(digest $run_dir)"
expect_exit 0 "ckpt verify" "$MTPS" ckpt verify "$newest"
if have h5dump; then
    for file in "$newest"/*.h5; do
        expect_exit 0 "h5dump reads $(basename "$file")" h5dump -H "$file"
    done
fi

damage() { # FILE OFFSET: flip bits of one byte in a copy of the checkpoint
    rm -rf copy && cp -r "$newest" copy
    local byte
    byte=$(od -An -tu1 -j "$2" -N1 "copy/$1" | tr -d ' ')
    printf "\\$(printf %03o $((byte ^ 255)))" | dd of="copy/$1" bs=1 seek="$2" conv=notrunc 2>/dev/null
}
for file in dense.h5 sparse-00000-of-00002.h5 sparse-00001-of-00002.h5 train_state.h5; do
    size=$(stat -c %s "$newest/$file")
    for at in 0 $((size / 3)) $((size - 1)); do
        damage "$file" "$at"
        expect_error 66 "$file" "verify finds a wrong byte at $at of $file" "$MTPS" ckpt verify copy
    done
    rm -rf copy && cp -r "$newest" copy && truncate -s $((size - 1)) "copy/$file"
    expect_error 66 "$file" "and its last byte missing" "$MTPS" ckpt verify copy
    rm -f "copy/$file"
    expect_error 66 "$file" "and all of it missing" "$MTPS" ckpt verify copy
done
damage dense.h5 $(($(stat -c %s "$newest/dense.h5") / 3))
for command in show digest "dump --table user"; do
    # shellcheck disable=SC2086
    expect_error 66 'dense.h5' "ckpt ${command%% *} shows nothing of a checkpoint with a changed file" "$MTPS" ckpt $command copy
done
damage MANIFEST.json 100
expect_error 66 'MANIFEST' "verify finds an edited manifest" "$MTPS" ckpt verify copy
rm copy/MANIFEST.json
expect_error 66 'copy' "a folder without a manifest is no checkpoint" "$MTPS" ckpt verify copy
expect_error 66 'empty-run' "nor is an empty folder" bash -c 'mkdir -p empty-run && exec "$MTPS" ckpt digest empty-run'
expect_error 66 'nowhere' "nor a folder that is not there" "$MTPS" ckpt ls nowhere
expect_exit 0 "ls of a folder of runs has nothing to list" "$MTPS" ckpt ls runs
check "and says why" grep -q 'runs: contains no checkpoint' "$err"
expect_exit 0 "nor has one checkpoint" "$MTPS" ckpt ls "$newest" --json
same "which is an empty list, as of a run without one" '[]' "$(cat "$out")"
# ---- a whole run
expect_exit 0 "verify of a run directory" "$MTPS" ckpt verify $run_dir
same_count "reads every checkpoint" "$(find $run_dir/checkpoints -maxdepth 1 -name 'step-*' | wc -l)" "$(grep -c ': valid' "$out")"
rm -rf hurt && cp -r $run_dir hurt && truncate -s 1000 "hurt/checkpoints/$(basename "$newest")/dense.h5"
expect_error 66 "$(basename "$newest")/dense.h5" "and names the file of a damaged one, be there older valid ones" \
    "$MTPS" ckpt verify hurt
check "with how many there are" grep -q '^hint: 1 of ' "$err"
check "the others are said to be valid" grep -q ': valid' "$out"
expect_error 66 "$(basename "$newest")/dense.h5" "(as JSON)" "$MTPS" ckpt verify hurt/checkpoints --json
same_count "the JSON lists the same" "$(find $run_dir/checkpoints -maxdepth 1 -name 'step-*' | wc -l)" \
    "$(grep -o '"path":"[^"]*step-' "$out" | wc -l)"
check "with the reason" grep -q '"valid":false,"error":"[^"]*dense.h5' "$out"
for command in "ckpt digest hurt" "ckpt show hurt" "eval --ckpt hurt" "predict --ckpt hurt -o scores.csv"; do
    # shellcheck disable=SC2086
    expect_exit 0 "a damaged newest checkpoint is passed over: $command" "$MTPS" $command
    check "and that is said" grep -qE "^warning: .*$(basename "$newest") skipped" "$err"
done
expect_exit 0 "(on several ranks)" ranks 3 "$MTPS" eval --ckpt hurt --servers 1
same "once" 1 "$(grep -c "$(basename "$newest") skipped" "$err")"
mkdir -p $run_dir/checkpoints/.tmp-step-000000099999-a0001-x && touch $run_dir/checkpoints/.tmp-step-000000099999-a0001-x/dense.h5
expect_exit 0 "an unfinished checkpoint" "$MTPS" ckpt ls $run_dir
same "is never the newest" "$(digest $run_dir)" "$(digest runs/one)"

# ---- large ones are read once, so that damage shows while they are loaded
awk -F, -v OFS=, 'NR > 1 { $2 = "u" NR } 1' train.csv >many.csv
large=("$MTPS" train -c small.yaml --set data.train=many.csv --set tables.user.dim=512 --set train.staleness=1
    --set 'checkpoint.every=25 steps')
expect_exit 0 "a run with large checkpoints" "${large[@]}" --run-dir runs/large
last=checkpoints/step-000000000032
file=$last/sparse-00000-of-00001.h5
size=$(stat -c %s runs/large/$file)
if [ -r /proc/self/io ]; then
    bytes=$(bash -c '"$MTPS" eval -q runs/large --set cluster.threads=1 >/dev/null; sed -n "s/^rchar: //p" /proc/$$/io; :')
    check "eval reads its rows once" test "$bytes" -gt $((size / 2)) -a "$bytes" -lt $((size * 3 / 2))
fi
older=$("$MTPS" eval -q runs/large/checkpoints/step-000000000025)
spoil() { printf damage | dd of="$1" bs=1 seek=3000000 conv=notrunc status=none; }
for layout in "" "ranks 4"; do
    rm -rf hurt && cp -r runs/large hurt && spoil hurt/$file
    servers=(${layout:+--servers 2})
    expect_exit 0 "eval passes over a damaged one ${layout}" $layout "$MTPS" eval -q hurt "${servers[@]}"
    same "  for the one before" "$older" "$(cat "$out")"
    expect_error 66 "$file: changed" "  unless it is named" $layout "$MTPS" eval hurt/$last "${servers[@]}"
    expect_exit 0 "  and so does train" $layout "${large[@]}" --run-dir hurt "${servers[@]}"
    same "  which says so" 1 "$(grep -c "${last#*/} skipped" "$err")"
    same "  and comes to the same model" "$(digest runs/large)" "$(digest hurt)"
done
rm -rf hurt && cp -r runs/large hurt && spoil hurt/$file
for step in 27 34; do
    expect_exit 75 "a run that keeps two, to step $step" "${large[@]}" --run-dir hurt --set checkpoint.keep=2 \
        --set train.epochs=9 --until $step
    expect_exit 0 "  counts no skipped one among them" "$MTPS" ckpt verify hurt/checkpoints/step-0000000000$((step == 27 ? 25 : 27))
done
moved=("${large[@]}" --run-dir hurt --set train.epochs=9 --set data.train=./many.csv --until 35)
expect_exit 75 "its files move" "${moved[@]}"
spoil hurt/checkpoints/step-000000000035/sparse-00000*
expect_exit 75 "  and a checkpoint with the old paths replaces a damaged one" "${moved[@]}"
check "  as it says" grep -q 'resumed from .* at step 34' "$err"
head -n 2100 many.csv >some.csv # a little more than whole chunks
some=("${large[@]}" --set data.train=some.csv --run-dir runs/some)
expect_error 74 'needs about' "a full disk is refused" \
    env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS='statvfs checkpoints ENOSPC -1 0;' "${some[@]}"
asked=$(grep -oP 'needs about \K[0-9]+' "$err" | tail -n 1)
expect_exit 0 "  with room it is written" "${some[@]}"
check "  in no more than was asked for" test "$(cat runs/some/checkpoints/step-*/* | wc -c)" -le "$asked"
# Other readers of the checkpoint $1. Each writes to ./made and prints what tells its result.
hot() { ${layout:-} "${large[@]}" --run-dir made --set "hot_start.from=$1" --set train.max_steps=0 --set data.eval=null \
    --set cluster.threads=1 "${@:2}" >/dev/null && json digest <made/checkpoints/step-*/MANIFEST.json; }
hot_part() { hot "$1" --set 'hot_start.exclude=[table/user]'; }
hot_ranks() { layout="ranks 3" hot "$1" --servers 2; }
bundle() { "$MTPS" export --ckpt "$1" -o made >/dev/null && ls made; }
merge() { "$MTPS" ckpt merge "$1" -o made; }
import() { "$MTPS" ckpt import "$1" --table item --csv items.csv -o made; }
dump() { "$MTPS" ckpt dump "$1" --table item -o made && cksum made; }
pipe() { "$MTPS" ckpt dump "$1" --table item; }
differ() { "$MTPS" ckpt diff "$1" "$1" --json | sed 's/.*"steps"//'; }
layout=
pipe runs/large >items.csv
rm -rf hurt && cp -r runs/large hurt && spoil hurt/$file
for reader in hot hot_ranks bundle merge import dump pipe differ; do
    rm -rf made && older=$($reader runs/large/checkpoints/step-000000000025 2>/dev/null </dev/null) && rm -rf made
    expect_error 66 "$file: changed" "$reader refuses a damaged one" $reader hurt/$last
    check "  and prints nothing of it" test ! -s "$out"
    expect_exit 0 "  in a run it takes the one before" $reader hurt
    same "  to the same result" "$older" "$(cat "$out")"
done
rm -rf made && newer=$(hot_part runs/large 2>/dev/null </dev/null) && rm -rf made
expect_exit 0 "a hot start that leaves out the damaged table does not read it" hot_part hurt/$last
same "  and has the same result" "$newer" "$(cat "$out")"
bytes_read() { sed -n 's/^rchar: //p' /proc/$$/io; }
for reader in hot bundle merge dump; do
    [ -r /proc/self/io ] || break
    rm -rf made && before=$(bytes_read)
    run "$reader" runs/large
    same "$reader reads the rows once" 1 $((($(bytes_read) - before + size / 4) / size))
done
for file in hurt/checkpoints/step-*/sparse-00000*; do spoil "$file"; done
expect_error 66 'none of 2 checkpoints' "all are damaged" "${large[@]}" --run-dir hurt
expect_exit 75 "another training" "${large[@]}" --run-dir runs/other --set seed=8 --until 2
cp -r runs/other/checkpoints/step-* hurt/checkpoints
expect_error 78 'cannot replace it: it was trained with other settings' "does not take their place" "${large[@]}" --run-dir hurt
finish
