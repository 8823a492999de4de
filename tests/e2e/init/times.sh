#!/usr/bin/env bash
# A draft gives the same figures however the log spells its times, or init says why it cannot read them.
. "${TOP:?}/tests/e2e/lib.sh"
need python3

log() { python3 -B "$TOP/tests/e2e/init/times.py" "$@" >log.csv; }
init() { "$MTPS" init --data log.csv --quick --force -o draft.yaml "$@"; }
train() {
    rm -rf run
    "$MTPS" train -c draft.yaml --run-dir run --set cluster.threads=1 --set train.epochs=1
}
is_cut_at() { train >/dev/null 2>&1 && grep -rqa ">= $1" run/holdout; }
learn() { # KIND FORM: sets `figures`
    log "$1" "$2"
    expect_exit 0 "$1, $2: init" init
    expect_exit 0 "  it trains" train
    figures=$(grep -E '^(next|click) ' "$out")
}
alike() { # KIND FORM OTHER_FORM...
    learn "$1" "$2"
    local wanted=$figures form
    check "  it has a time" grep -q '^  time: ' draft.yaml
    check "  and figures" test -n "$wanted"
    for form in "${@:3}"; do
        learn "$1" "$form"
        same "  the figures are those of $2" "$wanted" "$figures"
    done
}
says() { # SENTENCE PATTERN [OPTION...]
    expect_exit 0 "$1" init "${@:3}"
    cp "$err" said.txt
    check "  init says so" grep -q -- "$2" said.txt
}
scores() { # COLUMNS CELLS
    printf 'user_id,item_id,%s\nu1,i4,%s\n' "$1" "$2" >request.csv
    rm -rf bundle
    "$MTPS" export -q run -o bundle --with-counters >/dev/null && "$MTPS" predict -q --bundle bundle -i request.csv
}

alike feed iso two midnight six go day_first month_first
alike feed dates three
alike feed empty placeholders zeros millis two_placeholders
alike lists iso two
alike lists empty placeholders
wanted=$(scores timestamp "2026-03-13 09:30:00")
check "a request's time matters" test "$wanted" != "$(scores timestamp "2026-03-13 19:30:00")"
learn lists two_placeholders
same "  it may come in two columns" "$wanted" "$(scores date,time 2026-03-13,09:30:00)"
learn lists millis
log feed placeholders
says "placeholders after the inspected rows" "placeholders such as '9999-12-31'" --rows 90

log feed month_first
says "the order of day and month is a guess" "takes the month.*--dates day_first"
log feed month_first 20
expect_exit 0 "a day above 12 after the inspected rows" init --rows 100
check "  settles the order" grep -q 'dates: month_first' draft.yaml
sed -i -E '\#,03/(0.|1[012])/#d' log.csv
expect_exit 0 "only days above 12" init
check "  later requests can be read too" grep -q 'dates: month_first' draft.yaml
log feed month_first 1
says "one ambiguous day" "'timestamp' is not used.*--dates"
expect_error 64 "give --dates" "  --time does not settle it" init --time timestamp
says "  --dates does" "'timestamp' orders" --dates month_first
check "  the last tenth of 1 March is held out" is_cut_at $((1772323207 + 270 * 288))
expect_exit 0 "  Python gives that option too" env PYTHONPATH="$TOP/serve/python" MTPS_PROGRAM="$MTPS" \
    python3 -B -c 'import mtps; print(mtps.init("log.csv", quick=True, dates="day_first"))'
check "  and gets that order" grep -q 'dates: day_first' "$out"
log lists iso 3
expect_exit 0 "a log of three days" init
check "  is cut within a day" is_cut_at $((1772323207 + 270 * 864))

for kind in feed lists; do
    log $kind zone
    says "$kind: a zone without its offset" "not used as the time.* CST'"
    log $kind words
    says "$kind: words among the times" "not used as the time.*'pending'"
    log $kind clock
    says "$kind: no date" "only the time of day"
    log $kind digits
    says "$kind: a time of day without colons" "if 'time' is the time of day"
done
log lists shown_at
says "gaps in a time that lists share" "'shown_at' as the time"
log feed no_year 90
says "a day without a year" "months are mixed" --time day
log feed two
says "--time names a part" "the time is concat" --time date
finish
