#!/usr/bin/env bash
# configs/kuairand-histories.yaml, served from ids and the user's latest events, gives the scores
# that its checkpoint gives the same rows in the whole log. With the argument `whole`, it takes all
# users instead of every eighth.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"
if [ "${1:-}" = whole ]; then
    need zstd
    ln -s "$TOP/configs" "$TOP/datasets" .
    every=1
else
    small_kuairand
    every=4
fi

# The bundle's counters end at a time inside the log, and the rows after it are the requests.
until=1651600000000
zstd -dc datasets/kuairand-pure/log_standard*.zst >log.csv
awk -F, -v until=$until 'NR == 1 { while ($t != "time_ms" || !t) t++ } NR == 1 || $t <= until' log.csv >held.csv
expect_exit 0 "the model trains" "$MTPS" train -c configs/kuairand-histories.yaml --run-dir run \
    --set 'data.train.files=[held.csv]' --set train.epochs=1 --set pretrain.epochs=1
expect_exit 0 "its checkpoint scores the later rows" "$MTPS" predict run -i log.csv --where "time_ms > $until" \
    --keep user_id,video_id,date,hourmin,time_ms,tab -o offline.csv
expect_exit 0 "its bundle" "$MTPS" export run -o bundle --with-joins --with-counters
ask_server "requests of ids and events get these scores" bundle histories.py offline.csv $every
cat "$out"
finish
