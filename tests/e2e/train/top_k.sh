#!/usr/bin/env bash
# metrics.top_k: ndcg@K and recall@K wherever metrics are given.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
top=(--set 'metrics.top_k=[1, 3]')
figures() { printf '%.6f %.6f\n' "$(json ndcg@3 <"$out")" "$(json recall@3 <"$out")"; }

expect_exit 0 "a training without the key" "$MTPS" train -c small.yaml --json
check "has no ndcg" test "$(grep -c ndcg "$out")" = 0
expect_exit 0 "its scores" "$MTPS" predict --ckpt runs/small --keep user -o scores.csv
# user, score, label of click, ranked within each user
want=$(paste -d, <(cut -d, -f1,2 scores.csv) <(cut -d, -f6 eval.csv) | tail -n +2 |
    LC_ALL=C sort -t, -k1,1 -k2,2gr | awk -F, '
    ++rows[$1] <= 3 { dcg[$1] += $3 / log(1 + rows[$1]); found[$1] += $3 }
    $3 && ++positives[$1] <= 3 { best[$1] += 1 / log(1 + positives[$1]) }
    END {
        for (u in positives) if (positives[u] < rows[u]) {
            n++; ndcg += dcg[u] / best[u]; recall += found[u] / positives[u]
        }
        printf "%.6f %.6f\n", ndcg / n, recall / n
    }')

expect_exit 0 "the key may be added to a run" "$MTPS" train -c small.yaml --json "${top[@]}"
same "figures are those of the definition" "$want" "$(figures)"
check "and are logged" grep -q 'ndcg@1 .*recall@1 .*ndcg@3 .*recall@3 .*rows' "$err"
expect_exit 0 "eval on two workers" ranks 3 "$MTPS" eval --ckpt runs/small --json "${top[@]}"
same "gives the same" "$want" "$(figures)"
expect_exit 0 "eval by a value" "$MTPS" eval --ckpt runs/small --json --by 'day > 0' "${top[@]}"
same "has them for all rows and for the slice" 6 "$(grep -o '"ndcg@3"' "$out" | wc -l)"

stop=(--set 'data.valid={fraction: 0.2}' --set train.epochs=3)
for metric in ndcg@3 recall@1; do
    expect_exit 0 "early stopping on $metric" "$MTPS" train -c small.yaml --run-dir "$metric" \
        --json "${top[@]}" "${stop[@]}" --set "train.early_stop={task: click, metric: $metric}"
    best=$(grep '"valid"' "$metric/metrics.jsonl" | while read -r line; do
        echo "$(json "$metric" <<<"$line") $(json step <<<"$line")"
    done | LC_ALL=C sort -s -k1,1gr | awk 'NR == 1 { print $2 }')
    check "keeps the step with the highest" grep -q "step-0*$best\"" "$out"
done
want=$(figures)
expect_exit 0 "a bundle" "$MTPS" export --ckpt recall@1 -o bundles
expect_exit 0 "is evaluated" "$MTPS" predict --bundle bundles -o bundle.csv --json
same "as its checkpoint" "$want" "$(figures)"

refused() { expect_error 64 "$1" "refused: $1" "$MTPS" train -c small.yaml "${@:2}"; }
refused 'needs data.group' "${top[@]}" --set data.group=null
refused 'metrics.top_k' --set 'metrics.top_k=[0]'
refused '2 is given twice' --set 'metrics.top_k=[2, 2]'
refused 'at most 8' --set 'metrics.top_k=[1, 2, 3, 4, 5, 6, 7, 8, 9]'
refused 'a K from metrics.top_k' "${top[@]}" "${stop[@]}" --set train.early_stop.metric=ndcg@2
finish
