#!/usr/bin/env bash
# The notebook of the docs: each cell runs, and what it shows can be shown. No Jupyter is needed;
# without matplotlib the cells with that tag are left out.
. "${TOP:?}/tests/e2e/lib.sh"
python=
for program in "${MTPS_PYTHON:-python3}" /usr/bin/python3; do
    if [ -z "$python" ] && "$program" -c 'import pandas, zstandard' 2>/dev/null; then python=$program; fi
done
[ -n "$python" ] || skip "no Python with pandas and zstandard (launch/install.sh test)"
export MTPS_PROGRAM=$MTPS PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
mkdir docs && ln -s "$TOP/datasets" datasets && cd docs
cat >run.py <<'PY'
import ast, importlib.util, json, sys

with open(sys.argv[1], encoding="utf-8") as file:
    cells = json.load(file)["cells"]
names = {"__name__": "__main__"}
for number, cell in enumerate(cells):
    tags = cell["metadata"].get("tags", [])
    if cell["cell_type"] != "code" or any(importlib.util.find_spec(tag) is None for tag in tags):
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
finish
