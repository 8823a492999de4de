#!/usr/bin/env bash
# Counters go on through hot starts: three days as three runs give what pandas counts in the whole log.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
export PYTHONPATH=$TOP/tests/lib:$TOP/tests/e2e/data PYTHONDONTWRITEBYTECODE=1
"$python" "$TOP/tests/e2e/hot/hot_counters.py" write
counters=$(<kept.txt)

train() { "$MTPS" train -c job.json --run-dir "$1" --set "data.train.files=[$2]" "${@:3}"; }
hot() { train "$1" "$3" --set "hot_start={from: $2, mode: all}" "${@:4}"; } # RUN FROM FILES
follow=(--follow --set follow.stop_when_idle=0s --set follow.complete=rename --set 'guard={passes: warn, models: warn}')
# These leave NAME.kept.csv, and its name says what it is compared with at the end.
values() { "$MTPS" predict --ckpt "$1" -i "$2" --keep "$counters" -o "all.$1.kept.csv" -q; }
served() {
    "$MTPS" export "$1" -o "$1.bundle" --with-counters -q "${@:3}" >/dev/null &&
        "$MTPS" predict --bundle "$1.bundle" -i ask.csv --keep "$counters" -o "${2:-all}.$1.bundle.kept.csv" -q
}
has_warning() { grep -E '^warning:| W w[0-9]+ ' "$err" | grep -E "$1" >/dev/null; } # -q could break the pipe
no_warning() { ! has_warning "$1"; }

# ---- a file for each day, which is gone on the next
for day in 1 2 3; do cp "day$day.csv" "today$day.csv"; done
expect_exit 0 "the first day" train d1 today1.csv
rm today1.csv
expect_exit 0 "the plan of the second" "$MTPS" hotstart plan -c job.json --from d1 --set data.train.files=today2.csv
check "lists its counters" grep -qE '^loaded +counter/clicked +[0-9]+ states' "$out"
expect_exit 0 "the second day" hot d2 d1 today2.csv
check "warns of no counter" no_warning counter/
values d2 today2.csv
rm today2.csv
expect_exit 0 "the third day" hot d3 d2 today3.csv
values d3 today3.csv
served d3
expect_exit 0 "on three workers with little memory" ranks 4 "$MTPS" train -c job.json --run-dir team \
    --set 'hot_start={from: d2, mode: all}' --set data.train.files=today3.csv --set data.cache=team-cache \
    --set data.join_memory=150KiB
same "has the same bits" "$(digest d3)" "$(digest team)"
expect_exit 0 "(its export)" served team
same "and the same states" "$(checksum <all.d3.bundle.kept.csv)" "$(checksum <all.team.bundle.kept.csv)"
cp -r d2 gone
expect_exit 75 "a run stops" hot paused gone today3.csv --until 1
rm -r gone
expect_exit 0 "and resumes without the earlier one" hot paused gone today3.csv --set data.cache=other-cache
same "to the same bits" "$(digest d3)" "$(digest paused)"
expect_exit 0 "it is published" hot d3 d2 today3.csv --publish versions --set publish.with_counters=true
"$MTPS" predict --bundle versions -i ask.csv --keep "$counters" -o all.version.kept.csv -q

# ---- states that are larger than the memory for counting
cp day2.csv today2.csv
expect_exit 0 "a run with little memory" hot small d1 today2.csv --set data.join_memory=20KiB --set data.cache=small-cache
rm -r today2.csv small-cache
expect_exit 0 "the next day needs only its checkpoint" hot recounted small day3.csv
check "and warns of no counter" no_warning counter/
values recounted day3.csv
served recounted

# ---- rows that two runs read
expect_exit 0 "a window of files" hot window d2 day2.csv,day3.csv
values window day2.csv
served window
expect_exit 0 "the same rows with another task" hot again d3 day3.csv --set tasks.far.label='play > 5'
values again day3.csv
served again
expect_exit 0 "one file that has grown" hot grown d2 days.csv --set 'data.train.where=day == 3'
values grown days.csv
served grown
expect_exit 0 "an export of an earlier time" "$MTPS" export d3 -o earlier --with-counters --counters-before "$(<cut.txt)"
"$MTPS" predict --bundle earlier -i ask.csv --keep "$counters" -o earlier.d3.kept.csv -q

# ---- followed jobs
mkdir new whole first
cp day3.csv new
cp day[123].csv whole
cp day1.csv day2.csv first
expect_exit 0 "a followed job goes on from a finished run" hot f3 d2 new "${follow[@]}"
served f3
expect_exit 0 "also if its folder has the earlier days" hot f123 d2 whole "${follow[@]}"
served f123
mkdir growing
cp day1.csv growing
expect_exit 0 "(it stops after the first of them)" hot stopped d2 growing "${follow[@]}"
cp day[23].csv growing
expect_exit 0 "and resumes" hot stopped d2 growing "${follow[@]}"
same "to the same bits" "$(digest f123)" "$(digest stopped)"
expect_exit 0 "(two followed days)" train f12 first "${follow[@]}"
expect_exit 0 "a finished run goes on from a followed job" hot after f12 day3.csv
values after day3.csv
served after
expect_exit 0 "also if it reads that job's rows" hot over f12 days.csv
check "and then says that it cannot tell them apart" has_warning 'counter/seen .* not counted again'
values over days.csv
served over
expect_exit 0 "a followed job goes on from another" hot ff f12 new "${follow[@]}"
served ff
expect_exit 0 "or counts its folder again" hot ff123 f12 whole "${follow[@]}"
check "with a warning" has_warning 'counter/seen .* not counted again'
served ff123
expect_exit 0 "(the same without the states)" hot anew f12 whole "${follow[@]}" --set 'hot_start.exclude=[counter/*]'
same "and those rows see only earlier ones" "$(digest anew)" "$(digest ff123)"
rm growing/day[23].csv
expect_exit 0 "(it stops among them)" hot halted f12 growing "${follow[@]}"
expect_exit 0 "a hot start from there has all days" hot after-halted halted day3.csv
served after-halted
cp day[23].csv growing
expect_exit 0 "the job resumes" hot halted f12 growing "${follow[@]}"
same "to the same bits" "$(digest ff123)" "$(digest halted)"
rm growing/day1.csv
expect_exit 0 "a followed window over a job's days" hot ff23 f12 growing "${follow[@]}"
served ff23

# ---- dates for times, and files that each have rows of all dates
coarse() { "$MTPS" train -c coarse.json --run-dir "$1" --set "data.train.files=[$3]" --set "hot_start={from: $2, mode: all}" "${@:4}"; }
expect_exit 0 "the first part" "$MTPS" train -c coarse.json --run-dir p1 --set data.train.files=part1.csv
expect_exit 0 "the second part" coarse p2 p1 part2.csv
expect_exit 0 "the third part" coarse p3 p2 part3.csv
check "warns of no counter" no_warning counter/
served p3 coarse
"$MTPS" predict --ckpt p3 -i part3.csv --keep "$counters" -o coarse.p3.kept.csv -q
expect_exit 0 "on two workers" ranks 3 "$MTPS" train -c coarse.json --run-dir p3-team \
    --set 'hot_start={from: p2, mode: all}' --set data.train.files=part3.csv --set data.cache=team-cache
same "has the same bits" "$(digest p3)" "$(digest p3-team)"
expect_exit 0 "old and new rows in another order, with other features" hot mixed p2 mixed.csv
served mixed coarse
mkdir parts
cp mixed.csv parts
expect_exit 0 "and in a followed job" coarse followed-parts p2 parts "${follow[@]}"
served followed-parts coarse
expect_exit 0 "files without a column that tells rows apart" hot pageless p2 pageless.csv
check "get a warning" has_warning 'counter/seen .* same group, time and value'
expect_exit 0 "a few equal rows among late ones" coarse alike p2 alike.csv
check "get one too" has_warning 'counter/seen skips 3 rows as repeats'
mkdir pageless-parts
cp pageless.csv pageless-parts
expect_exit 0 "in a followed job" hot followed-pageless p2 pageless-parts "${follow[@]}"
check "too" has_warning 'counter/seen.* same group, time and value'

# ---- counters that do not go on
sed 's/"gap": 300/"gap": 400/; s/since_click/since_tap/g' job.json >changed.json
MTPS_VERBOSE=1 expect_exit 0 "other counters" "$MTPS" train -c changed.json --run-dir changed --set data.train.files=day3.csv \
    --set 'hot_start={from: d2, mode: all, exclude: [counter/heat]}'
same "are restarted, and only those" "counter/heat counter/since_tap counter/visit" \
    "$(grep -oE 'restarted +counter/[a-z_]+' "$err" | awk '{ print $2 }' | sort | xargs)"
check "a changed one with a warning" has_warning 'counter/visit is restarted: its definition'
check "a new one too" has_warning 'counter/since_tap is restarted'
check "but not an excluded one" no_warning counter/heat

# ---- an erased user, whose old rows the files still have
cp -r d2 erased
expect_exit 0 "a user is erased" "$MTPS" forget erased --id user=0
MTPS_VERBOSE=1 expect_exit 0 "the next day" hot e3 erased days.csv --set 'data.train.where=day == 3'
check "loads the erasure" grep -qE 'loaded +erasures +1 id' "$err"
served e3 erased
expect_exit 0 "and so does the day after" hot e4 e3 days.csv
served e4 erased
expect_exit 0 "and a followed job" hot ef erased whole "${follow[@]}"
served ef erased
cp -r f12 erased-job
expect_exit 0 "the user is erased from a followed job" "$MTPS" forget erased-job --id user=0
expect_exit 0 "and a finished run reads the whole log" hot fe erased-job days.csv
served fe erased

expect_exit 0 "all values are those of pandas" "$python" "$TOP/tests/e2e/hot/hot_counters.py" compare ./*.kept.csv
finish
