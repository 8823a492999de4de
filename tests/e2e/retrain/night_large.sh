#!/usr/bin/env bash
# A model whose checkpoint is too large to be verified in advance is read once, and its damage is still found.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$TOP/tests/e2e/retrain/night_lib.sh"

model | sed 's/^tasks:/tables: {user: {dim: 1024}}\n&/; s/layers: \[8\]/layers: [2]/; s/batch_size: 64/batch_size: 512/' >job.yaml
day 1 4500 | awk -F, -v OFS=, 'NR > 1 { $2 = "u" NR } 1' >1.csv
for d in 2 3 4; do day $d 600 >$d.csv; done
night() { # DAY [OPTION...], on $on if that is set
    "${on[@]}" "$MTPS" retrain -q job.yaml --hot --json --runs runs --publish versions --set guard.tolerance=1 \
        --set "data.train=$1.csv" --test $(($1 + 1)).csv "${@:2}"
}
# Each rank leaves its counts of bytes in io.RANK.
counting=(bash -c '"$@" && cat /proc/$$/io >"io.${OMPI_COMM_WORLD_RANK:-${PMI_RANK:-0}}"' -)
reads_less_than() { # CHECKPOINTS RUN
    awk -v most="$1" -v size="$(cat "$2"/checkpoints/step-*/sparse-* | wc -c)" '$1 == "rchar:" { n += $2 }
        END { exit !(n > 0 && n < most * size) }' io.*
}
restore() { rm -rf runs versions && cp -a saved/* .; }
spoil() { # RUN: the size of its file stays
    local files=("$1"/checkpoints/step-*/sparse-*)
    printf damage | dd of="${files[0]}" bs=1 seek=$(($(stat -c %s "${files[0]}") / 4)) conv=notrunc status=none
}
outcome() { echo "$(json run <"$out") $(digest runs/served) $(grep -c 'no whole checkpoint' "$err")"; }

on=()
expect_exit 0 "the first night" night 1
mkdir saved && cp -a runs versions saved
expect_exit 0 "a night that skips a day" night 3
without_second=$(digest runs/served) alone=$(member comparison <"$out")

restore
on=(ranks 3 "${counting[@]}")
expect_exit 0 "the same on two workers and a server" night 3 --servers 1
same "  has the same comparison" "$alone" "$(member comparison <"$out")"
if [ -s io.0 ]; then check "  and reads the checkpoint once" reads_less_than 1.4 runs/run-1; fi

on=()
restore
expect_exit 0 "the second night" night 2
rm -r saved && mkdir saved && cp -a runs versions saved
spoil runs/run-2
expect_exit 0 "the night after its embedding rows were damaged" night 3
same "  starts from the run before, and says so" "runs/run-3 $without_second 1" "$(outcome)"
restore && spoil runs/run-2
expect_exit 0 "so does a night that keeps only one run" night 3 --keep 1
same "  with the same model" "runs/run-3 $without_second 1" "$(outcome)"
restore && spoil runs/run-2
expect_exit 75 "such a night stops" night 3 --until 1
expect_exit 0 "  and resumes" night 3
same "  in the same run" "runs/run-3 $without_second 0" "$(outcome)"

on=(ranks 3)
restore && spoil runs/run-2
expect_exit 0 "several ranks begin again too" night 3 --servers 1
same "  with the same model" "runs/run-3 $without_second 1" "$(outcome)"
on=()
restore && spoil runs/run-1 && spoil runs/run-2
expect_exit 0 "a night without any whole run" night 3 --force
check "  trains from scratch" grep -q 'starts from no earlier run' "$err"

restore
expect_error 78 . "a hot start that is refused for another reason" night 3 --set 'hot_start={mode: all, rename: {nothing: user}}'
check "  is not tried again" test ! -e runs/run-4

expect_exit 0 "a run with a holdout" "$MTPS" train job.yaml --run-dir held --set data.train=1.csv --set 'data.holdout=newest(ts, 0.1)'
rm -f io.*
expect_exit 0 "is evaluated on three ranks" ranks 3 "${counting[@]}" "$MTPS" eval held --servers 1
if [ -s io.0 ]; then check "  which read its first training once" reads_less_than 1.4 held/holdout; fi
cp -a held other && truncate -s -1 other/holdout/checkpoints/step-*/dense.h5
expect_error 66 'holdout' "damage in its dense weights is reported" "$MTPS" eval other
spoil held/holdout
expect_error 66 'holdout' "damage in that training is reported" "$MTPS" eval held
finish
