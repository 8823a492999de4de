# docs/data.md reads a folder of compressed logs.
# shellcheck shell=bash
before() {
    mkdir logs
    rows 1 2000 | gzip >logs/first.csv.gz
    rows 2001 4000 | gzip >logs/second.csv.gz
}
