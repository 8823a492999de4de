#!/usr/bin/env bash
# How long mtps_rank takes for 200 candidates from ids and a time, over the same model without the
# states of its counters, to which the caller sends all their values: as numbers, and with
# fractions as short texts.
#
#   tests/bench/rank_counters.sh [ROWS]      (of the synthetic log; default: 1000000)
#
# MTPS and BENCH_INFER name the programs (bench_infer: a build with -DMTPS_TESTS=ON). Nothing else should run.
set -euo pipefail
export LC_ALL=C
top=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
rows=${1:-1000000}
build=${BUILD:-$top/build/release}
mtps=$(realpath "${MTPS:-$build/bin/mtps}")
bench=$(realpath "${BENCH_INFER:-$build/bin/bench_infer}")
work=$(mktemp -d)
[ -n "${KEEP:-}" ] || trap 'rm -rf "$work"' EXIT
cd "$work"
ln -s "$top/configs" "$top/datasets" .

# measure NAME LOG OPTION...: the requests are the log's rows in another order, a minute after its end.
measure() {
    local name=$1 log=$2
    "$mtps" train -q --run-dir "$name/run" "${@:3}" >"$name.log" 2>&1 || { cat "$name.log" >&2; exit 1; }
    "$mtps" export -q "$name/run" -o "$name/ids" --with-joins --with-counters >/dev/null
    "$mtps" export -q "$name/run" -o "$name/sent" --with-joins --without-counters >/dev/null
    awk -F, -v OFS=, 'BEGIN { srand(1) } FNR == 1 { for (i = 1; i <= NF; i++) if ($i == "time_ms") t = i; if (NR == 1) print; next }
        NR == FNR { n++; if ($t > end) end = $t; next }
        rand() * n < 60000 { $t = sprintf("%.0f", end + 60000 + FNR); print }' "$log" "$log" >"$name/rows.csv"
    "$bench" "$name/ids" 200 f32 video_id "$name/sent" <"$name/rows.csv" | awk -F'[:,"]+' -v name="$name" '
        /rank_ids/ { ids = $5 } /rank_sent/ { sent = $5 } /rank_texts/ { texts = $5 }
        END { printf "%s: %.0f us from ids; ratio %.2f to numbers sent, %.2f to texts sent\n", name, ids, ids / sent, ids / texts }'
}

cat >counters.yaml <<'YAML'
version: 2
data:
  time: time_ms
  counters:
    - {name: shown_now, of: user_id, gap: 30 min}
    - {name: user_rate, of: user_id, mean: is_click}
    - {name: last_clicked, of: user_id, last: 50, value: video_id, where: is_click}
    - {name: video_shown, of: video_id}
    - {name: video_rate, of: video_id, mean: is_click, half_life: 1 d, delay: 5 min}
    - {name: video_today, of: video_id, window: 1 d}
    - {name: seen_before, of: [user_id, video_id]}
features:
  - {names: [shown_now, user_rate, video_shown, video_rate, video_today, seen_before], kind: dense, transform: [log1p, standardize]}
  - {name: last_clicked, split: " ", table: video_id, pool: mean}
YAML
printf 'version: 2\ninclude: [configs/kuairand-best.yaml, counters.yaml]\n' >best.yaml
cat >synthetic.yaml <<'YAML'
version: 2
include: counters.yaml
data: {train: synthetic.csv}
features: [{names: [user_id, video_id]}]
tasks: {click: {label: is_click}}
model: {type: dnn, bottom: {layers: [128, 64]}}
YAML
awk -v n="$rows" 'BEGIN { srand(1); print "user_id,video_id,time_ms,is_click"
    for (i = 0; i < n; i++) printf "%d,%d,%.0f,%d\n", rand() * n / 50, rand() ^ 3 * n / 5, 1.7e12 + i * 3e8 / n, rand() < 0.3 }' >synthetic.csv
zstd -dc datasets/kuairand-pure/log_standard*.zst >kuairand.csv

measure kuairand-best kuairand.csv -c best.yaml
measure kuairand-histories kuairand.csv -c configs/kuairand-histories.yaml --set train.epochs=1 --set pretrain.epochs=1
measure synthetic synthetic.csv -c synthetic.yaml
