#!/usr/bin/env bash
# A pickled model has its contents, whatever happens to its files. A pickled run notices another model.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_PROGRAM=$MTPS MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
mkdir scratch && export TMPDIR=$work/scratch
small_data
awk 'BEGIN { print "item,shop"; for (i = 0; i < 83; i++) print "i" i ",s" i % 7 }' >shops.csv
sed -i -e 's/names: \[user, item\]/names: [user, item, shop]/' \
    -e 's/^  group: user/  joins: [{files: [shops.csv], key: item}]/' small.yaml
echo 'cluster: {threads: 1}' >>small.yaml

# Versions that need other files: a delta of a delta, and a published version with parts.
for steps in 4 8 12; do
    expect_exit 0 "a run trains $steps steps" "$MTPS" train small.yaml --run-dir chain --set train.max_steps=$steps
    delta=()
    ((steps == 4)) || delta=(--delta-from "deltas/$((steps - 4))")
    expect_exit 0 "and is exported" "$MTPS" export chain -o deltas --with-joins "${delta[@]}"
done
expect_exit 0 "a job publishes" "$MTPS" train small.yaml --run-dir followed --follow --publish published --set data.eval=null \
    --set follow.stop_when_idle=0s --set follow.complete=rename --set follow.pass_rows=1500
check "in parts" compgen -G 'published/parts/*.mtps'

expect_exit 0 "models and runs pickle" "$python" "$TOP/tests/e2e/python/pickles.py"
check "and leave no temporary file" test -z "$(ls scratch)"
finish
