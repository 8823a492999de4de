#!/usr/bin/env bash
# The guard on a log that changes in ordinary ways, and against a served version that ages.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

# hour N FIRST_VIDEO FIRST_VIEWER [AWK]: 900 views of 60 videos by 80 viewers appear in $log. Viewers
# keep to one of four topics, and like every third video. The program may change a row before it is printed.
hour() {
    mkdir -p "$log"
    awk -v h="$1" -v videos="$2" -v viewers="$3" -v x="$((48271 * $1 + 11))" '
        function draw() { x = x * 16807 % 2147483647; return x / 2147483647 }
        BEGIN { print "viewer,video,time,like"
            for (i = 0; i < 900; i++) {
                viewer = viewers + int(draw() * 80); video = videos + viewer % 4 + 4 * int(draw() * 15)
                time = 1700000000 + h * 3600 + 4 * i; chance = video % 3 ? 0.1 : 0.7; '"${4:-}"'
                print "u" viewer "," video "," time "," (draw() < chance) } }' >"$log/$((100 + $1)).csv"
}
follow() { "$MTPS" train -c "$config" --follow --run-dir "$log.run" --set "data.train=$log" "$@"; }
outcomes() { # OUTCOME: the passes that have it
    "$MTPS" passes list "$log.run" | awk -v outcome="$1" 'index($0, outcome) { print $1 }' | xargs | sed 's/^$/none/'
}
newest() { find "$log.out" -maxdepth 1 -name '[0-9]*' -printf '%f\n' | sort -n | tail -n 1; }

cat >common.yaml <<'YAML'
version: 2
data: {user: viewer, time: time}
train: {batch_size: 50}
cluster: {threads: 1}
follow: {complete: rename, stop_when_idle: 0}
YAML
cat >ranking.yaml <<'YAML'
include: common.yaml
features: [{names: [viewer, video]}]
tasks: {like: {label: like}}
model: {type: lr}
tables: {default: {optimizer: {sgd: {lr: 3}}}}
YAML
cat >retrieval.yaml <<'YAML'
include: common.yaml
features: [{names: [viewer, video]}]
tasks: {next: {retrieve: {item: video, user_side: {of: viewer}, negatives: 32, seen: none}}}
tables: {default: {dim: 8, init: {normal: 0.1}, optimizer: {adam: {lr: 0.05}}}}
metrics: {top_k: [15]}
YAML

# ---- new ids
log=ids config=ranking.yaml
for h in 0 1 2 3 4 5; do hour $h 1000 0; done
for h in 6 7 8; do hour $h 2000 0; done
for h in 9 10 11; do hour $h 2000 500; done
for h in 22 23 24; do hour $h 3000 900; done
hour 25 3000 900 'video = "v" video'
hour 26 3000 900
expect_exit 0 "a new catalogue, new viewers, and both after a gap" follow
same "  are learnt, but not another spelling" 16 "$(outcomes 'set aside')"
mv ids gone
expect_exit 0 "a replay without the files" "$MTPS" train -c ids.run/config.yaml --run-dir again --replay ids.run
same "  has the same bits" "$(digest ids.run)" "$(digest again)"

# ---- ids that a fault has replaced, in the usual spelling
for config in ranking.yaml retrieval.yaml; do
    log=replaced_${config%.yaml}
    for h in {0..21}; do hour $h 1000 100; done
    for h in 8 9 10; do hour $h 1000 100 'video = 1000 + int(draw() * 200)'; done
    for h in 12 13; do hour $h 1000 100 'viewer = int(draw() * 9000)'; done
    hour 15 1000 100 'video = 1000 + video * 7919 % 8999'
    hour 17 1000 100 'viewer += 5000'
    hour 19 1000 100 'viewer = 1000 + i'
    tail -n +2 "$log/119.csv" >newcomers
    hour 19 1000 100
    cat newcomers >>"$log/119.csv"
    expect_exit 0 "random, hashed and shifted ids with $config" follow
    same "  are set aside, but not a crowd that joins the usual viewers" "9 10 11 13 14 16 18" "$(outcomes 'set aside')"
    check "  and random ones are called so" grep -q 'pass 9 .* feature video .* may be random' "$err"
    for h in 22 23 24; do hour $h 4000 100; done
    expect_exit 0 "  then a new catalogue" follow
    same "  is learnt once a second hour has it" 23 "$(outcomes accepted)"
    for h in {25..36}; do hour $h 4000 100; done
    hour 37 5000 100
    expect_exit 0 "  and the next one" follow
    same "  is learnt at once" "9 10 11 13 14 16 18" "$(outcomes 'set aside')"
done

log=known config=retrieval.yaml
for h in {0..9}; do hour $h 1000 0 'if (i % 6 == 0) video = 1000 + int(draw() * 200)'; done
hour 8 1000 0 'video = 1000 + int(draw() * 200)'
expect_exit 0 "videos that are drawn at random from the known ones" follow
same "  are set aside" 9 "$(outcomes 'set aside')"

# ---- a demand that moves on
log=demand config=retrieval.yaml
# A few views go to any video, so that all ids are known.
others='if (i % 6 == 0) video = 1000 + int(draw() * 120)'
for h in 0 1 2 3 4 5 6; do hour $h 1000 0 "$others"; done
for h in 7 8 9 10 11 12 13; do hour $h 1060 0 "$others"; done
hour 14 1060 0 'video = videos + int(draw() * 60)'
expect_exit 0 "other videos come into demand" follow
same "  and only videos that do not match their viewers are set aside" 15 "$(outcomes 'set aside')"

# ---- a wave of viewers who have no history
log=wave
history=(--set 'data.counters=[{name: watched, of: viewer, value: video, last: 5}]' --set 'metrics.top_k=[12]'
    --set 'features=[{name: video}, {name: watched, table: video}]' --set tasks.next.retrieve.user_side.of=watched)
for h in 0 1 2 3 4 5 6 7 8; do hour $h 1000 0; done
hour 9 1000 0 'viewer = 1000 + i'
expect_exit 0 "an hour of viewers who come only once" follow "${history[@]}"
same "  is learnt" none "$(outcomes 'set aside')"

# ---- another named score
log=scores
scored() { follow --publish scores.out --set "ranking.scores={feed: $1}"; }
for h in 0 1 2; do hour $h 1000 0; done
expect_exit 0 "a job with a named score" scored next
hour 3 1000 0
expect_exit 0 "  that is turned upside down" scored '0 - next'
check "  is warned" grep -q 'since the named scores changed, task next has a recall of 0' "$err"
same "  and keeps its version" 3 "$(newest)"
hour 4 1000 0
expect_exit 0 "a score with the same order" scored '2 * next'
same "  is published" 4 "$(newest)"

# ---- a served version that ages
log=ageing config=ranking.yaml
for h in 0 1 2 3; do hour $h 1000 0; done
noisy=(--publish ageing.out --set hot_start.mode=all --set tables.default.optimizer.sgd.lr=150)
expect_exit 0 "a job" follow --publish ageing.out
for h in 4 5; do hour $h 1000 0; done
expect_exit 0 "  gets a learning rate that makes it worse for good" follow "${noisy[@]}"
check "  is compared on the same rows" grep -q 'pass 6 is not published: task like has a loss of .* on 900 rows' "$err"
same "  and keeps its version" 4 "$(newest)"
for h in 6 7 8; do hour $h 1000 0 'chance = video % 3 == 1 ? 0.93 : 0'; done
expect_exit 0 "other videos are liked" follow "${noisy[@]}"
check "  so the model replaces that version" test "$(newest)" -gt 4
same "  and has learnt all passes" none "$(outcomes 'set aside')"

# ---- late rows
log=late
counter=(--set 'data.counters=[{name: views, of: video, time: time}]'
    --set 'features=[{names: [viewer, video]}, {name: views, kind: dense, transform: log1p}]')
for h in 0 1 2 3 4 5; do hour $h 1000 0 'if (i % 7 == 0) time += int(draw() * draw() * 30000)'; done
hour 6 1000 0 'time -= 3600'
expect_exit 0 "a backlog with late rows" follow "${counter[@]}"
same "  has a pass for each hour, of however many files" "900 900 900 900 900 1800" \
    "$("$MTPS" passes list late.run | awk 'NR > 1 { print $4 }' | xargs)"

# ---- a reordered copy among other rows
log=copies
for h in 0 1 2; do hour $h 1000 0; done
head -n 9 copies/101.csv >copies/101a.csv
sed -i 2,9d copies/101.csv
expect_exit 0 "a job whose passes have several files" follow --set follow.min_rows=800
(head -n 1 copies/101a.csv && tail -n +2 copies/101a.csv | tac) >copies/101b.csv
hour 3 1000 0
expect_exit 0 "  gets the rows of a small one again, in another order" follow --set follow.min_rows=800
check "  and warns" grep -q 'copies/101b.csv is a duplicate of copies/101a.csv' "$err"
same "  and learns each row once" 3600 \
    "$("$MTPS" ckpt dump --table video copies.run | awk -F, 'NR > 1 { n += $2 } END { print n }')"
finish
