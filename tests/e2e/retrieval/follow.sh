#!/usr/bin/env bash
# Under --follow, the catalogue and the histories grow with the passes and the side tables, have the
# same bits after a restart, a replay and a rollback, and lose old and erased ids. The guard judges
# the task by its recall. Skipped without numpy.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/retrieval/retrieval_lib.sh
. "$TOP/tests/e2e/retrieval/retrieval_lib.sh"

mkdir files
for hour in 0 1 2 3 4 5 6 7; do oracle log "$hour" 1500 "$((hour / 2 * 20))" "$hour" >"files/$hour.csv"; done
oracle log 9 1500 | awk -F, -v OFS=, 'NR > 1 { $6 = 1700100000 } 1' >test.csv
export HAS_TIME=1
options=()
go_on() { # RUN [OPTION...]
    "$MTPS" train -c job.yaml --follow --run-dir "$1" --set "data.train=$1.log" --set follow.stop_when_idle=0 \
        --set follow.complete=rename --set follow.pass_rows=1500 --set data.time=time "${options[@]}" "${@:2}"
}
cron() { # RUN DELIVERIES...: for each word, the files with its digits come, and the job is started
    local digits
    mkdir -p "$1.log"
    for digits in "${@:2}"; do
        find files -name "[$digits].csv" -exec cp {} "$1.log" \;
        go_on "$1" || return
    done
}
state() { digest "$1" && "$MTPS" eval "$1" test.csv 2>/dev/null; }
listed() { # MODEL: all items that it can recommend
    "$MTPS" recommend "$1" -i stranger.csv --top-k 5000 2>/dev/null | awk -F, 'NR > 1 { print $2 }' | sort
}
items_of() { awk -F, 'FNR > 1 { print $2 }' "$@" | sort -u; }
printf 'user\n99999\n' >stranger.csv

# ---- growing
expect_exit 0 "a job" cron whole 01234567
check "  logs the recall of its passes" grep -qE 'pass 8: +next recall@20 0\.[1-9][0-9]* popular 0\.0' "$err"
check "  and gives it as a metric" grep -q '^mtps_follow_recall{.*task="next"' whole/metrics.prom
awk 'NR == 1 || FNR > 1' files/*.csv >all.csv
equals_numpy() { "$MTPS" eval "$1" test.csv --json 2>/dev/null | oracle metrics "$1" "$2" test.csv; }
expect_exit 0 "  has the catalogue and the histories of all its rows" equals_numpy whole all.csv
expect_exit 0 "a job from cron" cron started 01 2 345 67
same "  has the same bits" "$(state whole)" "$(state started)"
expect_exit 0 "a replay on two workers" ranks 3 "$MTPS" train -c started/config.yaml --run-dir replayed --replay started --servers 1
same "  too" "$(state whole)" "$(state replayed)"
expect_exit 0 "a rollback" "$MTPS" passes rollback started 7
awk 'NR == 1 || FNR > 1' files/[0-5].csv >first.csv
expect_exit 0 "  forgets the later rows" equals_numpy started first.csv

# ---- versions
options=(--set publish.with_counters=true --publish served)
expect_exit 0 "a job that publishes" cron published 0123 4567
expect_exit 0 "  serves the histories that it has" "$MTPS" verify-export --ckpt published --bundle served --set data.eval=test.csv
same "  and all items" "$(items_of files/*.csv | checksum)" "$(listed served | checksum)"
printf '1\n2\n' >items.txt
expect_exit 0 "erased items" "$MTPS" forget published --ids item=items.txt
same "  are served no more" "$(items_of files/*.csv | grep -vxFf items.txt | checksum)" "$(listed served | checksum)"
oracle log 8 1500 60 8 | awk -F, -v OFS=, 'NR % 100 == 0 { $2 = 1 } 1' >published.log/8.csv
expect_exit 0 "  nor after a pass with their views" go_on published
same "  which is learnt" "1 0" "$(grep -cxm 1 -Ff items.txt <(items_of published.log/8.csv)) $(grep -c 'set aside' "$err")"
same "  without them" 0 "$(listed served | grep -cxFf items.txt)"
expect_exit 0 "an erased user" "$MTPS" forget published --id user=7
check "  loses the history and the seen items" grep -qE 'states of counters: 2\b' "$out" "$err"

# ---- the check of versions
options=(--set publish.with_counters=true --publish served --set 'tables.default.optimizer={sgd: {lr: 0}}')
expect_exit 0 "another job, which learns nothing" cron idle 01234567
check "  is held back for its recall" grep -qE 'task next has a recall of 0\.0[0-9]* on [0-9]+ rows, against 0\.[1-9]' "$err"

# ---- the guard
options=()
paste -d, <(oracle log 8 1500 60 8 | cut -d, -f1) <(oracle log 18 1500 60 8 | cut -d, -f2-) >whole.log/8.csv
expect_exit 0 "a pass with the items of other users" go_on whole
check "  is set aside" grep -q 'pass 9 .* is set aside: the items of task next do not match their users' "$err"
expect_exit 0 "  and adds nothing" equals_numpy whole all.csv

# ---- old items
options=(--set 'tables.item.evict.unseen=2 h')
expect_exit 0 "a job that evicts items" cron evicting 0123 4567
listed evicting >left.txt
same "  has the recent ones" 0 "$(items_of files/[567].csv | grep -cvxFf left.txt)"
same "  and none of the old" 0 "$(items_of files/[4567].csv | grep -cvxFf - left.txt)"

# ---- side tables
options=(--set 'data.joins=[{files: items.csv, key: item}]' --set tasks.next.retrieve.catalogue=table)
oracle items 0 640 >items.csv
expect_exit 0 "a catalogue from a side table" cron table 0123
oracle items 10 900 >items.csv
expect_exit 0 "whose table changes" cron table 45
same "  has the new items" "$(tail -n +2 items.csv | cut -d, -f1 | sort | checksum)" "$(listed table | checksum)"
expect_exit 0 "a replay" "$MTPS" train -c table/config.yaml --run-dir table_again --replay table
same "  has each table at its time" "$(state table)" "$(state table_again)"

options+=(--set tasks.next.retrieve.catalogue=both --set 'tables.item.evict.unseen=2 h')
{ oracle items 0 20 && oracle items 880 900 | tail -n +2; } >items.csv
expect_exit 0 "a catalogue from both the log and a table" cron union 0123 4567
listed union >left.txt
tail -n +2 items.csv | cut -d, -f1 >offered.txt
same "  has the table's items and the recently liked ones" 0 "$(awk -F, '$4 == 1 { print $2 }' files/[567].csv | cat - offered.txt | grep -cvxFf left.txt)"
same "  and no other old ones" 0 "$(items_of files/[4567].csv | cat - offered.txt | grep -cvxFf - left.txt)"

# ---- a task that comes later
ranking=(--set 'model={type: dnn, bottom: {layers: [8]}}' --set tasks.liked.label=liked --publish served_both)
options=("${ranking[@]}" --set tasks.next=null --set 'metrics.top_k=[]')
expect_exit 0 "a job that only ranks" cron both 012
options=("${ranking[@]}" --set hot_start.mode=all)
expect_exit 0 "gets the task" cron both 34567
check "  and serves it once it beats the most popular items" grep -q 'the new task next is fit to be served' "$err"
finish
