#!/usr/bin/env bash
# verify-export compares the scores of the library with those of the trainer, and reports differences.
# With the argument `runtime` it also compares with the real ONNX Runtime.
. "${TOP:?}/tests/e2e/lib.sh"
real_python=python3
if [ "${1:-}" = runtime ]; then
    real_python=$(python_with numpy onnxruntime) || skip "no Python has onnxruntime (launch/install.sh extended)"
fi
small_data
"$MTPS" train -c small.yaml >/dev/null 2>&1
"$MTPS" train -c small.yaml --set train.epochs=2 --run-dir runs/longer >/dev/null 2>&1
"$MTPS" export --ckpt runs/small -o b/f32 >/dev/null 2>&1
"$MTPS" export --ckpt runs/small -o b/int8 --rows int8 >/dev/null 2>&1
"$MTPS" export --ckpt runs/small -o b/some --min-count 40 >/dev/null 2>&1
"$MTPS" export --ckpt runs/small -o b/most --min-count 19 >/dev/null 2>&1 # most users occur 19 times, others 18

expect_exit 0 "a bundle of the checkpoint" "$MTPS" verify-export --ckpt runs/small --bundle b/f32
same "has the same bits in every task" 3 "$(grep -c 'bit-identical' "$out")"
check "and says so" grep -q '^OK: largest difference 0 (tolerance 0)' "$out"
expect_exit 0 "as JSON" "$MTPS" verify-export --ckpt runs/small --bundle b/f32 --json
same "with the rows" 1000 "$(json rows <"$out")"
same "and a verdict" true "$(json ok <"$out")"

for form in f32 int8 some; do
    expect_error 78 'exported from another checkpoint: its source has digest [0-9a-f]{32}, but .* has digest [0-9a-f]{32}' "$form rows of another checkpoint" \
        "$MTPS" verify-export --ckpt runs/longer --bundle b/$form
done

expect_exit 0 "rounded rows promise nothing" "$MTPS" verify-export --ckpt runs/small --bundle b/int8
check "but the difference is shown" grep -qE '^click +0\.0' "$out"
expect_exit 1 "unless it is asked for" "$MTPS" verify-export --ckpt runs/small --bundle b/int8 --tolerance 1e-7
check "it is said" grep -q '^FAILED: largest difference .* (tolerance 1e-07)' "$out"
expect_exit 1 "as JSON" "$MTPS" verify-export --ckpt runs/small --bundle b/int8 --tolerance 1e-7 --json
same "is not well" false "$(json ok <"$out")"
check "in most rows" test "$(json different <"$out")" -gt 900
expect_exit 0 "with a tolerance that holds" "$MTPS" verify-export --ckpt runs/small --bundle b/int8 --tolerance 0.05
"$MTPS" export --ckpt runs/small -o b/shared --shared 'user,day,tags*' >/dev/null 2>&1
"$MTPS" export --ckpt runs/small -o b/both --shared user,day --project >/dev/null 2>&1
for form in shared both; do
    expect_exit 0 "a bundle with shared features ($form)" "$MTPS" verify-export --ckpt runs/small --bundle b/$form
    check "is within 1e-6" grep -q '^OK: largest difference .* (tolerance 1e-06)' "$out"
done
expect_error 64 "no feature matches 'usr'" "a name that is no feature's" "$MTPS" export --ckpt runs/small -o b/usr --shared usr
for form in f32 both; do
    expect_exit 0 "$form on bf16 promises nothing" "$MTPS" verify-export --ckpt runs/small --bundle b/$form --precision bf16
    check "but the difference is shown" grep -qE '^click +(0\.0|[0-9.]+e-)' "$out"
    check "and there is one" grep -qE '^click +[0-9.e-]+ in [1-9]' "$out"
done
expect_exit 0 "predict takes the precision" "$MTPS" predict --bundle b/f32 --precision bf16 -o bf16.csv
expect_exit 0 "(in f32)" "$MTPS" predict --bundle b/f32 --precision f32 -o f32.csv
check "and gives other scores" test "$(cmp bf16.csv f32.csv || true)" != ""

expect_exit 0 "left-out rows promise nothing" "$MTPS" verify-export --ckpt runs/small --bundle b/some

# ---- a score that overflows
awk 'BEGIN { print "x,play"; for (i = 0; i < 2000; i++) print i % 5 "," exp(i % 5) - 1 }' >plays.csv
printf 'x,play\n1,2\n1000000,9\n3,20\n' >far.csv
cat >plays.yaml <<'YAML'
version: 2
data: {train: plays.csv, eval: far.csv}
features: [{name: x, kind: dense}]
tasks: {play: {label: play, loss: log_mse}}
model: {type: lr}
YAML
expect_exit 0 "a model whose score grows exponentially" "$MTPS" train -c plays.yaml --run-dir runs/plays
expect_exit 0 "its bundle" "$MTPS" export runs/plays -o b/plays
expect_exit 1 "an infinite score" "$MTPS" verify-export runs/plays --bundle b/plays
check "is named as the reason" grep -q '^FAILED: an infinite score cannot be compared' "$out"
check "and is not called a difference" grep -qE '^play +0 in 0 rows.*; 1 rows have an infinite score' "$out"
expect_exit 1 "as JSON" "$MTPS" verify-export runs/plays --bundle b/plays --json
same "its task is listed" "false 0 1" "$(json ok <"$out") $(json different <"$out") $(json infinite <"$out")"
expect_exit 0 "bf16 promises nothing for it either" "$MTPS" verify-export runs/plays --bundle b/plays --precision bf16
expect_exit 0 "and an infinite tolerance allows it" "$MTPS" verify-export runs/plays --bundle b/plays --tolerance inf

# ---- ONNX Runtime beside them
export MTPS_PYTHON=/nowhere/python
expect_exit 0 "without a Python" "$MTPS" verify-export --ckpt runs/small --bundle b/f32
check "it is said that ONNX Runtime is not compared" grep -q '^ONNX Runtime was not checked: /nowhere/python' "$out"
expect_exit 0 "as JSON" "$MTPS" verify-export --ckpt runs/small --bundle b/int8 --json
check "rounded rows are not written as ONNX" grep -q '"onnx_skipped":"--to onnx cannot be combined with --rows other than f32' "$out"
cat >python <<'SH'
#!/bin/sh
# python -c SCRIPT FOLDER ROWS: scores of 0 for three tasks
head -c $(($4 * 12)) /dev/zero >"$3/out"
SH
chmod +x python
export MTPS_PYTHON=$PWD/python
expect_exit 0 "scores in bf16 are not held to those of ONNX" "$MTPS" verify-export --ckpt runs/small --bundle b/f32 --precision bf16
expect_exit 1 "other scores of ONNX Runtime" "$MTPS" verify-export --ckpt runs/small --bundle b/f32
check "are not well" grep -q '^FAILED' "$out"
expect_exit 1 "nor with left-out rows" "$MTPS" verify-export --ckpt runs/small --bundle b/most
check "of which the rest is compared" grep -q '^FAILED' "$out"
cat >python <<'SH'
#!/bin/sh
head -c $(($4 * 12)) /dev/zero | tr '\0' '\377' >"$3/out"
SH
expect_exit 1 "scores that are NaN" "$MTPS" verify-export --ckpt runs/small --bundle b/f32 --json
same "have a difference that is no number" null "$(json onnx <"$out")"
printf '#!/bin/sh\ntouch "$3/started"; exit 1\n' >python
expect_error 70 'ONNX Runtime failed' "a runtime that fails on the model" "$MTPS" verify-export --ckpt runs/small --bundle b/f32
same "does so behind the library's figures" 3 "$(grep -c 'bit-identical' "$out")"
expect_error 70 'ONNX Runtime failed' "as JSON" "$MTPS" verify-export --ckpt runs/small --bundle b/f32 --json
same "has them, too" "false 1000" "$(json ok <"$out") $(json rows <"$out")"
check "and what failed" grep -q '"onnx_failed":"ONNX Runtime failed' "$out"
printf '#!/bin/sh\nls "$3" >>seen; exit 3\n' >python
expect_exit 0 "a Python without a runtime" "$MTPS" verify-export --ckpt runs/small --bundle b/f32
same "gets no graph" inputs "$(grep -xE 'inputs|model.onnx' seen)"
for program in 'exit 1' 'exit 3' 'kill -9 $$'; do
    printf '#!/bin/sh\n%s\n' "$program" >python
    expect_exit 0 "a program that is no Python with ONNX Runtime ($program)" "$MTPS" verify-export --ckpt runs/small --bundle b/f32
    same "leaves the library's figures" 3 "$(grep -c 'bit-identical' "$out")"
    same "and one line says why" 1 "$(grep -cE '^ONNX Runtime was not checked: .*/python (exited with code 1|cannot import onnxruntime|was ended by signal 9)' "$out")"
done
MTPS_PYTHON=/bin/false expect_exit 0 "as JSON" "$MTPS" verify-export --ckpt runs/small --bundle b/f32 --json
check "too" grep -q '"onnx_skipped":"/bin/false exited with code 1 before' "$out"
check "no temporary folder stays" bash -c "! ls -d '${TMPDIR:-/tmp}'/mtps-onnx-* 2>/dev/null | grep -q ."
export MTPS_PYTHON=$real_python
if [ "${1:-}" = runtime ]; then
    expect_exit 0 "with ONNX Runtime" "$MTPS" verify-export --ckpt runs/small --bundle b/f32 --json
    check "most rows are compared" test "$(json onnx_rows <"$out")" -gt 500
    expect_exit 0 "also where rows are left out" "$MTPS" verify-export --ckpt runs/small --bundle b/most
    expect_exit 0 "as JSON" "$MTPS" verify-export --ckpt runs/small --bundle b/f32 --json
    check "within 1e-5, but not with the same bits" bash -c "grep -oE '\"onnx\":[0-9.e-]+' '$out' | awk -F: '\$2 > 1e-5 { bad = 1 } \$2 > 0 { some = 1 } END { exit bad || !some }'"
fi

expect_error 64 '\-\-bundle is missing' "no bundle" "$MTPS" verify-export --ckpt runs/small
expect_error 64 '\-\-ckpt is missing' "no checkpoint" "$MTPS" verify-export --bundle b/f32
expect_error 66 'nowhere' "a bundle that is not there" "$MTPS" verify-export --ckpt runs/small --bundle nowhere
expect_error 64 'tolerance' "a tolerance that is none" "$MTPS" verify-export --ckpt runs/small --bundle b/f32 --tolerance x
check "no temporary file stays" bash -c "! ls '${TMPDIR:-/tmp}'/mtps-verify-* 2>/dev/null | grep -q ."

expect_exit 0 "one more bundle" "$MTPS" export runs/small -o copied --version 1
expect_exit 0 "is verified when mapped" "$MTPS" verify-export runs/small --bundle copied --mmap
expect_exit 0 "and when its file is truncated meanwhile" "$MTPS" verify-export runs/small --bundle copied \
    --set 'data.eval={files: null, command: [sh, -c, ": >copied/1/model.mtps; cat eval.csv"]}'
check "which it was" [ ! -s copied/1/model.mtps ]
finish
