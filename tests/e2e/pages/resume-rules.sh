# docs/spec/resume-rules.md, on few rows.
# shellcheck shell=bash
before() { few_rows; }
