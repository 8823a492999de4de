#!/usr/bin/env bash
# An edit that gives a trained model other inputs is named in a warning, and other edits are not.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
unset MTPS_VERBOSE

awk 'BEGIN { srand(1); print "ts,later,user,item,other,click"
    for (n = 0; n < 400; n++) { u = int(rand() * 12); t = 1767225600 + 60 * n
        printf "%d,%d,u%d,i%d,i%d,%d\n", t, t + 600 * n, u, rand() * 15, n % 15, rand() < .1 + u / 15 } }' >log.csv
awk 'BEGIN { print "item,other,shop,price"; for (i = 0; i < 15; i++) printf "i%d,i%d,s%d,%d\n", i, 14 - i, i % 4, i }' >items.csv
awk 'BEGIN { print "user,age"; for (i = 0; i < 12; i++) print "u" i "," i }' >users.csv
awk 'BEGIN { print "user,town"; for (i = 0; i < 12; i++) print "u" i ",t" i % 3 }' >towns.csv
awk 'BEGIN { print "ts,user"; for (n = 0; n < 900; n++) print 1767225610 + 30 * n ",u" n * 7 % 12 }' >likes.csv
cp items.csv newer.csv
cat >m.yaml <<'YAML'
version: 2
data:
  train: log.csv
  time: ts
  joins:
    - {files: items.csv, key: item}
    - {files: users.csv, key: user}
    - {files: towns.csv, key: user}
    - {files: likes.csv, key: user, events: {wait: 3 min, flag: liked, time: ts}}
  counters:
    - {name: unread, of: item}
    - {name: busy, of: user, half_life: 10 min, where: age > 2}
    - {name: rate, of: user, mean: liked}
features: [{name: user}, {name: shop}, {names: [busy, rate], kind: dense}]
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 50, lanes: 2}
cluster: {threads: 1}
YAML
expect_exit 0 "a model" "$MTPS" train m.yaml --run-dir run
expect_exit 0 "  and a bundle that counts the rows as it does" "$MTPS" export run -o bundle --without-counters
"$MTPS" predict -q run log.csv >want.csv
warning='changes inputs that the model was trained with'

warns() { # KEY SED-SCRIPT
    sed "$2" m.yaml >edited.yaml
    for model in run bundle; do
        expect_exit 0 "the $model scores after $2" "$MTPS" predict -q "$model" log.csv -c edited.yaml
        different "  with other scores" "$(checksum <want.csv)" "$(checksum <"$out")"
        same "  and one warning that names $1" 1 "$(grep -c "$warning.* $1 " "$err")"
    done
}
warns 'data.counters.1.half_life of the counter busy' 's/10 min/1 d/'
warns 'data.counters.0.where of the counter busy' '/unread/d; s/age > 2/age > 5/'
warns data.counters.1.time 's/time: ts$/time: later/'
warns data.joins.0.key 's/key: item/key: other/'
warns data.joins.0.where 's/key: item/&, where: price > 5/'
warns data.joins.1.missing 's/users.csv/&, missing: ["7"]/'
warns data.joins.3.events.wait 's/3 min/1 min/'
warns data.train.missing 's/time: ts$/&\n  missing: [u3]/'

is_quiet() { # SENTENCE SED-SCRIPT [MODEL]
    sed "$2" m.yaml >edited.yaml
    for model in ${3:-run bundle}; do
        expect_exit 0 "the $model scores with $1" "$MTPS" predict -q "$model" log.csv -c edited.yaml
        same_bytes "  as before" want.csv "$out"
        same "  and without the warning" 0 "$(grep -c "$warning" "$err")"
    done
}
is_quiet "the unedited file" ''
is_quiet "other spellings and files" 's/10 min/600/; s/age > 2/age>2/; s/items.csv/newer.csv/'
is_quiet "an edited counter that it does not read" 's/of: item/of: other/'
is_quiet "an edited side table that it does not read" 's/towns.csv/&, where: town == "t1"/' run
is_quiet "side tables in another order" '/items.csv/{h;d}; /towns.csv/G'

own_copy='its own copy'
expect_exit 0 "a bundle with its side tables" "$MTPS" export run -o whole --with-joins
mkdir newer && cp items.csv newer
sed 's|items.csv|newer/&|' m.yaml >edited.yaml
for edit in --config=edited.yaml --set=data.joins.0.files=items.csv; do
    expect_exit 0 "  scores with $edit" "$MTPS" predict -q whole log.csv "$edit"
    same "  and says that it does not use that file" 1 "$(grep -c "data.joins.0.files.*$own_copy" "$err")"
    expect_exit 0 "a bundle without them" "$MTPS" predict -q bundle log.csv "$edit"
    same "  uses the file" 0 "$(grep -c "$own_copy" "$err")"
done
sed '/items.csv/{h;d}; /towns.csv/G' m.yaml >edited.yaml
expect_exit 0 "the same files in another order" "$MTPS" predict -q whole log.csv -c "$PWD/edited.yaml"
same "  get no warning" 0 "$(grep -c "$own_copy" "$err")"

edit=--set=data.counters.1.half_life=1h
warns_once() { # COMMAND ARGUMENT...
    expect_exit 0 "$1 with --set" "$MTPS" "$@" "$edit"
    same "  warns once" 1 "$(grep -c "$warning" "$err")"
}
warns_once eval run log.csv
warns_once importance run --set data.eval=log.csv
finish
