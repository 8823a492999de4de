# docs/essentials.md: its example runs on few rows, and the keys of its tables exist.
# shellcheck shell=bash
before() { few_rows; }

after() {
    local keys key
    # shellcheck disable=SC2016 # the backquotes are Markdown's
    mapfile -t keys < <(sed -n 's/^| `\([^`]*\)` |.*/\1/p' "$TOP/docs/essentials.md" | sort -u)
    same "the page has as many keys as it says" 30 "${#keys[@]}"
    for key in "${keys[@]}"; do
        expect_exit 0 "$key is a key" "$MTPS" config explain "$key"
    done
}
