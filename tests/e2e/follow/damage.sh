#!/usr/bin/env bash
# A job builds no checkpoint or version on a damaged file.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/follow/follow_lib.sh"
need python3

flip() { printf damage | dd of="$1" bs=1 seek=100 conv=notrunc status=none; }
shorten() { truncate -s -100 "$1"; }
newest() { find "$1/checkpoints" -maxdepth 1 -name 'step-*' | sort | tail -n 1; }
is_full() { ! grep -q '"base"' "$1/MANIFEST.json"; }
kind() { if is_full "$(newest "$1")"; then echo full; else echo increment; fi; }
full_of() { grep -L '"base"' "$1"/checkpoints/step-*/MANIFEST.json | tail -n 1 | xargs dirname; }
chain=(--set checkpoint.increments=50 --set checkpoint.increments_share=10)
sparse='sparse-00000-of-00001.h5'

# ---- before a resume, in bytes of a large file that loading does not read
log_rows 1 3000 >large.csv
large=("$MTPS" train -c job.yaml --set data.train.files=large.csv --set tables.row.dim=512 "${chain[@]}" --run-dir large)
expect_exit 75 "a run with a large checkpoint" "${large[@]}" --until 20
expect_exit 75 "  is resumed" "${large[@]}" --until 21
same "  and builds on it" increment "$(kind large)"
base=$(full_of large)
flip "$base/$sparse"
expect_exit 75 "a resume after damage between the rows" "${large[@]}" --until 22
check "  names the file" grep -q "is a full one: $base/$sparse: changed" "$err"
check "  marks it for retention" test -e "$base/SKIPPED"
expect_exit 0 "  and leaves a sound checkpoint" "$MTPS" ckpt verify "$(newest large)"

# ---- HDF5 cuts a file that it opened for writing to the length in its superblock
hdf5_length() { od -An -tu8 -j 28 -N 8 "$1" | tr -d ' '; }
same "the index lies inside the HDF5 data" "$(stat -c %s "$base/$sparse")" "$(hdf5_length "$base/$sparse")"
python3 - "$base/$sparse" <<'PYTHON'
import sys
with open(sys.argv[1], "r+b") as f:  # what remains of a file of release 0.5.0
    end = f.seek(-16, 2) + 16 - 8 * int.from_bytes(f.read(8), "little")
    f.truncate(end)
    f.seek(28)
    f.write(end.to_bytes(8, "little"))
PYTHON
expect_error 66 'h5py.*cut off the index' "an index that was cut off is explained" "$MTPS" ckpt verify "$base"

# ---- while a job runs
{ echo item,brand && seq 0 82 | sed 's/.*/i&,b&/'; } >items.csv
sed -i 's/^data: .*/data: {train: {files: logs}, joins: [{files: items.csv, key: item}]}/; s/\[user, item\]/[user, item, brand]/' job.yaml
log_rows 1 1500 >asked.csv
passes=0
has_commits() { [ "$(grep -c 'committed step' live.log)" -ge "$1" ]; }
next_pass() {
    passes=$((passes + 1))
    deliver "$((100 + passes)).csv" $((passes * 128 - 127)) $((passes * 128))
    err=live.log until_true test -d "out/$passes"
    until_true has_commits "$passes"
}
oldest_part() { # MEMBER of the newest version's header
    echo "out/parts/$(grep -oE "\"$1\": \[[^]]*" "out/$passes/model.mtps" | grep -oE '[0-9a-f]{32}' | tail -n 1).mtps"
}
is_sound() { # SENTENCE
    expect_exit 0 "$1: the next checkpoint is sound" "$MTPS" ckpt verify "$(newest live)"
    same_bytes "  and the next version has its scores" <("$MTPS" predict -q --ckpt "$(newest live)" -i asked.csv) \
        <("$MTPS" predict -q --bundle "out/$passes" -i asked.csv)
}
out=live.out err=live.log in_background "${follow[@]}" "${chain[@]}" --set 'checkpoint.every=1 steps' --run-dir live --publish out
next_pass
touch live/checkpoints/step-*/* out/parts/*.mtps
next_pass
same "touched files are still built on" increment "$(kind live)"
check "  also by versions" grep -q 'version=2 .*changed_rows' live.log
for harm in flip shorten rm; do
    base=$(full_of live)
    for file in "$base/$sparse" "$(oldest_part row_parts)" "$(oldest_part side_parts)"; do $harm "$file"; done
    next_pass
    is_sound "$harm"
done

# A write to a mapped page that is dirty already leaves the file's times alone, as a failing disk does.
mkfifo go
base=$(full_of live)
python3 - "$base/dense.h5" "$(oldest_part side_parts)" <<'PYTHON' &
import mmap, os, sys
maps = [mmap.mmap(os.open(path, os.O_RDWR), 0) for path in sys.argv[1:]]
for bit in (0, 1):
    for m in maps:
        m[100] ^= bit
    open(f"wrote{bit}", "w").close()
    if not bit:
        open("go").read()
PYTHON
children+=($!)
until_true test -e wrote0
next_pass
echo >go
until_true test -e wrote1
sleep 2.5 # until the periodic check is due
next_pass
next_pass
is_sound "silent damage"
stop TERM

# ---- while a new configuration waits for its first pass
earlier=(--set data.train.files=logs/few --set 'checkpoint.every=1 steps')
changed=("${earlier[@]}" --set train.batch_size=64)
deliver few/1.csv 1 128
deliver few/2.csv 129 256
expect_exit 0 "a job with two checkpoints" "${catch_up[@]}" "${earlier[@]}" --run-dir before
cp -r before intact
deliver few/3.csv 257 384
expect_exit 0 "  gets another batch size" "${catch_up[@]}" "${changed[@]}" --run-dir intact
has_learnt_or_ended() { has_pass "$1" 3 || ! kill -0 "$job" 2>/dev/null; }
for harm in rm flip; do
    cp -r before $harm
    rm logs/few/3.csv
    out=live.out err=$harm.log in_background "${follow[@]}" "${changed[@]}" --run-dir $harm
    until_true grep -q 'the model will be built with the next pass' $harm.log
    $harm "$(newest $harm)/$sparse"
    deliver few/3.csv 257 384
    until_true has_learnt_or_ended $harm
    err=$harm.log check "$harm: the job goes back to the older one" grep -q 'checkpoint step-.* skipped' $harm.log
    stop TERM
    same "  and gets the same model" "$(digest intact)" "$(digest $harm)"
done
finish
