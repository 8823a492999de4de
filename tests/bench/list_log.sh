#!/usr/bin/env bash
# Requests a second to :recommend with --log-lists, over those without it, in three rounds. It needs wrk.
#
#   MTPS=build/release/bin/mtps tests/bench/list_log.sh
set -euo pipefail
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
MTPS=$(realpath "${MTPS:-$top/build/release/bin/mtps}")
work=$(mktemp -d)
server=
trap '[ -z "$server" ] || kill "$server"; rm -rf "$work"' EXIT
cd "$work"

"$MTPS" init --data "$top/datasets/kuairand-pure/events.csv.zst" --quick -o feed.yaml >log 2>&1
"$MTPS" train -c feed.yaml --run-dir run --set train.epochs=1 >>log 2>&1
"$MTPS" export run -o bundle >>log 2>&1
cat >post.lua <<'LUA'
request = function()
    return wrk.format("POST", nil, {["Content-Type"] = "application/json"}, '{"user": ' .. math.random(20000) .. '}')
end
LUA

measure() { # OPTION...: sets `rate`
    : >listening
    "$MTPS" serve --bundle feed=bundle --port 0 --json --log-interval 1 "$@" >listening 2>>log &
    server=$!
    until grep -q '"url"' listening; do kill -0 "$server" && sleep 0.1; done
    wrk -t 1 -c 8 -d 4s -s post.lua "$(grep -o 'http://[0-9.:]*' listening)/v1/models/feed:recommend" >wrk.out
    kill "$server" && wait "$server"
    server=
    if grep -E 'Non-2xx|has lost' wrk.out log; then exit 1; fi
    rate=$(awk '/^Requests\/sec/ { print $2 }' wrk.out)
}

for _ in 1 2 3; do
    measure
    plain=$rate
    measure --log-lists lists
    rm -r lists
    awk -v a="$plain" -v b="$rate" 'BEGIN { printf "requests a second: %.0f without the log, %.0f with it, ratio %.2f\n", a, b, b / a }'
done
