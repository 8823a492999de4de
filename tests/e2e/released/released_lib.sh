# Helpers for the tests of what releases stored. The head of released.sh describes the archives.
# shellcheck shell=bash disable=SC2154 # work: lib.sh

unpack() { # N: enters a fresh copy of that archive
    mkdir "$work/$1" && cd "$work/$1" && tar -xmf "$TOP/tests/e2e/released/stored/$1".tar.*
}

# close A B: two csv files of at least 20 rows have the same texts, and numbers within 1e-6.
close() {
    local lines
    lines=$(wc -l <"$1") && [ "$lines" = "$(wc -l <"$2")" ] && paste -d, "$1" "$2" | awk -F, '
        function differ(a, b) { return a == a + 0 && b == b + 0 ? (a - b) ^ 2 > 1e-12 : a "" != b "" }
        { n = NF / 2; if (n != int(n)) bad = 1 }
        { for (i = 1; i <= n; i++) if ($i == "" || $i ~ /nan/ || differ($i, $(i + n))) bad = 1 }
        END { exit bad || NR <= 20 }'
}

scores() { # SENTENCE EXPECTED.csv predict-option...
    local sentence=$1 expected=$2
    shift 2
    rm -f got.csv
    run "$MTPS" predict "$@" -o got.csv
    check "$sentence" close got.csv "$expected"
}

# The same for a run that has learnt since, and so has gained factors on its odds.
scores_but_factors() { # SENTENCE EXPECTED.csv RUN predict-option...
    rm -f got.csv
    run "$MTPS" predict "${@:4}" -o got.csv
    without_factors "$3" click like <got.csv >plain.csv
    check "$1, but for its factors" close plain.csv "$2"
}

lists() { # SENTENCE EXPECTED.csv BUNDLE [OPTION...]
    rm -f got.csv
    run "$MTPS" recommend --top-k 5 "${@:3}" -i users.csv -o got.csv
    check "$1" close got.csv "$2"
}

outcomes() { # prints the verdicts of runs/stream, as in "7 learnt 1 set aside"
    "$MTPS" passes list runs/stream --json | grep -oE '"outcome": ?"[a-z ]*"' | cut -d'"' -f4 | uniq -c | xargs
}
