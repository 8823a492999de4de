# The model that rank_library.sh and rank_server.sh rank with; sourced, not run. It has side
# tables of users, of items and of their authors, and features of the user, of the item and of both.
# shellcheck shell=bash
rows 1 600 >train.csv
rows 601 700 | sort -s -t, -k 2,2r >eval.csv # a user's rows follow one another
awk 'BEGIN { print "user,age,seen"; for (u = 0; u < 200; u++) {
    seen = ""; for (k = 0; k < u % 5; k++) seen = seen (k ? " " : "") "i" (u * 3 + k * 7) % 83 ":" 1 + k / 2
    print "u" u "," 18 + u % 40 "," seen } }' >users.csv
awk 'BEGIN { print "item,author,kind,boost"; for (i = 0; i < 80; i++)
    print "i" i ",a" i % 9 ",k" i % 4 "," (i % 10 ? 1 + i % 3 : "") }' >items.csv
awk 'BEGIN { print "author,country"; for (a = 0; a < 8; a++) print "a" a ",c" a % 3 }' >authors.csv
cat >rank.yaml <<'YAML'
version: 2
data:
  train: train.csv
  eval: eval.csv
  joins: [{files: [users.csv], key: user}, {files: [items.csv], key: item}, {files: [authors.csv], key: author}]
features:
  - {names: [user, day, item, author, country]}
  - {name: age, kind: dense, transform: [standardize]}
  - {name: kind, kind: one_hot}
  - {name: tags, split: " ", pool: mean}
  - {name: seen, split: " ", weight_split: ":", pool: mean, table: item}
  - {name: price, bucketize: 4}
  - {name: both, cross: [day, author]}
tables: {default: {dim: 8, init: {normal: 0.3}}}
tasks: {click: {label: click}, like: {label: like}}
ranking:
  scores: {feed: "click * (1 + a * like)", boosted: "click * boost"}
  params: {a: 2}
model:
  type: mmoe
  experts: {count: 3, own: 1, shared: 1, levels: 2, layers: [12]}
  bottom: {layers: [12]}
  towers: {layers: [8]}
train: {batch_size: 128, lanes: 1}
YAML
