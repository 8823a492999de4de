#!/usr/bin/env bash
# Each cell of docs/notebook.ipynb runs, and its result can be displayed. No Jupyter is needed. A cell
# that is tagged with a module (matplotlib) is skipped if the module is missing.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pandas zstandard) || skip "no Python has pandas and zstandard (launch/install.sh test)"
export MTPS_PROGRAM=$MTPS PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1 MPLBACKEND=agg
mkdir docs && ln -s "$TOP/datasets" datasets && cd docs
cat >run.py <<'PY'
import ast, importlib.util, json, sys

with open(sys.argv[1], encoding="utf-8") as file:
    cells = json.load(file)["cells"]
names = {"__name__": "__main__"}
for number, cell in enumerate(cells):
    missing = [tag for tag in cell["metadata"].get("tags", []) if importlib.util.find_spec(tag) is None]
    if missing:
        print("skipped: the cells that need", *missing)
    if cell["cell_type"] != "code" or missing:
        continue
    body = ast.parse("".join(cell["source"]), f"cell {number}").body
    last = body.pop() if isinstance(body[-1], ast.Expr) else None
    exec(compile(ast.Module(body, []), f"cell {number}", "exec"), names)
    if last:
        value = eval(compile(ast.Expression(last.value), f"cell {number}", "eval"), names)
        shown = getattr(value, "_repr_html_", value.__repr__)()
        print(number, len(shown))
assert names["run"].metrics.auc.min() > 0.65, names["run"].metrics
PY
expect_exit 0 "its cells run" "$python" run.py "$TOP/docs/notebook.ipynb"
report_skips
finish
