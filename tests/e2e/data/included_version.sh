#!/usr/bin/env bash
# A file without `version` includes one of version 2, and hot-starts: it reads values as its checkpoint does.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
rows 1 1000 >day1.csv
cat >draft.yaml <<'END'
version: 2
data: {train: "day*.csv", holdout: "length > 25"}
features: [{names: [user, item]}]
tasks: {click: {label: click}}
model: {type: share_bottom, bottom: {layers: [8]}, towers: {layers: []}}
train: {batch_size: 64, lanes: 2, epochs: 1}
END
echo 'include: draft.yaml' >plain.yaml
printf 'include: plain.yaml\ntasks: {like: {label: like}}\nhot_start: {from: two, mode: all}\n' >today.yaml
trains() { # SENTENCE RUN FILE OPTION...
    expect_exit 0 "$1" "$MTPS" train --run-dir "${@:2}"
}
version_of() { sed -n 's/^version: //p' "$1/config.yaml"; }

trains "the draft trains" two draft.yaml
trains "so does a file that only includes it" plain plain.yaml
same "  with the same bits" "$(digest two)" "$(digest plain)"
trains "it can ask for version 1" one plain.yaml --set version=1

rows 1001 2000 >day2.csv
trains "a hot start has its version written" written today.yaml --set version=2
expect_exit 75 "one without it begins on three ranks" ranks 3 "$MTPS" train today.yaml --run-dir open --until 3
trains "resumes" open today.yaml
same "  and ends with the same bits" "$(digest written)" "$(digest open)"
expect_exit 0 "its file scores with it" "$MTPS" predict -c today.yaml --ckpt open -i day2.csv -o scores.csv

trains "a hot start from version 1" after-one today.yaml --set hot_start.from=one
same "  keeps that version" 1 "$(version_of after-one)"

trains "a written version is obeyed" other today.yaml --set version=1
expect_exit 75 "such a run is what earlier releases began" "$MTPS" train today.yaml --run-dir begun --set version=1 --until 3
trains "it resumes without the key" begun today.yaml --resume require
same "  and keeps its version" "$(digest other)" "$(digest begun)"

follow=(--follow --set data.holdout=null --set 'follow={complete: rename, stop_when_idle: 0.1 s}')
trains "a followed job starts hot" job today.yaml "${follow[@]}"
same "  with the checkpoint's version" 2 "$(version_of job)"
trains "another starts from nothing" new-job plain.yaml "${follow[@]}"
same "  with the default version" 2 "$(version_of new-job)"
finish
