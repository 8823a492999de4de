#!/usr/bin/env bash
# Erased users and removed videos leave the served version with the next `mtps retrain`, whatever else happens in
# that night, and do not come back. What is served is compared with counts of the files.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
unset MTPS_VERBOSE

day() { # NUMBER [TASTES]: a user watches 8 of the 40 videos, or with TASTES = 0 those of another kind
    awk -v d="$1" -v tastes="${2:-1}" 'BEGIN { srand(d); print "time,user,video"
        for (n = 0; n < 500; n++) { u = int(rand() * 200)
            printf "%d,u%d,v%d\n", 1700006400 + 86400 * d + 100 * n, u, (u + !tastes) % 5 * 8 + int(rand() * 8) }
        printf "%d,u7,v%d\n", 1700006400 + 86400 * d + 60000, d }'
}
cat >feed.yaml <<'YAML'
version: 2
cluster: {threads: 1}
data:
  train: log
  time: time
  user: user
  joins: [{files: videos, key: video, replace: true, where: "hidden == 0"}]
  counters: [{name: views, of: user}]
features: [{names: [user, video]}, {name: views, kind: dense, transform: [log1p]}]
tables: {default: {dim: 8}}
tasks: {next: {retrieve: {item: video, keep_seen: false, catalogue: table, negatives: 16, user_side: {of: [user, views], layers: [8]}}}}
metrics: {top_k: [5]}
train: {batch_size: 32, epochs: 6, optimizer: {adam: {lr: 0.03}}}
publish: {with_counters: always, keep: 9}
YAML
night() { "$MTPS" retrain -q feed.yaml --test test.csv --count-test --publish served --runs runs --json "$@"; }
next_day() { mv test.csv "log/$(($1 - 1)).csv" && day "$1" >test.csv; }
restore() { rm -rf runs served log videos && cp -a saved/* .; }
newest() { find served -maxdepth 1 -name '[0-9]*' -printf '%f\n' | sort -n | tail -n 1; }
has_embedding() {
    printf 'id\n%s\n' "$1" >id.csv
    "$MTPS" ckpt dump runs/current --table user --ids id.csv 2>/dev/null | grep -c "^$1,"
}

# Prints each user's count of views, and then each pair that may be recommended.
is_served() {
    "$MTPS" predict -q served -i requests.csv --keep user,views -o - 2>/dev/null | awk -F, 'NR > 1 { print $1, $2 + 0 }' | sort
    "$MTPS" recommend -q served -i users.csv --top-k 40 -o lists.csv >/dev/null 2>&1
    awk -F, 'NR > 1 { for (i = 2; i <= NF; i++) if ($i ~ /^v/) print $1, $i }' lists.csv | sort
}
follows_from() { # REMOVED-IDS FILE...: the same from the files; an erased user keeps the rows of day 5
    awk -F, -v removed=" $1 " 'FNR > 1 && (!index(removed, " " $2 " ") || $1 >= 1700006400 + 5 * 86400) { n[$2]++; seen[$2, $3] }
        END { for (u = 0; u < 10; u++) print "u" u, n["u" u] + 0 | "sort"
            close("sort")
            for (u = 0; u < 10; u++) for (v = 0; v < 40; v++)
                if (!(("u" u, "v" v) in seen) && !index(removed, " v" v " ")) print "u" u, "v" v | "sort" }' "${@:2}"
}
serves() { same_bytes "$1" <(follows_from "${@:2}") <(is_served); } # WHAT REMOVED-IDS FILE...

mkdir log videos saved
(echo video,hidden && seq -f v%g,0 0 39) >videos/all.csv
(echo user && seq -f u%g 0 9) >users.csv
(echo time,user,video && seq -f 1701000000,u%g,v0 0 9 | awk -F, -v OFS=, '{ $1 += NR } 1') >requests.csv
day 1 >log/1.csv && day 2 >test.csv
expect_exit 0 "the first night" night --hot
serves "  has counted and seen the test rows" "" log/1.csv test.csv
next_day 3
expect_exit 0 "the second night" night --hot
serves "  likewise" "" log/* test.csv
cp -a runs served log videos test.csv saved

# ---- a repair on the same day
next_day 4 && cp log/3.csv sound.csv
seq -f "1700270%03g,$(grep -m 1 -o 'u1,v.*' sound.csv)" 1 30 >>log/3.csv
expect_exit 0 "a night publishes the rows of a bot" night --hot --force
cp sound.csv log/3.csv
expect_exit 0 "  and is repeated with the same test once they are deleted" night --hot
serves "  which takes them out of the counts" "" log/* test.csv
restore

# ---- an erasure
expect_exit 0 "a user is erased" "$MTPS" forget runs/served --id user=u7
expect_exit 0 "the same night again" night --hot
same "  publishes" "published 3" "$(json outcome <"$out") $(json version <"$out")"
serves "  all but that user" u7 log/* test.csv
expect_exit 0 "and once more" night --hot
same "  does not" "unchanged 3" "$(json outcome <"$out") $(newest)"
next_day 4 && sed -i /,u7,/d test.csv
echo 1700100000,u1,v9 >>log/1.csv
expect_exit 0 "the next night has the user's tested rows, and a late row of another" night --hot
same "  which bring no embedding back" "0 1" "$(has_embedding u7) $(has_embedding u1)"
serves "  and no view" u7 log/* test.csv
next_day 5
expect_exit 75 "a night without --hot is stopped" night --until 20
expect_exit 0 "  and resumes" night --force
same "  without the old rows" "0 1" "$(has_embedding u7) $(has_embedding u1)"
serves "  while the user's later rows count" u7 log/* test.csv
next_day 6
expect_exit 0 "the night that learns those" night --hot --force --keep 2
same "  gives the user an embedding" 1 "$(has_embedding u7)"
check "  and has deleted the version that was published again, with its run" test ! -e served/3 -a -e served/5

restore
expect_error 77 'is running' "an erasure waits for the night" flock runs/lock "$MTPS" forget runs/served --id user=u7
run "$MTPS" forget runs/served --id user=u7
rm -r served/2
expect_exit 0 "a rollback after an erasure" night --hot
serves "  serves the first night without the user" u7 log/*
next_day 4 && sed -i /,u7,/d test.csv
expect_exit 0 "  and the next night" night --hot
same "  goes on from that one" "runs/run-1 0" \
    "$("$MTPS" config get runs/current/config.yaml hot_start.from | xargs) $(has_embedding u7)"
serves "  with all other rows" u7 log/* test.csv

restore && find runs/run-2/checkpoints -name '*.h5' -exec truncate -s 100 {} +
expect_exit 0 "a user is erased although the served run is damaged" "$MTPS" forget runs/served --id user=u7
expect_exit 66 "  and a night without a test" night --hot --test none.csv
serves "  serves the run before it without the user" u7 log/*

# ---- a log without times, in one file that is written anew each night
restore && rm -r runs served log/*
untimed=(--force --set data.time=null --set data.counters=null --set 'features=[{names: [user, video]}]'
    --set 'tasks.next.retrieve.user_side.of=[user]' --set train.epochs=1)
export_days() { for d in "$@"; do day "$d"; done | grep -v '^time' | cut -d, -f2- | sed '1i user,video' >log/all.csv; }
export_days 1 && day 2 | cut -d, -f2- >test.csv
run night "${untimed[@]}"
run "$MTPS" forget runs/served --id user=u7
expect_exit 0 "a night without times is repeated after an erasure" night "${untimed[@]}" --set seed=2
export_days 1 2 && day 3 | cut -d, -f2- | grep -v u7, >test.csv
expect_exit 0 "  the next has the tested rows" night "${untimed[@]}" --hot
export_days 2 1 && day 4 | cut -d, -f2- | grep -v u7, >test.csv
expect_exit 0 "  and another trains anew on them" night "${untimed[@]}"
same "  which bring nothing back" "0 40" "$(has_embedding u7) $(is_served | grep -c '^u7 v')"
echo u7,v39 >>log/all.csv
expect_exit 0 "  but a new row" night "${untimed[@]}" --hot
same "  is learnt and seen" "1 39" "$(has_embedding u7) $(is_served | grep -c '^u7 v')"

# ---- other ways of training on old rows
cat >clicks.yaml <<'YAML'
version: 2
cluster: {threads: 1}
data: {train: log, time: time, counters: [{name: views, of: user}]}
features: [{names: [user, video]}, {name: views, kind: dense}]
tasks: {odd: {label: "time % 200 > 0"}}
model: {type: dnn, bottom: {layers: [4]}}
YAML
clicks() { "$MTPS" retrain -q clicks.yaml --test test.csv --publish served --runs runs --force "$@"; }
restore && rm -r runs served
run clicks
run "$MTPS" forget runs/served --id user=u7
cp -aL runs/served erased
for key in data.one_pass=true 'pretrain={data: {files: log/1.csv}, labels: {odd: "time % 200 > 0"}, features: [user, video]}'; do
    expect_exit 0 "a night with $key" clicks --set "$key"
    same "  skips the old rows" "0 1" "$(has_embedding u7) $(has_embedding u1)"
done
follow() { "$MTPS" train -q clicks.yaml --follow --run-dir runs/current --set follow.stop_when_idle=0 --set 'hot_start={from: erased, mode: all}'; }
rm -r runs
expect_exit 0 "a followed job on the same files" follow
same "  too" "0 1" "$(has_embedding u7) $(has_embedding u1)"
run "$MTPS" forget runs/current --id user=u1
(day 3 | grep -v ,u1, && echo 1700100000,u1,v9) >log/3.csv
expect_exit 0 "  and after its own erasure" follow
same "  it skips a late row, but learns new ones" "1 0" "$(has_embedding u7) $(has_embedding u1)"
day 4 | grep -v ,u1, >log/4.csv && run follow
(day 5 | grep -v ,u1, && echo 1700100001,u1,v9) >log/5.csv && run follow
run "$MTPS" export runs/current -o followed --with-counters
same "  nor does it count one that comes days later" u1,0 \
    "$("$MTPS" predict -q followed -i requests.csv --keep user,views -o - 2>/dev/null | grep ^u1, | cut -d, -f1,2)"

# ---- take-downs
restore && sed -i /^v21,/d videos/all.csv
expect_exit 0 "a row is deleted on the same day" night --hot
serves "  and its video leaves" v21 log/* test.csv
rm -r served/[23]
expect_exit 0 "  also after a rollback" night --hot
serves "  to the first night" v21 log/*

restore
mv test.csv counted.csv && day 3 0 >log/3.csv && day 4 >test.csv
printf 'video,hidden\nv20,1\n' >videos/upload-1.csv
expect_exit 1 "an upload hides a video in a night that is refused" night --hot --set hot_start.relearn=true --set data.train=log/3.csv
serves "  so yesterday's model is served without it" v20 log/[12].csv counted.csv
printf 'time,user\n1,u1\n' >log/3.csv && sed -i /^v21,/d videos/all.csv
expect_error '64|65' '3.csv' "a row is deleted in a night with a broken file" night --hot
serves "  which takes effect too" "v20 v21" log/[12].csv counted.csv
echo broken >runs/served/counted/0/test.csv && sed -i /^v22,/d videos/all.csv
run night --hot
serves "  even if the copy of the counted rows is damaged" "v20 v21 v22" log/[12].csv
sed -i '12,$d' videos/all.csv
run night --hot
same "a table that was cut short is not published" "5 1" "$(newest) $(grep -c 'would leave the catalogue' "$err")"

# ---- broken tables beside removals
restore && sed -i '30,$d' videos/all.csv
printf 'video,hidden\nv20,1\nv99,0\n' >videos/upload-1.csv
run "$MTPS" forget runs/served --id user=u7
expect_exit 66 "a failed night has a cut table, an erasure, a hidden video and a new one" night --hot --test none.csv
serves "  and publishes only the two removals" "u7 v20" log/* test.csv
rm -r videos && run "$MTPS" forget runs/served --id user=u1
expect_exit 66 "the table is gone in a night with an erasure" night --hot
serves "  which still arrives" "u1 u7 v20" log/* test.csv
restore && sed -i 's/^v3\(.\),/w3\1,/' videos/all.csv
expect_exit 66 "a quarter of the videos make way for new ones in a failed night" night --hot --test none.csv
serves "  and leave" "$(seq -s ' ' -f v%g 30 39)" log/* test.csv
restore && sed -i 's/^\(v3.\),0/\1,1/; /^v20,/d' videos/all.csv
expect_exit 66 "a complete table hides a quarter of the videos, and deletes one" night --hot --test none.csv
serves "  which all leave" "v20 $(seq -s ' ' -f v%g 30 39)" log/* test.csv

restore && rm -r runs served
(echo video,topic,e && seq 0 39 | awk '{ print "v" $1 ",t" $1 % 3 "," $1 " 9" }') >topics.csv
(echo user,town && seq 0 199 | awk '{ print "u" $1 ",town-of-" $1 "." }') >towns.csv
tables=(--count-test --set 'data.joins=[{files: topics.csv, key: video}, {files: towns.csv, key: user}]'
    --set 'data.counters=[{name: views, of: [user, topic]}]' --set 'tables.e={vectors: e, dim: 2}' --set publish.with_counters=true
    --set 'features=[{names: [user, topic, town]}, {name: views, kind: dense}, {name: e, column: video, table: e}]')
day 9 | grep -v ,u7, >probe.csv
expect_exit 0 "a ranking model reads columns, vectors and counters of side tables" clicks "${tables[@]}"
run "$MTPS" predict served probe.csv --keep views -o before.csv
mkdir sound && cp topics.csv towns.csv sound
run "$MTPS" forget runs/served --id user=u7
sed -i 's/,t[0-9],/,,/; 2,6s/ 9/ -9/' topics.csv && sed -i '/^u7,/d; 195,$d' towns.csv
expect_exit 66 "  which are broken in a failed night" clicks "${tables[@]}" --test none.csv
cp sound/* . && run "$MTPS" predict served probe.csv --keep views -o after.csv
same_bytes "  but the other users keep their scores" before.csv after.csv
same "  and only the erased user's row is gone" "town-of-199." "$(grep -aoE 'town-of-(7|199)\.' served/2/model.mtps)"

towns() { grep -aoE 'town-of-[6-9]\.' "served/$(newest)/model.mtps" | tr -dc '0-9\n' | sort | xargs; }
for key in user '[video, user]'; do
    rm -r runs served
    sed '1s/$/,video/; 2,$s/$/,v1/' sound/towns.csv >towns.csv
    [[ $key == user ]] && cp sound/towns.csv .
    tables=(--set "data.joins=[{files: towns.csv, key: $key}]" --set 'features=[{names: [user, town]}, {name: views, kind: dense}]')
    run clicks "${tables[@]}"
    run "$MTPS" forget runs/served --id user=u7 --id user=u8
    sed -i 's/town-of-[67]\.//' towns.csv
    expect_exit 66 "a failed night has blanked rows with the key $key" clicks "${tables[@]}" --test none.csv
    same "  and removes those of the erased users" "6 9" "$(towns)"
done
run "$MTPS" forget runs/served --id user=u9
sed -i '/^u9,/d; 150,$d' towns.csv
run clicks "${tables[@]}" --test none.csv
check "  but warns if such a table is cut off" grep -q 'towns.csv: the erasure may be incomplete' "$err"
sed '1s/$/,video/; 2,$s/$/,v1/; /^u9,/d' sound/towns.csv >towns.csv
run clicks "${tables[@]}" --test none.csv
same "  and removes the row once the table is whole" "6" "$(towns)"

restore && rm -r runs served
run night --set tasks.next.retrieve.catalogue=log
run "$MTPS" forget runs/served --id video=v20
next_day 4 && next_day 5
expect_exit 0 "a video is erased from a catalogue of the log" night --set tasks.next.retrieve.catalogue=log --force
same "  and later views do not bring it back" "0 1" "$(is_served | grep -c ' v20$') $(grep -cm 1 ,v20$ log/4.csv)"

mkdir vectors
printf '{"video": "v%d", "e": [1, 2], "hidden": 0}\n' 1 2 3 >vectors/1.jsonl
printf '{"video": "v%d", "e": [2, 1], "hidden": %d}\n' 1 1 2 1 2 0 >vectors/2.jsonl
cat >vectors.yaml <<'YAML'
version: 2
cluster: {threads: 1}
data: {train: log/1.csv, joins: [{files: vectors, format: jsonl, key: video, replace: true, where: "hidden == 0"}]}
features: [{name: e, column: video, table: e}]
tables: {e: {vectors: e, dim: 2}}
tasks: {odd: {label: "time % 200 > 0"}}
model: {type: dnn, bottom: {layers: [4]}}
YAML
expect_exit 0 "an upload hides one video, and has a hidden and a shown row of another" "$MTPS" train vectors.yaml --run-dir vectors-run
printf 'id\nv1\nv2\nv3\n' >id.csv
same "  so only the first loses its vector" "v2 v3" \
    "$("$MTPS" ckpt dump vectors-run --table e --ids id.csv 2>/dev/null | grep -o '^v[0-9]' | xargs)"
finish
