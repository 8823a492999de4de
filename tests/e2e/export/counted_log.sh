# A log with times, and a model with counters of each kind, for the tests of their stored states.
# shellcheck shell=bash
need python3
keys() { python3 -B "$TOP/tests/e2e/export/bundle_keys.py" "$@"; }
states() { keys list "$1" | grep '^counter/'; }

counted_rows() { # FIRST LAST: a row each minute
    awk -v first="$1" -v last="$2" 'BEGIN {
        print "t,user,item,click"
        for (i = first; i <= last; i++) {
            u = (i * 7919 + int(i / 400)) % 311; v = (i * 104729 + int(i / 97)) % 83
            printf "%d,u%d,i%d,%d\n", 1700000000 + 60 * i, u, v, (u % 5 + v % 7 + i * 31 % 100 / 40 > 5.5)
        }
    }'
}

counted_config() { # NAME FILES
    awk 'BEGIN { print "item,shop"; for (i = 0; i < 83; i++) print "i" i ",s" i % 7 }' >shops.csv
    cat <<YAML
version: 2
name: $1
data:
  train: {files: [$2]}
  time: t
  joins: [{files: [shops.csv], key: item}]
  counters:
    - {name: shown, of: user}
    - {name: lately, of: user, gap: 1 h}
    - {name: clicked, of: user, last: 5, value: item, where: click}
    - {name: item_rate, of: item, mean: click, half_life: 1 d, prior: 0.4}
    - {name: in_shop, of: [user, shop], sum: click}
    - {name: unused, of: item}
features:
  - {names: [user, item, shop]}
  - {name: clicked, table: item, pool: mean}
  - {names: [shown, lately, item_rate, in_shop], kind: dense}
tables:
  default: {dim: 4}
tasks:
  click: {label: click}
model: {type: share_bottom, bottom: {layers: [8]}, towers: {layers: [4]}}
train: {batch_size: 100, lanes: 2}
cluster: {threads: 1}
YAML
}

# groups FILE...: `COUNTER GROUPS` as these rows imply them, without the counter that forgets its groups.
groups() {
    awk -F, 'FNR > 1 {
        shop = substr($3, 2) % 7
        n["shown"] += !seen["u" $2]++; n["item_rate"] += !seen["i" $3]++; n["in_shop"] += !seen[$2 " " shop]++
        if ($4) n["clicked"] += !seen["c" $2]++
    } END { for (c in n) print "counter/" c, n[c] }' "$@" | sort | xargs
}
# The same of the lines of `keys` on standard input.
counted() { awk '/^counter/ && !/lately/ { n[$1]++ } END { for (c in n) print c, n[c] }' | sort | xargs; }
