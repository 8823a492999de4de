#!/usr/bin/env bash
# A feed goes from a log of events to a log of impressions, and keeps what it knows of its users.
# What is expected comes from the logs, by awk.
. "${TOP:?}/tests/e2e/lib.sh"

# In each of 12 hours, a user is served four items. The first two are displayed, and one of them is clicked.
# Hours 0 to 5 are logged as events, and hours 6 to 11 as impressions. overlap/ has the impressions of hour 5.
mkdir events served overlap actions
awk 'BEGIN {
    print "time,user,item" >"events/0.csv"
    print "time,item,request,event" >"actions/0.csv"
    for (h = 0; h < 12; h++) {
        file = (h == 5 ? "overlap/" : "served/") h ".csv"
        if (h >= 5) print "time,user,item,request,position" >file
        for (u = 0; u < 30; u++) for (p = 1; p <= 4; p++) {
            t = 1700000000 + 3600 * h + 100 * u; item = "i" (u + 4 * h + p) % 60; request = "r" h "-" u
            is_clicked = p == 1 + (u + h) % 2
            if (is_clicked) print "u" u, item >"clicks"
            if (h < 6 && is_clicked) print t + 20 ",u" u "," item >"events/0.csv"
            if (is_clicked || (h >= 6 && p <= 2)) print "u" u "," item >"shown"
            if (h < 5) continue
            print t ",u" u "," item "," request "," p >file
            if (p <= 2) print t "," item "," request ",display" >"actions/0.csv"
            if (is_clicked) print t + 20 "," item "," request ",click" >"actions/0.csv"
        }
    }
    print t + 3000 ",,," >"actions/0.csv" }'
{ echo item,shelf && seq 0 59 | sed 's/.*/i&,s/'; } >items.csv
{ echo time,user,item && seq 0 29 | sed 's/.*/1700090000,u&,i0/'; } >users.csv

cat >events.yaml <<'YAML'
version: 2
data:
  train: events
  user: user
  time: time
  joins: [{files: items.csv, key: item}]
  counters:
    - {name: history, of: user, value: item, last: 50}
    - {name: n_clicks, of: user}
    - {name: bag, of: user, value: item, last: 50, others: 4}
features:
  - {name: item}
  - {name: history, table: item, pool: mean}
  - {name: bag, table: item, pool: mean}
  - {name: n_clicks, kind: dense}
tables: {default: {dim: 4}}
tasks: {next: {retrieve: {item: item, catalogue: table, user_side: {of: [history, bag]}}}, tap: {label: 'item < "i3"'}}
model: {type: share_bottom, bottom: {layers: [4]}, towers: {layers: []}}
train: {batch_size: 32}
publish: {with_counters: always}
cluster: {threads: 1}
YAML
cat >impressions.yaml <<'YAML'
version: 2
include: events.yaml
data:
  train: {files: served, where: displayed}
  joins:
    - {files: actions, key: [request, item], where: 'event == "display"', events: {wait: 1 min, flag: displayed}}
    - {files: actions, key: [request, item], where: 'event == "click"', events: {wait: 1 min, flag: clicked}}
  counters: [{name: history, where: clicked}, {name: n_clicks, where: clicked}, {name: bag, where: clicked}]
features: [{name: position, kind: one_hot, training_only: true}]
tasks: {next: {label: clicked}, p_click: {label: clicked}}
hot_start: {mode: all, rename: {counter/*: counter/*, task/*: task/*}}
YAML

follow() { "$MTPS" train -c "$1" --run-dir "$2" --follow --set follow.stop_when_idle=0 "${@:3}"; } # CONFIG RUN
has_line() { grep -qE -e "$1" "$err"; }
lacks_line() { ! has_line "$1"; }
bundle() { rm -rf bundle && "$MTPS" export "$1" -o bundle --with-joins >/dev/null 2>&1; }
# The pairs of a user and an item in a list of the run's bundle.
pairs_in() { # RUN COUNTER
    bundle "$1" && "$MTPS" predict --bundle bundle -i users.csv --keep "user,$2" -o kept.csv >/dev/null 2>&1 &&
        awk '{ n = split($0, v, /[^a-z0-9]+/); for (i = 2; i <= n; i++) if (v[i] ~ /^i[0-9]+$/) print v[1], v[i] }' kept.csv | sort
}
{ echo user,item,request && seq -f 'u%g,,' 0 29; } >asked.csv
unseen() { bundle "$1" && "$MTPS" recommend bundle -i asked.csv --top-k 60 -o lists.csv -q >/dev/null 2>&1 && tail -n +2 lists.csv | cut -d, -f1,2 | sort; }
never_shown=$(awk '{ had[$0] } END { for (u = 0; u < 30; u++) for (i = 0; i < 60; i++) if (!(("u" u ",i" i) in had)) print "u" u ",i" i }' shown | sort)

keeps_all() { # RUN, after its hot start
    check "$1: nothing restarts" lacks_line 'restarted|already counted'
    same "$1: the histories have the clicks of both logs" "$(sort clicks)" "$(pairs_in "$1" history)"
    same "$1: so have the lists without times" "$(sort clicks)" "$(pairs_in "$1" bag)"
    same "$1: an item that was served, but not displayed, is not seen" "$never_shown" "$(unseen "$1")"
}

# ---- a followed job
expect_exit 0 "a job follows the events" follow events.yaml job
for copy in undeclared overlapping wrong longer; do cp -a job $copy; done
expect_exit 0 "it goes on with the impressions" follow impressions.yaml job
keeps_all job
expect_exit 0 "it is replayed" "$MTPS" train -c impressions.yaml --replay job --run-dir again --set follow.enabled=true \
    --set follow.stop_when_idle=0
same "the replay gives the same bits" "$(digest job)" "$(digest again)"

expect_exit 0 "without the declaration" follow impressions.yaml undeclared --set hot_start.rename=null
check "the counter restarts, and the warning says how to keep it" \
    has_line 'set hot_start.rename=\{counter/history: counter/history\}'
same_count "only the clicks of the impressions are left" 180 "$(pairs_in undeclared history | wc -l)"

expect_exit 0 "impressions that overlap with the events" follow impressions.yaml overlapping --set 'data.train.files=[overlap]'
check "they are warned of" has_line 'counter/history has already counted the time of 120 new rows'

expect_error 78 "a counter cannot be renamed" "another name" \
    follow impressions.yaml wrong --set 'hot_start.rename={counter/history: counter/bag}'
expect_error 78 "matches nothing in data.counters" "a misspelt name" \
    follow impressions.yaml wrong --set 'hot_start.rename={counter/histry: counter/histry}'
MTPS_VERBOSE=1 expect_exit 0 "a declared list that is shorter" follow impressions.yaml wrong --set data.counters.history.last=9
check "its states do not fit, so it restarts" has_line 'restarted +counter/history +its definition has changed \(last\)$'
# A draft has this change once its side table has vectors.
longer=(--set data.counters.history.last=200 --set features.history.keep=last --set features.history.max_len=50)
expect_exit 0 "a longer list" follow impressions.yaml longer "${longer[@]}"
keeps_all longer

# ---- finished runs
expect_exit 0 "a run on the events" "$MTPS" train -c events.yaml --run-dir first
expect_exit 0 "a hot start on the impressions" "$MTPS" train -c impressions.yaml --run-dir second --set hot_start.from=first
keeps_all second
expect_exit 0 "  with a longer list" "$MTPS" train -c impressions.yaml --run-dir third --set hot_start.from=first "${longer[@]}"
keeps_all third
finish
