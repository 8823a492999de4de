#!/usr/bin/env bash
# many_passes.sh N: over N passes with new ids, eviction and publishing, the memory, the disk and
# the descriptors of a job level off. The second half is compared with the first.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/follow/follow_lib.sh
. "$TOP/tests/e2e/follow/follow_lib.sh"

n_passes=${1:?the number of passes}
# The job samples up to 262,144 learnt rows. That limit must be reached well within the first half.
rows=$((800000 / n_passes))
in_background "${follow[@]}" --run-dir run --publish versions --set tables.default.evict.max_rows=4096 \
    --set follow.checkpoint_passes=$((n_passes / 20)) --set follow.journal_size=$((n_passes * 100))

has_trained() { grep -q "pass $1: " "$err"; }

# Files come in 20 groups, and are deleted once they have been trained on.
for group in $(seq 20); do
    last=$((group * n_passes / 20))
    first=$(((group - 1) * n_passes / 20 + 1))
    mkdir group
    log_rows $((first * rows)) $(((last + 1) * rows - 1)) |
        awk -F, -v rows=$rows 'NR == 1 { header = $0; next }
            $1 % rows == 0 { close(file); file = "group/" $1 / rows ".csv"; print header >file } { print >file }'
    # The files of a deleted subfolder are remembered until they are old.
    touch -d '2 years ago' group/*
    mv group "logs/$group"
    until_true has_trained $last
    until_true is_idle run
    rm -r "logs/$group"
    echo "$last $(awk '/^RssAnon/ { print $2 }' "/proc/$job/status") $(find "/proc/$job/fd" -mindepth 1 | wc -l)" \
        "$(du -sk --exclude='.tmp-*' run/{checkpoints,passes,journal} versions 2>/dev/null | cut -f1 | xargs)" \
        "$(du -sk --exclude={checkpoints,passes,journal} run | cut -f1)" >>usage
done
stop TERM
same "the job ran until it was stopped" "$code" 75
{ echo "pass memory descriptors checkpoints passes journal versions reports" && cat usage; } | column -t

# levels_off NAME COLUMN SLACK: its peak grows by at most a quarter, and this much.
levels_off() {
    check "$1 levels off" awk -v c="$2" -v slack="$3" '{ half = NR > 10; if ($c > peak[half]) peak[half] = $c }
        END { exit !(peak[1] <= 1.25 * peak[0] + slack) }' usage
}
levels_off "memory" 2 4096
levels_off "the number of descriptors" 3 4
levels_off "the size of checkpoints" 4 1024
levels_off "the size of kept passes" 5 0
levels_off "the size of the journal" 6 16
levels_off "the size of versions" 7 1024
finish
