#!/usr/bin/env bash
# Installs what is missing, adds the tests to the quick start's build, and runs the unit tests and one
# end-to-end test of each main use. Arguments select among all tests of tests/full.sh instead:
# -L data/raw, -R e2e.resume (docs/internals/testing.md).
(($# == 0)) || exec "$(dirname "${BASH_SOURCE[0]}")/full.sh" "$@"
. "$(dirname "${BASH_SOURCE[0]}")/lib/sets.sh"
provide test
echo "building the tests in build/release"
launch/build.sh build/release -DCMAKE_BUILD_TYPE=Release -DMTPS_TESTS=ON -- quick_tests
run_tests build/release build/release/quick.xml -L '^(unit|quick)$' -LE '^(extended|thorough)$'
