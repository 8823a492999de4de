#!/usr/bin/env bash
# many_versions.sh N: the server's memory stays flat while it answers requests and loads N versions.
. "${TOP:?}/tests/e2e/lib.sh"
need python3
need_server
if nm -D "$MTPS" | contains -E '__(asan|tsan)_init'; then skip "a sanitizer holds back freed memory"; fi

awk 'BEGIN { print "time,user,item,click"
    for (i = 0; i < 2000; i++) print 1700000000 + i ",u" i % 47 "," i % 300 "," (i % 3 == 0) }' >log.csv
cat >job.yaml <<'END'
version: 2
data: {train: log.csv, user: user, time: time, counters: [{name: trend, of: item, half_life: 1 h}]}
features: [{names: [user, item]}, {name: trend, kind: dense}]
tasks: {click: {label: click}, next: {retrieve: {item: item, negatives: 8}}}
model: {type: dnn, bottom: {layers: [64]}}
cluster: {threads: 1}
END
expect_exit 0 "a model that uses every cache" "$MTPS" train job.yaml --run-dir run
expect_exit 0 "its bundle" "$MTPS" export run -o exported --version 1 --with-counters
expect_exit 0 "the memory is flat over ${1:?the number of versions} versions" \
    python3 -B "$TOP/tests/e2e/replies/many_versions.py" "$1"
cat "$out"
expect_exit 0 "and so is that of a Python program" \
    env MTPS_INFER_LIBRARY="${BUILD:?}/serve/libmtps_infer.so" PYTHONPATH="$TOP/serve/python" \
    python3 -B "$TOP/tests/e2e/replies/many_models.py" "$1"
cat "$out"
finish
