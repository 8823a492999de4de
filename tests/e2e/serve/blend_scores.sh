#!/usr/bin/env bash
# :recommend and :rank compute scores over counters by columns. They must equal those of :predict,
# which parses each row and interprets each term.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"

expect_exit 0 "a log" ask blend_scores.py data
cat >feed.yaml <<'YAML'
version: 2
data:
  train: log.csv
  user: user
  time: time
  joins: [{files: [items.csv], key: item}]
  counters:
    - {name: history, of: user, value: item, last: 20}
    - {name: demand, of: item, half_life: 1 d, once_per: user}
    - {name: sales, of: brand, sum: price, half_life: 2 h, gap: 4 d, delay: 1 h}
    - {name: rate, of: item, mean: bought, smooth: 5}
    - {name: here, of: [item, lower(shop)], window: 3 d}
    - {name: had, of: [user, item], half_life: 3 d, gap: 5 d, where: bought}
    - {name: had_ago, of: [user, item], gives: seconds}
    - {name: had_brand, of: [brand, user]}
    - {name: visits, of: user, half_life: 1 d}
    - {name: joined, of: 'concat(shop, item)'}
features: [{names: [item, brand]}, {name: history, table: item, pool: mean}]
tables: {default: {dim: 8}}
tasks:
  next:
    retrieve: {item: item, catalogue: table, negatives: 16, temperature: 1, user_side: {of: history}, keep_seen: true, candidates: [history, demand]}
  buy: {label: bought, retrieve: {temperature: 0.7}}
ranking:
  params: {w: 0.5}
  scores:
    feed: next + w * log(demand + 0.1) + (coalesce(had, 0) > 0) * (1 + w * buy) - log1p(coalesce(had_ago, 0) / 3600)
    by_sales: log(abs(sales))
    by_rate: if(here > 0, rate / here, -rate)
    by_had: max(had, had_brand / 10, 0.1) + visits
    by_ago: had_ago
train: {batch_size: 128}
cluster: {threads: 1}
YAML
cat >joined.yaml <<'YAML'
version: 2
include: feed.yaml
ranking: {scores: {by_ago: joined}}
YAML

for name in feed joined; do
    expect_exit 0 "$name.yaml trains" "$MTPS" train -c $name.yaml --run-dir $name
    expect_exit 0 "  and is exported" "$MTPS" export $name -o $name.bundle --with-counters
done
ask_server "all requests have the scores of :predict" feed.bundle blend_scores.py scores
ask_server "also if one part of a key reads the user and the item" joined.bundle blend_scores.py scores
finish
