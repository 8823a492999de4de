#!/usr/bin/env bash
# mtps data cache: ls shows the data sets, and clean deletes only what no job uses.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
cache=.cache/mtps
sets() { "$MTPS" data cache ls --json "$@" | grep -oE '"rows": ?[0-9]+' | grep -oE '[0-9]+' | sort -n | xargs; }
bytes() { cat "$cache"/* | wc -c; }
prepare() { "$MTPS" data prepare -c small.yaml --source train --json --set "data.train=$1" | json path; }

expect_exit 0 "ls without a cache" "$MTPS" data cache ls
expect_exit 0 "clean without a cache" "$MTPS" data cache clean
check "  creates none" test ! -e .cache
expect_error 64 'not a duration' "an age that is none" "$MTPS" data cache clean --older-than old
expect_error 64 "options of 'clean'" "a limit for ls" "$MTPS" data cache ls --max-size 1G

# ---- three data sets; the first two share a file
rows 5001 5500 >other.csv
touch -d '40 days ago' "$(prepare '[train.csv, eval.csv]')"
touch -d '10 days ago' "$(prepare train.csv)"
prepare other.csv >/dev/null
same "ls lists each data set" "500 4000 5000" "$(sets)"
same "  and the size of the folder" "$(bytes)" "$("$MTPS" data cache ls --json | json bytes)"
same "  the most recently used first" "500 4000 5000" "$("$MTPS" data cache ls | awk 'NR > 1 && NR < 5 { print $2 }' | xargs)"
same "  also of a folder that is named" "500 4000 5000" "$(cd / && sets --dir "$work/$cache")"

before=$(bytes)
expect_exit 0 "a dry run" "$MTPS" data cache clean --older-than 30d --dry-run --json
freed=$(json freed_bytes <"$out")
same "  deletes nothing" "$before" "$(bytes)"
expect_exit 0 "clean by age" "$MTPS" data cache clean -c small.yaml --older-than 30d
same "  deletes the old data set, as the dry run said" "500 4000, $((before - freed))" "$(sets), $(bytes)"
same "  but not the segment that another one shares" 2 "$(find $cache -name '*.segment' | wc -l)"
expect_exit 0 "clean by size" "$MTPS" data cache clean --max-size $(($(bytes) - 1))
same "  deletes the least recently used" 500 "$(sets)"

# ---- beside running jobs
train=("$MTPS" train -c small.yaml --set data.eval=null --set train.epochs=3 --set 'checkpoint.every=10 steps')
held() { # RUN FAULT: starts a training that waits at this call while `hold` exists
    touch hold
    LD_PRELOAD=$BUILD/tests/libmtps_faults.so FAULTS="$2 hold -1 0;" "${train[@]}" --run-dir "$1" >/dev/null 2>&1 &
    job=$!
    children+=("$job")
}
released() { rm hold && wait "$job"; }
held runs/preparing 'write .segment.'
until_true compgen -G "$cache/*.tmp"
expect_error 77 'a job is preparing data' "clean refuses while a job prepares" "$MTPS" data cache clean
check "  and the job ends well" released

held runs/training 'fsync tmp-step'
until_true compgen -G 'runs/training/checkpoints/.tmp-step*'
check "ls shows which data set a job uses" grep -qE ' 4000 .* in use ' <("$MTPS" data cache ls)
expect_exit 0 "clean beside that job" "$MTPS" data cache clean
same "  keeps only its data set" 4000 "$(sets)"
check "  and the job ends well" released
same "  with the same model" "$(digest runs/preparing)" "$(digest runs/training)"

# ---- damage
segment=$(echo $cache/*.segment)
printf 'damage' | dd of="$segment" bs=1 seek=2000 conv=notrunc status=none
expect_error 66 'the prepared data is damaged' "a damaged page is an error" "${train[@]}" --run-dir runs/damaged
expect_exit 0 "  the next start prepares it again" "${train[@]}" --run-dir runs/damaged
same "  for the same model" "$(digest runs/training)" "$(digest runs/damaged)"
truncate -s -8 "$segment"
expect_exit 0 "a truncated segment is replaced at once" "${train[@]}" --run-dir runs/truncated
same "  for the same model" "$(digest runs/training)" "$(digest runs/truncated)"

# ---- other files in the folder
echo mine | tee $cache/notes.txt $cache/model.h5 >$cache/0123456789abcdef0123456789abcdef.h5
expect_exit 0 "clean without a limit" "$MTPS" data cache clean
same "  deletes all, also the files of earlier releases, but not the user's" "model.h5 notes.txt" "$(cd $cache && echo *)"
finish
