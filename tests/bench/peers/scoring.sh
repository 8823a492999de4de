#!/usr/bin/env bash
# Scoring configs/kuairand-w2.yaml on one thread, in turn with ONNX Runtime, in microseconds a call: one row,
# 256 rows, and the 200 candidates of one user, as whole rows of prepared keys and through mtps_rank.
#
#   tests/bench/peers/scoring.sh [ROUNDS] [DIR]         rounds.sh has the settings
#
# BENCH_INFER names bench_infer, which a build with -DMTPS_TESTS=ON has beside mtps.
# WORKLOADS chooses among `rows` (1 and 256), `candidates` (whole rows) and `ids` (mtps_rank).
modules='onnx, onnxruntime'
# shellcheck source=tests/bench/peers/rounds.sh
. "$(dirname "${BASH_SOURCE[0]}")/rounds.sh"
bench=$(realpath -e "${BENCH_INFER:-${mtps%/*}/bench_infer}")
workloads=${WORKLOADS:-rows candidates ids}
expect_among WORKLOADS "$workloads" "rows candidates ids"
runs() { [[ " $workloads " == *" $1 "* ]]; }
candidates=200
user_features='user_id,user_active_degree,is_lowactive_period,is_live_streamer,is_video_author,*_range,onehot_feat*'
cd "$top"

bundle() { # NAME export-option...
    [ -d "$dir/$1" ] || "$mtps" export --ckpt "$dir/run" -o "$dir/$1" --version 1 --with-joins "${@:2}" >/dev/null
}
"$mtps" train -q -c configs/kuairand-w2.yaml --set "data.cache=$dir/cache" --set data.eval=null --run-dir "$dir/run" >/dev/null 2>&1
bundle plain
! runs rows || bundle projected --project
! runs candidates || bundle shared --shared "$user_features"
[ -f "$dir/w2.onnx" ] || "$python" "$peers/onnx_score.py" "$dir"

# The evaluation rows, and the same with one user for each 200 rows.
zstd -dcq datasets/kuairand-pure/log_standard*.csv.zst | tr -d '"' | awk -F, 'NR == 1 || $3 > 20220503' >"$dir/rows.csv"
awk -F, -v OFS=, -v n=$candidates 'NR > 1 { if ((NR - 2) % n == 0) user = $1; $1 = user } NR <= 40 * n + 1' \
    "$dir/rows.csv" >"$dir/candidates.csv"

onnx_times() { taskset -c 1 "$python" "$peers/onnx_score.py" "$dir" "$@"; } # SIZE...
score() { # BUNDLE
    local out input size
    out=$(taskset -c 1 "$bench" "$dir/$1/1/model.mtps" <"$dir/rows.csv")
    for input in keys texts; do
        for size in 1 256; do note "$1-$input-$size" "$(grep -w "$input.batch$size" <<<"$out" | number value)"; done
    done
}
rows_of_user() { # BUNDLE PRECISION
    note "rank-$1-$2" "$(taskset -c 1 "$bench" "$dir/$1/1/model.mtps" $candidates "$2" \
        <"$dir/candidates.csv" | grep -w "keys.batch$candidates" | number value)"
}
rank() { # PRECISION
    local out
    out=$(taskset -c 1 "$bench" "$dir/plain/1/model.mtps" $candidates "$1" video_id <"$dir/rows.csv")
    note "rank-ids-$1" "$(grep -w "rank.batch$candidates" <<<"$out" | number value)"
    note "rank-ids-uncached-$1" "$(grep -w "rank_uncached.batch$candidates" <<<"$out" | number value)"
}

for round in $(seq "$rounds"); do
    echo "round $round"
    if runs rows; then
        score plain
        score projected
        mapfile -t onnx < <(onnx_times 1 256)
        note onnx-1 "${onnx[0]:-}"
        note onnx-256 "${onnx[1]:-}"
    fi
    runs candidates || runs ids || continue
    note rank-onnx "$(onnx_times $candidates)"
    for precision in $precisions; do
        ! runs ids || rank "$precision"
        ! runs candidates || rows_of_user plain "$precision"
        ! runs candidates || rows_of_user shared "$precision"
    done
done

heading onnxruntime
! runs rows || row "" "1 row" "ONNX Runtime / this" "256 rows" "ONNX Runtime / this"
for case in onnx {plain,projected}-{keys,texts}; do
    ! runs rows || row "$case" "$(median "$case-1" %.1f)" "$(ratio onnx-1 "$case-1")" "$(median "$case-256")" "$(ratio onnx-256 "$case-256")"
done
[ -z "$(values rank-onnx)" ] || row "" "$candidates candidates" "ONNX Runtime / this"
for case in onnx {plain,shared,ids-uncached,ids}-{f32,bf16}; do
    [ -z "$(values "rank-$case")" ] || row "$case" "$(median "rank-$case")" "$(ratio rank-onnx "rank-$case")"
done
