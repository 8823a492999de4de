#!/usr/bin/env bash
# Place k of the lists that stand side by side in a sequence comes from one row, or a warning says that it may not.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with json) || skip "no Python"

# Baskets of three rows have one time. Sellers sort against their items, and some rows lack one of the two.
mkdir log
awk 'BEGIN { for (i = 0; i < 360; i++) { file = "log/" int(i / 130) ".csv"; n = i * 37 % 359
    if (i % 130 == 0) print "user,item,seller,t,y" >file
    print "u" int(i / 3) % 5 "," (n % 11 ? "i" n : "") "," (n % 7 ? 900 - n : "") "," 1700000000 + int(i / 3) "," i % 2 >file } }'
cat >job.yaml <<'YAML'
version: 2
data:
  train: log
  time: t
  counters:
    - {name: items, of: user, last: 8, value: item}
    - {name: sellers, of: user, last: 5, value: seller}
features:
  - {name: items, max_len: 8, keep: last}
  - {name: sold_by, column: sellers, key: uint64, max_len: 5, keep: last}
tasks: {y: {label: y}}
model:
  type: blocks
  blocks:
    - {name: history, sequence: [items, sold_by]}
    - {name: pooled, pool: {by: flatten}}
    - {name: out, mlp: {layers: [4], out: 1}, for: tasks}
  output: [out]
train: {batch_size: 32, epochs: 1}
cluster: {threads: 1}
guard: {passes: "off", models: "off"}
follow: {complete: rename, settle: 0, min_rows: 1, pass_rows: 130}
YAML
warns() { grep -q "are not aligned.*$1" "$err"; }
is_silent() { ! grep -q aligned "$err"; }
expect_exit 0 "training on two counters" "$MTPS" train -c job.yaml --run-dir finished
check "  warns of nothing" is_silent
expect_exit 0 "their lists" "$MTPS" predict finished -i log --keep user,t,items,sellers -o lists.csv
expect_exit 0 "a bundle" "$MTPS" export finished -o bundle --with-counters
expect_exit 0 "a followed job whose files cut baskets" "$MTPS" train -c job.yaml --run-dir followed --follow \
    --set follow.stop_when_idle=0 --publish served --set publish.with_counters=true

cat >pairs.py <<'PY'
import csv, glob, json, sys

NO_ITEM, NO_SELLER = "(missing)", str(2**64 - 1)
log = [row for path in sorted(glob.glob("log/*")) for row in csv.DictReader(open(path))]

def verify(rows, user, time, items, sellers):
    """The pairs are those of the user's latest earlier rows, in any order within one time."""
    earlier = [r for r in rows if r["user"] == user and int(r["t"]) < time and (r["item"] or r["seller"])]
    times = {(r["item"] or NO_ITEM, r["seller"] or NO_SELLER): r["t"] for r in earlier}
    assert (len(items), len(sellers)) == (min(8, len(earlier)), min(5, len(earlier))), (user, time)
    assert [times[pair] for pair in zip(items[-5:], sellers)] == [r["t"] for r in earlier[-5:]], (user, time)

if len(sys.argv) == 1:
    for row in csv.DictReader(open("lists.csv")):
        verify(log, row["user"], int(row["t"]), json.loads(row["items"] or "[]"), json.loads(row["sellers"] or "[]"))
    sys.exit()

from mtps_infer import Model

def lists(model, user, events):
    shown = model.features([{"user": user, "t": 1700000900}], events)[0]
    return [[str(x) for x in shown[name]["value"]] for name in ("items", "sold_by")]

bundle, served = Model("bundle"), Model("served")
for user in "u0", "u1", "u2", "u3", "u4":
    basket = [{"user": user, "item": i, "seller": s, "t": "1700000800"} for i, s in [("a", "3"), ("b", ""), ("c", "1")]]
    for events in [], basket:
        verify(log + events, user, 1700000900, *lists(bundle, user, events))
        assert lists(bundle, user, events) == lists(served, user, events[::-1])
PY
expect_exit 0 "each pair of a training row is an earlier row" "$python" pairs.py
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if ! nm -D "$lib" | grep -E '__(asan|tsan)_init' >/dev/null; then # Python lacks a sanitizer's runtime
    expect_exit 0 "and so is each pair of a request, with its events" \
        env MTPS_INFER_LIBRARY="$lib" PYTHONPATH="$TOP/serve/python" PYTHONDONTWRITEBYTECODE=1 "$python" pairs.py bundles
fi

# ---- lists that cannot be aligned
expect_exit 0 "counters of different rows" "$MTPS" config check job.yaml --set data.counters.1.where=y
check "  get a warning" warns 'differ in `where`'
expect_exit 0 "a list that is cut at its newest end" "$MTPS" train -c job.yaml --run-dir cut --set features.0.max_len=3 --set features.0.keep=first
check "  gets a warning" warns "lengths differ"
columns() { # GAPS: that many rows lack a seller
    awk -v gaps="$1" 'BEGIN { print "items,sellers,y"; for (i = 0; i < 200; i++) print "a b c d e f g," (i < gaps ? "1 2" : "1 2 3 4 5 6 7") "," i % 2 }' >columns.csv
    "$MTPS" train -c job.yaml --run-dir "columns$1" --set data.train=columns.csv --set 'data.counters=[]' --set data.time=null \
        --set 'features.0.split=" "' --set 'features.1.split=" "'
}
expect_exit 0 "columns of the log that only max_len makes differ" columns 0
check "  get no warning" is_silent
expect_exit 0 "columns with gaps" columns 7
check "  get a warning that counts them" warns "in 7 of 200 sampled rows"
finish
