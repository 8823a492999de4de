#!/usr/bin/env bash
# Side tables with as_of give what pandas.merge_asof gives, on random tables. Skipped without pandas.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"

# Times are few, so that many rows have the very time of a table's row. `authors` is keyed by a
# column of `videos`. The id `trace` holds a row's number and the serial numbers of both matches.
cat >make.py <<'PY'
import importlib.util, os, sys
import numpy as np, pandas as pd

rng, T0 = np.random.default_rng(int(sys.argv[1])), 1700000000

def table(key, n_keys, n):
    t = pd.DataFrame({key: rng.integers(0, n_keys, n) ** 2 // n_keys, "at": T0 + 60 * rng.integers(0, 50, n)})
    return t.drop_duplicates().reset_index(drop=True)

def as_of(rows, side, key):
    known = rows.dropna(subset=["t", key]).astype({"t": "int64", key: "int64"}).sort_values("t")
    found = pd.merge_asof(known, side.sort_values("at"), left_on="t", right_on="at", by=key, allow_exact_matches=False)
    return rows.merge(found[["row", *side.columns.drop([key, "at"])]], on="row", how="left")

def traces(rows):
    joined = as_of(as_of(rows, videos, "video"), authors, "author").fillna({"v": 0, "a": 0})
    return joined.assign(trace=(joined["row"] * 10**6 + joined["v"] * 1000 + joined["a"]).astype("int64"))

videos, authors = table("video", 60, 700), table("author", 8, 100)
videos = videos.assign(v=videos.index + 1, author=rng.integers(0, 9, len(videos)))
authors = authors.assign(a=authors.index + 1)
n = 3000
log = pd.DataFrame({"row": range(n), "video": rng.integers(0, 64, n), "t": T0 + 30 * rng.integers(-5, 110, n), "click": rng.integers(0, 2, n)})
log = log.sort_values("t").astype("Int64")
log.loc[rng.random(n) < 0.03, "t"] = pd.NA
log.loc[rng.random(n) < 0.03, "video"] = pd.NA

os.makedirs("log", exist_ok=True)
for i in range(3):
    log[i * 1000 : i * 1000 + 1000].to_csv(f"log/{i}.csv", index=False)
log.to_csv("all.csv", index=False)
videos.to_csv("videos.csv", index=False)
authors.assign(at=pd.to_datetime(authors["at"], unit="s").dt.strftime("%Y-%m-%dT%H:%M:%SZ")).to_json("authors.jsonl", orient="records", lines=True)
if importlib.util.find_spec("pyarrow"):
    videos.assign(at=pd.to_datetime(videos["at"], unit="s", utc=True)).to_parquet("videos.parquet")
    log.assign(t=pd.to_datetime(log["t"].astype("float64"), unit="s", utc=True)).to_parquet("log.parquet")
for at, part in videos.groupby("at"):
    os.makedirs(f"by_time/at={at * 1000}", exist_ok=True)
    part.drop(columns="at").to_csv(f"by_time/at={at * 1000}/part.csv", index=False)

joined = traces(log)
joined["trace"].sort_values().to_csv("traces", index=False, header=False)
timed = joined.dropna(subset=["t", "author"]).astype({"t": "int64"})
earlier = timed.groupby("author")["t"].rank(method="min") - 1
(timed["row"] * 10**6 + earlier.astype("int64")).sort_values().to_csv("counts", index=False, header=False)
# A request without a time gets the latest rows.
asked = traces(log.fillna({"t": 2 * T0}))
asked = asked[["row", "v", "a"]].astype("Int64")
asked.mask((asked == 0) & (asked.columns != "row")).to_csv("prejoined.csv", index=False)
PY
cat >job.yaml <<'YAML'
version: 2
data:
  train: log
  time: t
  joins:
    - {files: videos.csv, key: video, as_of: at}
    - {files: authors.jsonl, format: jsonl, key: author, as_of: at}
features:
  - {name: trace, expr: "row * 1000000 + coalesce(v, 0) * 1000 + coalesce(a, 0)", key: uint64}
  - {names: [v, a]}
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 100, epochs: 1}
cluster: {threads: 2}
guard: {passes: "off", models: "off"}
follow: {complete: rename, settle: 0, min_rows: 1}
YAML
n_runs=0
learnt() { "$MTPS" ckpt dump --table trace "$1" | awk -F, 'NR > 1 { print $1 }' | sort -n; }
joins_alike() { # SENTENCE EXPECTED OPTION...
    run=run$((n_runs += 1))
    expect_exit 0 "$1" "$MTPS" train -c job.yaml --run-dir "$run" "${@:3}"
    same_bytes "  has the values of pandas" "$2" <(learnt "$run")
}
follow=(--follow --set follow.stop_when_idle=0)
for seed in 1 2 3; do
    rm -rf by_time
    check "tables of seed $seed" "$python" make.py "$seed"
    joins_alike "training" traces
done
trained=$run
joins_alike "one pass" traces --set data.one_pass=true
joins_alike "a followed log" traces "${follow[@]}" --publish served
followed=$run
joins_alike "times in the names of folders" traces --set data.joins.0.files=by_time
[ ! -f log.parquet ] ||
    joins_alike "timestamps of Parquet" traces --set data.joins.0.files=videos.parquet --set data.train=log.parquet
joins_alike "times that are expressions" traces --set 'data.time=t * 1000' --set 'data.joins.0.as_of=at * 1000'
counted=(--set 'data.counters=[{name: n, of: author, time: t}]' --set 'data.train={files: log, where: "t > 0 and author >= 0"}'
    --set 'features.0.expr=row * 1000000 + n')
joins_alike "a counter of a dated column" counts "${counted[@]}"
joins_alike "that counter in a followed log" counts "${counted[@]}" "${follow[@]}"

# ---- bundles
scores() { "$MTPS" predict -q --bundle "$1" -i "$2" -o -; }
expect_exit 0 "an export with the tables" "$MTPS" export "$trained" -o whole --with-joins
check "  which asks requests for no column" test ! -s "$err"
expect_exit 0 "and one without" "$MTPS" export "$trained" -o bare --without-joins
check "  which names the columns that requests must send" grep -q "each request must send .*: v, a$" "$err"
check "the card of the second states the rule" grep -q 'is strictly before `t`. The caller must' bare/*/MODEL_CARD.md
paste -d, <(cut -d, -f3 all.csv) prejoined.csv >sent.csv
scores bare sent.csv >expected
check "the scores differ between rows" test "$(sort -u expected | wc -l)" -gt 100
timed() { paste -d, <(cut -d, -f3 all.csv) - | grep -v '^,'; }
same_bytes "the checkpoint scores the rows that have a time likewise" \
    <(timed <expected) <("$MTPS" predict -q "$trained" -i all.csv -o - | timed)
same_bytes "the bundle joins as pandas does" expected <(scores whole all.csv)
expect_exit 0 "an export of the followed job" "$MTPS" export "$followed" -o followed --without-joins
same_bytes "its published version does so, too" <(scores followed sent.csv) <(scores served all.csv)

# Times go back and forth, so that cached items must be told apart by the rows that they were made of.
cat >rank.py <<'PY'
import random
from mtps_infer import Model

model, rng, videos = Model("whole"), random.Random(1), [{"video": v} for v in range(64)]
seen = set()
for _ in range(60):
    user = {"row": 1} if rng.random() < 0.2 else {"row": 1, "t": 1700000000 + 30 * rng.randrange(-2, 102)}
    alone = [s["click"] for s in model.score([user | video for video in videos])]
    assert all(abs(r["scores"]["click"] - alone[r["index"]]) < 1e-6 for r in model.rank(user, videos)), user
    seen.add(tuple(alone))
assert len(seen) > 20
PY
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if ! nm -D "$lib" | grep -E '__(asan|tsan)_init' >/dev/null; then # Python lacks a sanitizer's runtime
    check "ranking gives the scores of single rows" \
        env MTPS_INFER_LIBRARY="$lib" PYTHONPATH="$TOP/serve/python" PYTHONDONTWRITEBYTECODE=1 "$python" rank.py
fi

cp videos.csv videos.before
awk -F, -v OFS=, 'NR > 1 { $2 += 40 } 1' videos.before >videos.csv
expect_exit 0 "a delta whose table has only other times" "$MTPS" export "$trained" -o whole --with-joins --delta-from whole --version 1000
expect_exit 0 "and a full export" "$MTPS" export "$trained" -o shifted --with-joins
same_bytes "score alike" <(scores shifted all.csv) <(scores whole all.csv)
different "and not as before" "$(scores whole all.csv | checksum)" "$(checksum <expected)"
mv videos.before videos.csv

# ---- a followed table that gains rows
mkdir -p later && mv log/[12].csv later && cp videos.csv videos.all
until_time=$(cut -d, -f3 log/0.csv | sort -n | tail -n 1)
awk -F, -v t="$until_time" 'NR == 1 || $2 < t' videos.all >videos.csv
expect_exit 0 "a job begins with the first rows of a table" "$MTPS" train -c job.yaml --run-dir grows "${follow[@]}"
cp videos.all videos.csv && mv later/* log
expect_exit 0 "and goes on with all" "$MTPS" train -c job.yaml --run-dir grows "${follow[@]}"
same_bytes "it has the values of pandas" traces <(learnt grows)
awk -F, -v t="$(cut -d, -f2 videos.all | sort -n | tail -n 1)" '$2 != t' videos.all >videos.csv
printf 'row,video,t,click\n3000,1,1700004000,1\n' >log/3.csv
expect_exit 0 "the table loses the few rows of its latest time" "$MTPS" train -c job.yaml --run-dir grows "${follow[@]}"
check "and is refused" grep -q 'videos.csv is not used: it has lost its newest rows' "$err"
cp videos.all videos.csv && rm log/3.csv

# ---- faults
refuses() { # CODE SENTENCE MESSAGE OPTION...
    expect_exit "$1" "$2" "$MTPS" train -c job.yaml --run-dir "run$((n_runs += 1))" "${@:4}"
    check "  says why" grep -q -e "$3" "$err"
}
sed -n 2p videos.all >>videos.csv
refuses 65 "a key with the same time twice" "videos.csv:[0-9]*: key video .* twice in the side table with the same time.*videos.csv:2"
{ cat videos.all && echo 1,,1,1; } >videos.csv
refuses 65 "a table's row without a time is a bad row" "as_of: the row has no time" --set data.bad_rows.max=0
cp videos.all videos.csv
echo 3000,1,yesterday,1 >>log/2.csv
refuses 65 "so is a row of the log whose time is none" "2.csv:1002.*data.time: 'yesterday'" --set data.bad_rows.max=0
joins_alike "which is left out if bad rows are allowed" traces --set data.bad_rows.max=5
joins_alike "also from a counter" counts "${counted[@]}" --set data.bad_rows.max=5
refuses 65 "dated rows without as_of" "name their column in as_of" --set data.joins.0.as_of=null
refuses 64 "an as_of that the table lacks" "'when'" --set data.joins.0.as_of=when
refuses 64 "as_of without data.time" "needs data.time" --set data.time=null
refuses 64 "a time from a side table" "the main rows have no column 'at'" --set data.time=at
refuses 64 "as_of in an event log" "cannot be combined with events" --set 'data.joins.1.events={wait: 1 min}'
finish
