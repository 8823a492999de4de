#!/usr/bin/env bash
# Bundles at addresses, against a real S3 server: bucket.sh exports|pipeline|races. The Python file of
# that name has the cases.
. "${TOP:?}/tests/e2e/lib.sh"
need_server
need python3
why=$(python3 "$TOP/tests/lib/store.py" missing)
[ -z "$why" ] || skip "$why"

small_data
rows 1 8000 >all.csv
awk 'BEGIN { print "item,shop"; for (i = 0; i < 83; i++) print "i" i ",s" i % 7 }' >shops.csv
config m | sed -e '/^  eval:/d' -e 's/train.csv/log/' -e 's/names: \[user, item\]/names: [user, item, shop]/' \
    -e 's/^  group: user/  joins: [{files: [shops.csv], key: item}]/' -e '/^checkpoint:/d' >m.yaml
cat >>m.yaml <<YAML
cluster: {threads: 1}
follow: {complete: rename}
guard: {passes: "off", models: "off"}
publish: {keep: 3}
YAML
export PYTHONPATH=$TOP/tests/lib:$TOP/serve/python PYTHONDONTWRITEBYTECODE=1 XDG_CACHE_HOME=$work/caches
export MTPS_PROGRAM=$MTPS MTPS_INFER_LIBRARY=$BUILD/serve/libmtps_infer.so
python3 "$TOP/tests/e2e/bucket/$1.py"
