#!/usr/bin/env bash
# Rows that a caller passes replace a draft's split, and a run outlasts a change of what init drafts.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_PROGRAM=$MTPS MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
cat >older <<'SH'
#!/usr/bin/env bash
[ "$1" = init ] || exec "$MTPS" "$@"
"$MTPS" "$@" | sed 's/dim: 8/dim: 5/; s/adam: {lr: [0-9.]*/adam: {lr: 0.02/'
SH
chmod +x older
expect_exit 0 "calls with drafts" "$python" "$TOP/tests/e2e/python/drafts.py"

mkdir log && rows 1 500 >log/a.csv && rows 501 800 >b.csv
cat >split.yaml <<'YAML'
version: 2
data:
  train: {files: log, where: "hash(concat(user, item)) % 10 != 0"}
  eval: {files: ./log/a.csv, where: "hash(concat(user, item)) % 10 == 0"}
features: [{names: [user, item]}]
tasks: {click: {label: click}}
model: lr
YAML
expect_exit 0 "in the shell, a split of the training files" "$MTPS" train split.yaml
same "  gets no warning" 0 "$(grep -c 'split one log' "$err")"
expect_exit 0 "  but with other test files" "$MTPS" train split.yaml -q --set data.eval.files=b.csv
check "  it does" grep -q 'keeps only .* of 300 test rows.*b.csv is not a training file' "$err"
finish
