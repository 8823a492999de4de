#!/usr/bin/env bash
# The models of configs/blocks against PyTorch modules that were written from their papers.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with numpy torch yaml) || skip "no Python has numpy, torch and yaml"
PYTHONDONTWRITEBYTECODE=1 "$python" "$TOP/tests/e2e/blocks/papers.py"
