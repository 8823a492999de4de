# docs/scaling.md plans a shipped configuration.
# shellcheck shell=bash
before() { few_rows; }
