#!/usr/bin/env bash
# An address such as s3://bucket is refused wherever only a path will do, and so is one with a secret
# or of an unknown kind. Nothing is created. tests/e2e/objects reads from a store.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

export MTPS_RCLONE=no-such-rclone # so that no request can be made
mkdir here && cd here
seq 200 | awk 'BEGIN { print "user,click" } { print $1 % 7 "," $1 % 2 }' >log.csv
echo '{data: {train: log.csv}, features: [{name: user}], tasks: {click: {label: click}}, model: {type: lr}}' >job.yaml
echo '{include: "s3://b/base.yaml"}' >including.yaml
expect_exit 0 "a value that is no path may be an address" "$MTPS" train -c job.yaml --run-dir ./a://run --set 'data.missing=[http://none]'
before=$(find . | sort)

refused() { expect_error 64 'is an address' "$*" timeout 60 "$MTPS" "$@"; }
for key in data.cache run_dir; do refused train -c job.yaml --set "$key=s3://b/x"; done
refused train -c job.yaml --set 'data.joins=[{files: "https://b/users.csv", key: user}]'
refused train -c job.yaml --follow --set 'data.train=[log.csv, "ftp://b/logs/*"]'
refused train -c job.yaml --run-dir=s3://b/run
refused train -c including.yaml
refused compare -c job.yaml --set data.eval=log.csv --vary data.train=dbfs:/1.csv,dbfs:/2.csv
refused eval --ckpt ./a://run --set data.eval=http://b/log.csv
refused eval --ckpt ./a://run -c job.yaml --set data.eval=log.csv --set data.cache=s3://b/cache
refused predict --ckpt ./a://run --data log.csv -o gs://b/scores.csv
refused serve --port 0 --bundle video=versions --cache s3://b/cache
refused init --data http://b/log.csv
refused ckpt verify file:///runs/a
check "  and a hint says what to do" grep -q '^hint: give the path alone' "$err"

secret() {
    expect_error 64 'must not hold' "$*" timeout 60 "$MTPS" "$@"
    check "  and the secret is not shown" test "$(cat "$out" "$err" | grep -c hunter2)" = 0
}
for address in s3://key:hunter2@b/x s3://key:a/hunter2@b/x gs://hunter2@b/x 'az://c/x?sv=1&sig=hunter2' \
    'https://b/x?X-Amz-Signature=hunter2' rclone://r,secret_access_key=hunter2/x hdfs://me:hunter2@host:8020/x; do
    secret train -c job.yaml --set "data.train='$address'"
done
secret init --data s3://key:hunter2@b/x
secret predict --ckpt ./a://run --data log.csv -o s3://key:hunter2@b/x
secret launch --hosts localhost train -c job.yaml --set data.train=s3://key:hunter2@b/x
expect_error 64 'needs the program rclone' "an address without the client" "$MTPS" data head -c job.yaml --set data.train=s3://b/x
same "nothing was created" "$(find . | sort)" "$before"
finish
