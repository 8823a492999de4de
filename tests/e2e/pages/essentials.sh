# docs/start/essentials.md: its example runs on few rows, and the keys of its tables exist.
# shellcheck shell=bash disable=SC2154 # err: lib.sh
before() { few_rows; }

after() {
    local keys key
    # shellcheck disable=SC2016 # the backquotes are Markdown's
    mapfile -t keys < <(sed -n 's/^| `\([^`]*\)` |.*/\1/p' "$TOP/docs/start/essentials.md" | sort -u)
    same "the page has as many keys as it says" 31 "${#keys[@]}"
    for key in "${keys[@]}"; do
        expect_exit 0 "$key is a key" "$MTPS" config explain "$key"
    done
    # The file names its data by a pattern, so config check also tries a refused job with --follow.
    expect_error 64 'model.balance: pcgrad' "config check refuses pcgrad for dnn" "$MTPS" config check essentials.yaml \
        --set model.type=dnn --set 'model.bottom.layers=[8]' --set model.balance=pcgrad
    same "  and says nothing of --follow" 0 "$(grep -c -e --follow "$err")"
}
