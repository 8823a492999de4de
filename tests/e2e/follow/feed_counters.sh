#!/usr/bin/env bash
# The counters of a feed, which only a named score reads: a bot counts once, idle pairs leave a followed
# job, and mtps forget erases a user from the states of items.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/export/counted_log.sh
. "$TOP/tests/e2e/export/counted_log.sh"
cat >m.yaml <<YAML
version: 2
data:
  train: log
  time: t
  user: user
  counters:
    - {name: demand, of: item, half_life: 1 d, once_per: user}
    - {name: had, of: [user, item], half_life: 90 d, gap: 36 h}
    - {name: had_ago, of: [user, item], gives: seconds, gap: 36 h}
features: [{name: item}]
tasks: {click: {label: click}}
model: {type: lr}
ranking: {scores: {feed: "click + demand + coalesce(had + had_ago, 0)"}}
train: {epochs: 1}
cluster: {threads: 1}
follow: {complete: rename, stop_when_idle: 0s}
guard: {passes: "off", models: "off"}
publish: {with_counters: always}
YAML
mkdir log
deliver() { # FIRST LAST: on each day, 200 new users have one item, and a bot and guests have another
    for day in $(seq "$1" "$2"); do
        awk -v day="$day" 'BEGIN {
            print "t,user,item,click"
            t = 1700000000 + 86400 * day
            for (i = 0; i < 200; i++) printf "%d,u%d_%d,liked,1\n%d,%s,pushed,0\n", t, day, i, t, i % 2 ? "bot" : ""
        }' >"log/$day.csv"
    done
}
demand() { # BUNDLE: of both items, for requests without a user or a time
    printf 'item,user,t\nliked,,\npushed,,\n' >asked.csv
    "$MTPS" predict "$1" -i asked.csv -o said.csv --keep demand >/dev/null
    awk -F, 'NR == 1 { for (i = 1; i <= NF; i++) if ($i == "demand") k = i } NR > 1 { printf "%.1f\n", $k }' said.csv | xargs
}
exported() { "$MTPS" export "$1" -o "$(mktemp -d)" --json | json path; }
newest() { printf '%s\n' "$@" | sort -V | tail -1; }
state_of() { newest "$1"/checkpoints/step-*/train_state.h5; }
all_of() { cat "$(newest "$1"/checkpoints/step-*)"/*; }
has_bot() { # FILE...
    python3 - "$@" <<'PYTHON'
import ctypes, pathlib, struct, sys
xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
xxh3.restype = ctypes.c_uint64
code = struct.pack("<d", xxh3(b"bot", ctypes.c_size_t(3)) >> 11)
print(*(code in pathlib.Path(path).read_bytes() for path in sys.argv[1:]))
PYTHON
}

follow=("$MTPS" train -c m.yaml --follow --run-dir followed --publish out)
deliver 10 15
expect_exit 0 "a job follows six days" "${follow[@]}"
bytes=$(wc -c <"$(state_of followed)")
deliver 16 33
expect_exit 0 "and 18 more" "${follow[@]}"
check "its checkpoint has not doubled" test "$(wc -c <"$(state_of followed)")" -lt $((2 * bytes))
check "a version has the pairs of at most five days" test "$(states "$(newest out/[0-9]*)" | grep -c /had)" -le $((2 * 1001))
expect_exit 0 "a finished run" "$MTPS" train -c m.yaml --run-dir finished
for run in followed finished; do
    bundle=$(exported "$run")
    same "$run: the bot and the guests count once" "400.0 2.0" "$(demand "$bundle")"
    same "  the states have the bot's hash" "True True" "$(has_bot <(all_of "$run") "$bundle/model.mtps")"
    expect_exit 0 "  the bot is forgotten" "$MTPS" forget "$run" --id user=bot
    bundle=$(exported "$run")
    same "  its hash is gone" "False False" "$(has_bot <(all_of "$run") "$bundle/model.mtps")"
    same "  and so is its weight" "400.0 1.0" "$(demand "$bundle")"
    expect_exit 0 "  a hot start reads its rows again" "$MTPS" train -c m.yaml --run-dir "hot_$run" --set "hot_start.from=$run"
    same "  and does not count them" "400.0 1.0" "$(demand "$(exported "hot_$run")")"
done
finish
