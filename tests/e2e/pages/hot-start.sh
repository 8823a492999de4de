# docs/train/hot-start.md, on few rows.
# shellcheck shell=bash
before() { few_rows; }
