#!/usr/bin/env bash
# f32 beside bf16: training steps of a deep MMoE and of configs/kuairand-w2.yaml, and the ranking of 200
# candidates of one user, all in turn, with peers where they are.
#
#   tests/bench/precision.sh [ROUNDS] [DIR]      (default: 3 rounds; DIR, default build/precision, keeps data and bundles)
#
# PEERS=DIR of torch_deep.py, torch_mtl.py, prep.py and infer.py adds PyTorch and ONNX Runtime (PYTHON has torch, numpy,
# pandas, onnx and onnxruntime; PEERS_DATA keeps their arrays). MTPS and BENCH_INFER name the programs (bench_infer: a
# build with -DMTPS_TESTS=ON). Nothing else should run: compare figures of one run alone.
# bf16 is timed where the processor has instructions for it, or with PRECISIONS='f32 bf16'.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
rounds=${1:-3}
dir=${2:-build/precision}
build=${BUILD:-build/release}
mtps=$(realpath "${MTPS:-$build/bin/mtps}")
bench=$(realpath "${BENCH_INFER:-$build/bin/bench_infer}")
python=${PYTHON:-python3}
peers=${PEERS:-}
mkdir -p "$dir"
dir=$(realpath "$dir")
export PEERS_DATA=${PEERS_DATA:-$dir/peers}
instructions=$(grep -m 1 -owE 'amx_bf16|avx512_bf16' /proc/cpuinfo | paste -sd ' ' || true)
precisions=${PRECISIONS:-f32${instructions:+ bf16}}
table=$dir/figures
: >"$table"

deep=(-c "$dir/deep/config.yaml" --set "vars.dir=$dir/deep" --set tables.default.dim=16 --set train.batch_size=2048
    --set model.experts.count=4 --set 'model.experts.layers=[256,192,128,64]' --set 'model.towers.layers=[256,192,128,64]')
[ -f "$dir/deep/config.yaml" ] ||
    "$mtps" data synth tasks --id-features 17 --dense 0 --tasks 2 --ids 20000 -n 200000 -o "$dir/deep" >/dev/null
if [ -n "$peers" ] && [ ! -f "$PEERS_DATA/w2.npz" ]; then "$python" "$peers/prep.py" w2 >&2; fi

number() { sed -nE "s/.*\"$1\": ?([0-9.e+]+).*/\1/p" | tail -n 1; }
note() { # NAME VALUE
    printf '%-28s %s\n' "$1" "$2"
    echo "$1 $2" >>"$table"
}
steps() { # CORES PRECISION option...: samples/s, over 3 s like PyTorch
    local cores=$1 precision=$2
    shift 2
    taskset -c "0-$((cores - 1))" "$mtps" bench step -q --json --rounds 6 "$@" --set "data.cache=$dir/cache" \
        --set "cluster.threads=$cores" --set "train.precision=$precision" 2>/dev/null | number samples_per_s
}
torch() { # CORES SCRIPT option...: samples/s
    local cores=$1 script=$2
    shift 2
    taskset -c "0-$((cores - 1))" "$python" "$peers/$script" --threads "$cores" "$@" | number sps
}

# ---- bundles, and requests of one user with 200 candidates
candidates=200
shared='user_id,user_active_degree,is_lowactive_period,is_live_streamer,is_video_author,*_range,onehot_feat*'
if [ ! -d "$dir/shared" ]; then
    "$mtps" train -q -c configs/kuairand-w2.yaml --set "data.cache=$dir/cache" --set data.eval=null --run-dir "$dir/w2" >/dev/null 2>&1
    "$mtps" export --ckpt "$dir/w2" -o "$dir/plain" --version 1 --with-joins >/dev/null
    "$mtps" export --ckpt "$dir/w2" -o "$dir/projected" --version 1 --with-joins --project --shared "$shared" >/dev/null
    "$mtps" export --ckpt "$dir/w2" -o "$dir/shared" --version 1 --with-joins --shared "$shared" >/dev/null
fi
zstd -dcq datasets/kuairand-pure/log_standard*.csv.zst | tr -d '"' | awk -F, -v OFS=, -v n=$candidates '
    NR == 1 { for (i = 1; i <= NF; i++) if ($i == "user_id") user = i; print; next }
    $1 == "user_id" || rows == 40 * n { next }
    { if (rows++ % n == 0) one = $user; $user = one; print }' >"$dir/candidates.csv"
score() { # NAME BUNDLE option...: microseconds of a request, and of 256 rows, with prepared keys
    local name=$1 bundle=$2 out
    shift 2
    out=$(taskset -c 0 "$bench" "$dir/$bundle/1/model.mtps" $candidates "$@" <"$dir/candidates.csv")
    note "rank-$name" "$(grep "keys.batch$candidates" <<<"$out" | number value)"
    [ "$bundle" != plain ] || note "batch-$name" "$(grep keys.batch256 <<<"$out" | number value)"
}

for round in $(seq "$rounds"); do
    echo "round $round"
    for cores in 1 2; do
        for precision in $precisions; do
            option=()
            [ "$precision" = f32 ] || option=(--bf16)
            note "deep-$cores-mtps-$precision" "$(steps $cores "$precision" "${deep[@]}")"
            [ -z "$peers" ] || note "deep-$cores-torch-$precision" "$(torch $cores torch_deep.py --seconds 3 "${option[@]}")"
            if [ "$precision" = bf16 ]; then # faster products favour the gather form
                note "deep-$cores-gather-bf16" "$(steps $cores bf16 "${deep[@]}" --form gather)"
            fi
            [ $cores = 2 ] || continue
            note "w2-2-mtps-$precision" "$(steps 2 "$precision" -c configs/kuairand-w2.yaml)"
            [ -z "$peers" ] || note "w2-2-torch-$precision" "$(torch 2 torch_mtl.py --workload w2 --bench 3 "${option[@]}")"
        done
    done
    score plain plain
    score shared shared
    score projected-shared projected
    if [[ $precisions = *bf16* ]]; then
        score plain-bf16 plain bf16
        score shared-bf16 shared bf16
    fi
    if [ -n "$peers" ]; then # it times 256 rows
        onnx=$(taskset -c 0 "$python" -W ignore "$peers/infer.py" | grep onnxruntime | grep '"batch": 256' | number p50)
        note batch-onnx "$onnx"
        note rank-onnx "$(awk -v n=$candidates '{ print $1 * n / 256 }' <<<"$onnx")"
    fi
done

values() { awk -v n="$1" '$1 == n { print $2 }' "$table"; }
middle() { sort -g | awk -v f="$1" '{ v[NR] = $1 } END { if (NR) printf f, v[int((NR + 1) / 2)]; else printf "-" }'; }
median() { values "$1" | middle %.0f; }
# Within each round: a shared machine changes its speed between them.
ratio() { paste <(values "$1") <(values "$2") | awk '$1 && $2 { print $1 / $2 }' | middle %.2f; }
row() {
    printf '%-20s' "$1"
    shift
    printf ' %14s' "$@"
    echo
}
echo "medians of $rounds rounds on $(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | head -n 1), ${instructions:-no bf16 instructions}"
row samples/s "mtps f32" "PyTorch f32" ratio "mtps bf16" "PyTorch bf16" ratio "bf16, gather"
for case in deep-1 deep-2 w2-2; do
    cells=()
    for p in f32 bf16; do
        cells+=("$(median "$case-mtps-$p")" "$(median "$case-torch-$p")" "$(ratio "$case-mtps-$p" "$case-torch-$p")")
    done
    row "$case cores" "${cells[@]}" "$(median "$case-gather-bf16")"
done
row microseconds "$candidates candidates" "ONNX / this" "256 rows"
for case in plain plain-bf16 shared shared-bf16 projected-shared onnx; do
    row "$case" "$(median "rank-$case")" "$(ratio rank-onnx "rank-$case")" "$(median "batch-$case")"
done
