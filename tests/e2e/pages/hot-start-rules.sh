# docs/spec/hot-start-rules.md: old tasks keep their scores, to the byte.
# shellcheck shell=bash disable=SC2154 # work: lib.sh
before() { few_rows; }

after() {
    local name
    for name in click long_view finish; do
        same "the old task $name has the same bytes before the first step" \
            "$(column "$name" old.csv | checksum)" "$(column "$name" new.csv | checksum)"
    done
    check "there are scores" test "$(wc -l <old.csv)" -gt 1000
}

column() { # NAME FILE
    awk -F, -v name="$1" 'NR == 1 { for (i = 1; i <= NF; i++) if ($i == name) at = i } at { print $at }' "$2"
}
