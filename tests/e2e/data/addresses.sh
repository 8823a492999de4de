#!/usr/bin/env bash
# An address such as s3://bucket is refused wherever a path is expected, and nothing is created.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

mkdir here && cd here
seq 200 | awk 'BEGIN { print "user,click" } { print $1 % 7 "," $1 % 2 }' >log.csv
echo '{data: {train: log.csv}, features: [{name: user}], tasks: {click: {label: click}}, model: {type: lr}}' >job.yaml
echo '{include: "s3://b/base.yaml"}' >including.yaml
expect_exit 0 "a value that is no path may be an address" "$MTPS" train -c job.yaml --run-dir ./a://run --set 'data.missing=[http://none]'
before=$(find . | sort)

refused() { expect_error 64 'is an address' "$*" timeout 60 "$MTPS" "$@"; }
for key in data.train data.eval data.valid.files data.cache run_dir; do refused train -c job.yaml --set "$key=s3://b/x"; done
refused train -c job.yaml --set 'data.joins=[{files: "gs://b/users.csv", key: user}]'
refused train -c job.yaml --follow --set 'data.train=[log.csv, "s3a://b/logs/*"]'
refused train -c job.yaml --run-dir=s3://b/run
refused train -c including.yaml
refused compare -c job.yaml --set data.eval=log.csv --vary data.train=s3://b/1.csv,s3://b/2.csv
refused eval --ckpt ./a://run --set data.eval=s3://b/log.csv
refused eval --ckpt ./a://run -c job.yaml --set data.eval=log.csv --set data.cache=s3://b/cache
refused predict --ckpt ./a://run --input log.csv -o gs://b/scores.csv
refused serve --port 0 --bundle video=versions --cache s3://b/cache
refused init --data s3://b/log.csv
refused ckpt verify file:///runs/a
check "  and a hint says what to do" grep -q '^hint: give the path alone' "$err"
same "nothing was created" "$(find . | sort)" "$before"
finish
