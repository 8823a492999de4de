# What training.sh, blocks.sh and scoring.sh share; sourced, not run. They take [ROUNDS] [DIR]: 5 rounds, and
# build/peers for data and models, which later runs use again. PYTHON has the packages of
# requirements.txt, of which `modules` may name the script's own peers, and MTPS names the program.
# Nothing else should run meanwhile.
# shellcheck shell=bash disable=SC2034 # the scripts use the variables
set -euo pipefail
export LC_ALL=C
peers=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
top=$(cd "$peers/../../.." && pwd)
rounds=${1:-5}
mkdir -p "${2:-$top/build/peers}"
dir=$(realpath "${2:-$top/build/peers}")
mtps=$(realpath "${MTPS:-$top/build/release/bin/mtps}")
python=${PYTHON:-python3}
export PYTHONDONTWRITEBYTECODE=1 PYTHONWARNINGS=ignore
figures=$(mktemp)
trap 'rm -f "$figures"' EXIT

# bf16 is timed where the processor has instructions for it.
instructions=$(grep -m 1 -owE 'amx_bf16|avx512_bf16' /proc/cpuinfo | paste -sd ' ' || true)
precisions=${PRECISIONS:-f32${instructions:+ bf16}}

# Importing the peers would take seconds.
installed='import importlib.util, sys; sys.exit(not all(map(importlib.util.find_spec, sys.argv[1].split(", "))))'
if ! "$python" -c "$installed" "pandas, pyarrow, torch, zstandard, ${modules:-jax, vowpalwabbit}" 2>/dev/null; then
    printf 'error: %s lacks the peers\nhint: pip install -r tests/bench/peers/requirements.txt\n' "$python" >&2
    exit 69
fi
[[ -f $dir/click.npz && -f $dir/blocks.npz ]] || "$python" "$peers/workloads.py" "$dir"

expect_among() { # VARIABLE WORDS KNOWN
    for word in $2; do
        [[ " $3 " != *" $word "* ]] || continue
        echo "error: $1 has '$word', expected some of: $3" >&2
        exit 64
    done
}

number() { sed -nE "s/.*\"$1\": ?([0-9.e+]+).*/\1/p" | tail -n 1; }

note() { # NAME VALUE: a figure of this round
    [ -n "$2" ] || { echo "error: $1 gave no figure" >&2; exit 70; }
    printf '%-32s %s\n' "$1" "$2"
    echo "$1 $2" >>"$figures"
}

values() { awk -v name="$1" '$1 == name { print $2 }' "$figures"; }
middle() { sort -g | awk -v format="$1" '{ v[NR] = $1 } END { if (NR) printf format, v[int((NR + 1) / 2)] }'; }
median() { values "$1" | middle "${2:-%.0f}"; } # NAME [FORMAT]
# A shared machine changes its speed between rounds, so ratios are taken within each.
ratio() { paste <(values "$1") <(values "$2") | awk '$1 && $2 { print $1 / $2 }' | middle %.2f; }

row() { printf '| %s ' "$@" && echo '|'; }
heading() {
    echo "medians of $rounds rounds on $(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | head -n 1), ${instructions:-no bf16 instructions}"
    "$python" -c 'import sys, importlib.metadata as m; print(*(f"{p} {m.version(p)}" for p in sys.argv[1:]), sep=", ")' "$@"
}
