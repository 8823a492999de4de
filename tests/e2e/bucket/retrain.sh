#!/usr/bin/env bash
# `mtps retrain` compares with the version at an address, and uploads only a version that has passed.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/lib/store.sh
. "$TOP/tests/lib/store.sh"
. "$TOP/tests/e2e/retrain/night_lib.sh"

store_start
night() { "$MTPS" retrain -q job.yaml --test test.csv --publish "$STORE/job" --json "$@"; }
n_versions() { store_ls "$STORE/job" | grep -c model.mtps; }
mkdir log
model >job.yaml
day 1 1500 >log/1.csv && day 2 1500 >test.csv && day 9 50 >probe.csv
expect_exit 0 "the first night" night
first=$(scores_of "$STORE/job")
day 1 1500 -1 >wrong.csv
expect_exit 1 "a worse model" night --set data.train=wrong.csv
same "  leaves the served version" "1 $first" "$(n_versions) $(scores_of "$STORE/job")"

mv test.csv log/2.csv && day 3 1500 >test.csv
expect_exit 0 "the next night" night --hot --count-test
same "  is compared and published" "ok 2" "$(json verdict <"$out") $(n_versions)"
different "  with other scores" "$first" "$(scores_of "$STORE/job")"
mv -T runs/retrain/served runs/retrain/next && ln -s run-1 runs/retrain/served
expect_exit 0 "a start after a kill just behind the upload" night --hot --count-test
same "  finds its version there" "unchanged run-3" "$(json outcome <"$out") $(readlink runs/retrain/served)"
counted=$(scores_of "$STORE/job")
run "$MTPS" forget runs/retrain/served --id user=nobody
for outcome in published unchanged; do
    expect_exit 0 "the same night after an erasure" night --hot --count-test
    same "  is $outcome, with the same counts" "$outcome 3 $counted" "$(json outcome <"$out") $(n_versions) $(scores_of "$STORE/job")"
done

export_elsewhere() { "$MTPS" export "$1" -o "$STORE/job"; }
cp -aL runs/retrain/served unerased
run "$MTPS" forget runs/retrain/served --id user=u7
expect_error 78 "ids of user that were erased" "the address refuses a copy from before an erasure" export_elsewhere unerased
expect_exit 0 "its versions are fetched" "$MTPS" fetch "$STORE/job" -o fetched
expect_error 78 "ids of user that were erased" "  into a folder that refuses it too" "$MTPS" export unerased -o fetched
cp -aL runs/retrain/served without-u7 && cp -aL runs/retrain/served without-u8
run "$MTPS" forget without-u8 --id user=u8
expect_exit 0 "that folder gets an erasure of its own" "$MTPS" export without-u8 -o fetched
expect_exit 0 "  and is fetched into again" "$MTPS" fetch "$STORE/job" -o fetched
expect_error 78 "ids of user that were erased" "  and still remembers it" "$MTPS" export without-u7 -o fetched
expect_exit 0 "the night after that erasure" night --hot --count-test
same "  has taken back the published versions, and keeps those of its runs" "0 job/1 job/2 job/3 job/4" \
    "$(store_ls "$STORE/job" | grep -c 'generation.*/[0-9]*/model.mtps') $(store_ls "$STORE/job" | grep -o '[0-9]*/model.mtps' | sed 's|/.*||; s|^|job/|' | sort | xargs)"
finish
