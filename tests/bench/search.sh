#!/usr/bin/env bash
# What --halving saves: 30 draws of two learning rates, the type and the widths, searched with and
# without it. Prints the share of the steps, the processor time of both searches, and the place
# that the winner with --halving has in the full search, by mean AUC on data.valid (1: the same).
#
#   tests/bench/search.sh [kuairand] [census]    (default: both, about 5 minutes of processor time)
#
# MTPS names the program, FULL another one for the full search, such as an older release;
# with KEEP set the studies are not removed. Needs jq.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
command -v jq >/dev/null || { echo "search.sh: jq is missing" >&2; exit 69; }
mtps=$(realpath "${MTPS:-build/release/bin/mtps}")
work=$(mktemp -d "${TMPDIR:-/tmp}/mtps-search-XXXXXX")
[ -n "${KEEP:-}" ] || trap 'rm -rf "$work"' EXIT

search() { # NAME OPTION...: processor time; the result is in NAME.json
    local TIMEFORMAT='%U %S' name=$1
    shift
    {
        time "$mtps" compare "$@" --random 30 --vary model.type=share_bottom,mmoe,cgc \
            --vary train.optimizer.adam.lr=1e-4..3e-2:log --vary "$table_rates" \
            --vary 'model.experts.layers=[16],[32],[64]' --set data.eval=null --on valid \
            --set "data.cache=$work/cache" --set cluster.threads=1 --out "$work/$name" --json \
            >"$work/$name.json" 2>"$work/log"
    } 2>&1 | awk '{ print $1 + $2 }' || { cat "$work/log" >&2; return 1; }
}

measure() { # NAME OPTION...
    local name=$1 halving full
    shift
    search "$name-plan" "$@" --dry-run >/dev/null # prepares the data
    [ -z "${FULL:-}" ] || mtps=$(realpath "$FULL") search "$name-full" "$@" --dry-run >/dev/null
    halving=$(search "$name-halving" "$@" --halving)
    full=$(mtps=$(realpath "${FULL:-$mtps}") search "$name-full" "$@")
    jq -rs --arg name "$name" --argjson halving "$halving" --argjson full "$full" '
        .[0].baseline as $winner
        | (.[1].runs | sort_by(-([.eval[].auc] | add)) | map(.cell) | index($winner) + 1) as $place
        | "\($name): \(100 * .[0].trained | round) % of the steps, \($halving | round) of \($full | round) s"
          + " = \(1000 * $halving / $full | round / 10) % of the processor time, winner in place \($place)"
        ' "$work/$name-halving.json" "$work/$name-full.json"
}

[ $# -gt 0 ] || set -- kuairand census
for data; do
    case $data in
    kuairand)
        table_rates=tables.default.optimizer.adagrad.lr=0.003..0.3:log
        measure kuairand -c configs/kuairand-best.yaml --set 'data.valid={where: "date == 20220503"}'
        ;;
    census)
        table_rates=tables.default.optimizer.adam.lr=0.003..0.3:log
        measure census -c configs/census-mmoe.yaml --set train.epochs=3
        ;;
    *) echo "search.sh: '$data' is neither kuairand nor census" >&2; exit 64 ;;
    esac
done
