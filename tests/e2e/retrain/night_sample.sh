#!/usr/bin/env bash
# `mtps retrain` compares the versions on a sample of a very large test.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$TOP/tests/e2e/retrain/night_lib.sh"

log_rows() { # SEED ROWS SIGN: 1 row in 500 has a label for `buy`
    awk -v seed="$1" -v rows="$2" -v sign="$3" 'BEGIN { srand(seed); print "item,click,buy"
        for (n = 0; n < rows; n++) { i = int(rand() * 20)
            printf "%d,%d,%s\n", i, rand() < 0.5 + sign * (i - 10) / 25, n % 500 ? "" : rand() < 0.3 } }'
}
cat >job.yaml <<'YAML'
version: 2
cluster: {threads: 1}
features: [item]
tasks: {click: {label: click}, buy: {label: buy}}
model: {type: lr}
train: {batch_size: 64, lanes: 2, epochs: 2}
YAML
log_rows 1 3000 1 >good.csv && log_rows 2 3000 -1 >bad.csv && log_rows 3 3000 1 >small.csv
log_rows 4 1000000 1 >large.csv
night=("$MTPS" retrain -q job.yaml --runs runs --publish versions)

expect_exit 0 "a night with an ordinary test" "${night[@]}" --json --set data.train=good.csv --test small.csv
same "  has no sample" 0 "$(grep -c sample "$out")"
night+=(--set data.train=bad.csv --test large.csv)
expect_exit 1 "a worse model is refused on a million rows" "${night[@]}" --json
cp "$out" alone.json
check "  of which the text names a sample of half" grep -qE 'a sample of (49|50)[0-9]{4} of the 1000000 test rows' runs/current/comparison.txt
same "  which has all labels of the rare task" 2000 "$(member comparison tasks buy pairs <alone.json)"
expect_exit 1 "and so it is on all rows" "$MTPS" eval runs/current/candidate large.csv --against versions --json
for side in new served; do
    # The losses of single rows spread by less than 1, so 0.004 is four standard errors of this sampling.
    check "  where the $side model has about the same loss" awk -v a="$(member tasks click "$side" <"$out")" \
        -v b="$(member comparison tasks click "$side" <alone.json)" 'BEGIN { exit !(a > 0 && (a - b) ^ 2 < 0.004 ^ 2) }'
done
expect_exit 1 "two workers with two threads" ranks 3 "${night[@]}" --json --servers 1 --set cluster.threads=2
same "  draw the same sample" "$(member comparison <alone.json)" "$(member comparison <"$out")"
finish
