#!/usr/bin/env bash
# Side tables that are joined on several columns give what dictionaries of tuples give.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with json) || skip "no Python"

# The keys (1, 23) and (12, 3) have the same digits. `prices` is dated, and one column of its key comes from `shops`.
# Both columns of the key of `shelves` come from `items`. The id `trace` holds a row's number and its matches.
cat >make.py <<'PY'
import csv, os, random

rng, T0 = random.Random(4), 1700000000
ITEMS, SHOPS = [*range(1, 14), 23], [*range(1, 6), 12, 23]

def write(path, header, rows):
    with open(path, "w", newline="") as f:
        csv.writer(f, lineterminator="\n").writerows([header.split(), *rows])

stock = {key: n for n, key in enumerate([(i, s) for i in ITEMS for s in SHOPS], 1) if n % 5}
regions = {s: f"r{s % 3}" for s in SHOPS[1:]}
times = {(f"r{r}", i): sorted(rng.sample(range(T0, T0 + 900, 50), 2)) for r in range(3) for i in ITEMS}
prices = {key: n for n, key in enumerate([(*key, at) for key in times for at in times[key]], 1)}
kinds = {i: (f"k{i % 3}", f"b{i % 2}") for i in ITEMS}
shelves = {key: f"{key[0]}{key[1]}" for key in sorted(set(kinds.values()))[1:]}
write("stock.csv", "shop stock item", [(f"{s}.0", n, i) for (i, s), n in stock.items()] + [("", 99, 1)])
write("shops.csv", "shop region", regions.items())
write("prices.csv", "region item at price", [(*key, n) for key, n in prices.items()])
write("items.csv", "item kind brand", [(i, *key) for i, key in kinds.items()])
write("shelves.csv", "brand kind shelf", [(b, k, shelf) for (k, b), shelf in shelves.items()])
write("shelf_of", "item shelf", [(i, shelves.get(kinds[i], "")) for i in ITEMS])

log, joined, traces = [], [], []
for row in range(1000):
    item, shop, t = rng.choice(ITEMS), rng.choice([*SHOPS, ""]), T0 + row
    earlier = [at for at in times.get((regions.get(shop), item), []) if at < t]
    price = prices[regions[shop], item, earlier[-1]] if earlier else 0
    log.append((row, f"u{row % 30}", item, shop, t, rng.randrange(2)))
    joined.append((*log[-1], stock.get((item, shop), ""), price or "", shelves.get(kinds[item], "")))
    traces.append(f"{row * 10000 + stock.get((item, shop), 0) * 100 + price}\n")
os.mkdir("log")
header = "row user item shop t click"
write("log/1.csv", header, log[:500])
write("log/2.csv", header, log[500:])
write("all.csv", header, log)
write("joined.csv", header + " stock price shelf", joined)
open("traces", "w").writelines(traces)
PY
check "the tables" "$python" make.py
cat >job.yaml <<'YAML'
version: 2
data:
  train: log
  time: t
  user: user
  joins:
    - {files: stock.csv, key: [item, shop]}
    - {files: shops.csv, key: shop}
    - {files: prices.csv, key: [region, item], as_of: at}
    - {files: items.csv, key: item}
    - {files: shelves.csv, key: [kind, brand]}
features:
  - {name: trace, expr: "row * 10000 + coalesce(stock, 0) * 100 + coalesce(price, 0)", key: uint64}
  - {names: [user, item, stock, price, shelf]}
tasks: {click: {label: click}, next: {retrieve: {item: item, item_side: {of: [item, shelf]}}}}
ranking: {scores: {feed: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 100, epochs: 1}
cluster: {threads: 2}
guard: {passes: "off", models: "off"}
follow: {complete: rename, settle: 0, min_rows: 1}
YAML
learnt() { "$MTPS" ckpt dump --table trace "$1" | awk -F, 'NR > 1 { print $1 }' | sort -n; }
joins_alike() { # RUN OPTION...
    expect_exit 0 "training $1" "$MTPS" train -c job.yaml --run-dir "$@"
    same_bytes "  finds the rows of all keys" traces <(learnt "$1")
}
joins_alike finished
joins_alike one_pass --set data.one_pass=true
joins_alike followed --follow --set follow.stop_when_idle=0 --publish served

scores() { "$MTPS" predict -q --bundle "$1" -i "$2" -o - | cut -d, -f1; }
expect_exit 0 "an export with the tables" "$MTPS" export finished -o whole --with-joins
expect_exit 0 "and one without" "$MTPS" export finished -o bare --without-joins
same "the bundle joins likewise" "$(scores bare joined.csv | checksum)" "$(scores whole all.csv | checksum)"
expect_exit 0 "an export of the followed job" "$MTPS" export followed -o later
same "and so does its published version" "$(scores later joined.csv | checksum)" "$(scores served all.csv | checksum)"

# A cache of items must not keep what depends on the shop.
cat >lists.py <<'PY'
import csv
from mtps_infer import Model

model, shelves = Model("whole"), {row["item"]: row["shelf"] for row in csv.DictReader(open("shelf_of"))}
items = [{"item": item} for item in shelves]
for shop in ["1", "12", "23", None, "3", "1"]:
    user = {"row": 1, "user": "u1", "shop": shop, "t": 1700000500}
    alone = dict(zip(shelves, (s["click"] for s in model.score([user | item for item in items]))))
    ranked = {items[r["index"]]["item"]: r["scores"]["click"] for r in model.rank(user, items)}
    listed = {r["id"]: r["scores"]["click"] for r in model.recommend(user, keep_seen=True)}
    assert all(abs(ranked[i] - alone[i]) + abs(listed[i] - alone[i]) < 1e-6 for i in shelves), shop
found = {r["id"] for r in model.recommend(user, keep_seen=True, filter='shelf == "k2b1"')}
assert found == {item for item in shelves if shelves[item] == "k2b1"} and found
PY
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if ! nm -D "$lib" | grep -E '__(asan|tsan)_init' >/dev/null; then # Python lacks a sanitizer's runtime
    expect_exit 0 "ranking and recommending give the scores of single rows" \
        env MTPS_INFER_LIBRARY="$lib" PYTHONPATH="$TOP/serve/python" PYTHONDONTWRITEBYTECODE=1 "$python" lists.py
fi

refuses() { expect_error "$1" "$2" "$3" "$MTPS" train -c job.yaml --run-dir refused "${@:4}"; }
refuses 64 "is given twice" "a column twice in a key" --set 'data.joins.0.key=[item, item]'
refuses 64 "join key 'town'" "a column that the log lacks" --set 'data.joins.0.key=[item, town]'
expect_error 64 "name of a column" "a key that is an expression" "$MTPS" config check job.yaml --set 'data.joins.0.key=concat(item, shop)'
echo "1,7,1" >>stock.csv
refuses 65 "key item, shop '1', '1' appears twice" "a key twice in the table"
finish
