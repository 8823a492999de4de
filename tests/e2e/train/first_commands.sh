#!/usr/bin/env bash
# Commands as a newcomer types them work, or say what to type instead.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
need python3
small_data
rows 1 1000 >train.csv
sed -i '$a cluster: {threads: 1}' small.yaml

expect_exit 0 "one process trains" "$MTPS" train small.yaml
expect_exit 0 "launch --local takes a command of mtps" "$MTPS" launch --local 2 train small.yaml --run-dir two
same "  and trains the same model" "$(digest runs/small)" "$(digest two)"
expect_error 64 "'trian' is no program" "a mistyped one is refused" "$MTPS" launch --local 2 trian small.yaml

# ---- files to score
run "$MTPS" export runs/small -o bundle
python3 - <<'PY'
import csv, json
rows = [{k: v for k, v in row.items() if v} for row in csv.DictReader(open("eval.csv"))]
open("eval.jsonl", "w").writelines(json.dumps(row) + "\n" for row in rows)
json.dump(rows[:50], open("array.json", "w"))
json.dump(rows[:50], open("indented.json", "w"), indent=1)
open("deep.jsonl", "w").write('{"a":' * 20 + "1" + "}" * 19 + "," + json.dumps(rows[0])[1:] + "\n")
PY
tr , '\t' <eval.csv >eval.tsv
tr , ';' <eval.csv | gzip >semicolons.csv.gz
for model in bundle runs/small; do
    run "$MTPS" predict $model eval.csv -o want.csv
    for file in eval.jsonl eval.tsv semicolons.csv.gz; do
        same_bytes "$model scores $file" want.csv <("$MTPS" predict $model $file 2>"$err")
    done
done

# ---- files to train on
says() { # PATTERN SENTENCE OPTION...
    expect_exit '64|65' "$2 is refused" "$MTPS" train small.yaml --run-dir bad --set data.eval=null "${@:3}"
    check "  with its cause" grep -qE "^(error|hint): .*$1" "$err"
}
for format in csv jsonl; do
    for file in array indented; do
        says 'JSON array' "$file.json as $format" --set "data.train={files: $file.json, format: $format}"
    done
done
says 'a task has one label' "a list of labels" --set 'tasks.click.label="click,like"'
says '16 levels' "deep JSON" --set 'data.train={files: deep.jsonl, format: jsonl}'
tr ,. ';,' <train.csv >commas.csv
says 'data.decimal' "a decimal comma" --set 'data.train={files: commas.csv, delimiter: ";"}'

# ---- top
in_background "$MTPS" train small.yaml --run-dir endless --set train.epochs=1000000
until_true grep -q '"running"' endless/status.json
kill -STOP "$job"
check "top shows a living job" grep -q '^state  *running' <("$MTPS" top endless)
kill -KILL "$job"
wait "$job" 2>/dev/null || true
run "$MTPS" top endless
check "a killed one is gone" grep -q 'the job is gone' "$out"
check "  and had no checkpoint" grep -q '^checkpoint  *none' "$out"
same "  also in JSON" failed "$("$MTPS" top endless --json | json state)"
expect_exit 0 "q ends top, and the terminal echoes again" timeout "$patience" python3 -c '
import os, pty, sys, termios
pid, terminal = pty.fork()
if not pid:
    os.execv(sys.argv[1], ["mtps", "top", "endless"])
shown = b""
while b"q to quit" not in shown:
    shown += os.read(terminal, 4096)
os.write(terminal, b"q")
assert os.waitpid(pid, 0)[1] == 0
assert termios.tcgetattr(terminal)[3] & termios.ECHO' "$MTPS"

# ---- Python
if python=$(python_with pandas); then
    expect_exit 0 "Python has the roles of init, evaluate and fresh" env MTPS_PROGRAM="$MTPS" PYTHONPATH="$TOP/serve/python" "$python" -B -c '
import mtps, pandas
assert mtps.Run("endless").status["state"] == "failed"
assert "group: user" in mtps.init("train.csv", "click", group="user", item="item", quick=True).text
run, rows = mtps.Run("runs/small"), pandas.read_csv("eval.csv")
assert (run.evaluate().auc - run.metrics.auc).abs().max() < 1e-9  # they are printed with other digits
assert run.evaluate(rows.head(300)).loc["click", "rows"] == 300
assert run.evaluate(by="day").loc[("11", "click"), "rows"] == (rows.day == 11).sum()
try:
    mtps.train("small.yaml", run_dir="two", set={"seed": 8})
    assert False
except mtps.Error as error:
    assert "fresh=True" in error.hint and "--" not in error.hint, error.hint
assert not mtps.train("small.yaml", run_dir="two", set={"seed": 8}, fresh=True).metrics.equals(run.metrics)
assert mtps.Run("two.1").metrics.equals(run.metrics)
assert len({mtps.train("small.yaml", fresh=fresh).folder for fresh in (False, True, False)}) == 1'
else
    skip_cases "the cases that need pandas"
fi

# ---- serve
need_server
for path in runs/small runs/small/checkpoints runs/small/checkpoints/step-*; do
    expect_error 66 'needs a bundle' "$path is not served" timeout "$patience" "$MTPS" serve --port 0 --bundle "$path"
done
check "  before an export" grep -q '^hint: export it first' "$err"
in_background "$MTPS" serve bundle --port 0
eventually "serve takes a bundle without an option" grep -q 'serves {"small":8}' "$out"
finish
