# A headless Chromium for the end-to-end tests of pages; sourced after lib.sh. The rest of the test
# is skipped if none is installed.
# shellcheck shell=bash disable=SC2154 # lib.sh sets work, out and patience

browser=$(command -v chromium chromium-headless-shell google-chrome | head -n 1 || true)
[ -n "$browser" ] || skip "Chromium is not installed (launch/install.sh extended)"

# browse URL [option...]: loads a page. Its final DOM is left in $out, its console in $err.
browse() {
    local flags=(--headless --disable-gpu --disable-dev-shm-usage --user-data-dir="$work/profile")
    [ "$(id -u)" != 0 ] || flags+=(--no-sandbox)
    run timeout "$patience" "$browser" "${flags[@]}" --virtual-time-budget=2000 "${@:2}" --dump-dom "$1"
}

# page_verdicts WIDTH: turns the results that a test script in the page has written into cases.
page_verdicts() {
    local outcome sentence
    sed -n '/<pre id="verdict">/,/<\/pre>/p' "$out" >verdict.txt
    check "the browser lays the page out at $1 pixels" grep -q '^end$' verdict.txt
    while read -r outcome sentence; do
        case $outcome in
        ok) verdict 0 "$1: $sentence" ;;
        FAIL) : >"$out" && verdict 1 "$1: $sentence" ;;
        esac
    done <verdict.txt
}
