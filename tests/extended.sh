#!/usr/bin/env bash
# Runs the tests that tests/full.sh leaves out because they need Slurm, a browser, large Python
# packages, packaging or long waits, and the linters. Arguments go to ctest (docs/internals/testing.md).
. "$(dirname "${BASH_SOURCE[0]}")/lib/sets.sh"
provide extended
build_tests
run_set extended -L '^extended$' "$@"
