# docs/serve/ranking.md, on few rows.
# shellcheck shell=bash
before() {
    few_rows
}
