#!/usr/bin/env bash
# What a daily hot start trains on, whatever happens to the folder, and whichever run it starts from.
. "${TOP:?}/tests/e2e/lib.sh"

day() { # DAY ROWS COLUMNS: only clicked rows have the label `like`
    awk -v d="$1" -v rows="$2" 'BEGIN { srand(d); print "time,user,item,click,like,page"
        for (n = 0; n < rows; n++) { click = rand() < 0.4
            printf "%d,u%d,i%d,%d,%s,p%d\n", 1700000000 + 86400 * d + 60 * n, rand() * 900, rand() * 200,
                click, click ? rand() < 0.3 : "", n % 3 } }' | cut -d, -f"1-$3"
}
mkdir log
for d in 1 2 3; do day $d $((990 + 5 * d)) 4 >log/$d.csv; done
cat >m.yaml <<'YAML'
version: 2
data: {train: {files: log}, time: time}
features: [{names: [user, item]}]
tables: {default: {dim: 4}}
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 128, lanes: 2}
cluster: {threads: 1}
YAML
launcher=()
train() { # SENTENCE RUN KEY=VALUE...
    local sentence=$1 dir=$2
    shift 2
    expect_exit 0 "$sentence" "${launcher[@]}" "$MTPS" train -c m.yaml --run-dir "$dir" "${@/#/--set=}"
}
hot() { train "$1" "$2" "hot_start={from: $3, mode: all}" "${@:4}"; } # SENTENCE RUN FROM KEY=VALUE...
trained_rows() { json rows <"$1/result.json"; }
has_trained() { same "  trains on $2 rows" "$2" "$(trained_rows "$1")"; }
says() { check "  says: $1" grep -q "$1" "$err"; }

feed=(model=null data.user=user 'tasks.click.retrieve={item: item}' train.epochs=1)
share=(data.valid.fraction=0.3)
follow=('follow={enabled: true, stop_when_idle: 0, settle: 0}')
train "three days" first
train "a feed" feed "${feed[@]}"
train "a validation share" share "${share[@]}"
train "one pass" once data.one_pass=true
train "one pass that drops rows" thin data.one_pass=true data.negatives.keep=0.5
train "a followed job" job "${follow[@]}"
train "one without times" untimed "${follow[@]}" data.time=null

# ---- every kind of run has a sample

{ head -n 1 log/1.csv && tail -qn +2 log/* | sort -t, -k2; } >copy.csv
{ cat copy.csv && day 4 500 4 | tail -n +2; } >export.csv
day 4 500 4 >new.csv
for run in once job; do
    expect_error 65 'cannot be told from the new ones' "a sorted export after the run '$run', which has no checksums" \
        "$MTPS" train -c m.yaml --run-dir "after-$run" --from $run --set data.train=export.csv
    hot "  its own files and a new one" "same-$run" $run 'data.train.files=[log, new.csv]'
    has_trained "same-$run" 500
done
for run in thin untimed; do
    expect_exit 0 "the run '$run' on a sorted copy" "$MTPS" eval $run copy.csv
    says 'may have learnt some'
done

# ---- few new rows, or none

hot "no new row" idle first hot_start.relearn=false
has_trained idle 0
day 4 1 4 >log/4.csv
hot "one new row after that" one idle hot_start.relearn=false
has_trained one 1
hot "one new row for a feed" feed-one feed "${feed[@]}"
has_trained feed-one 1

day 4 500 4 >log/4.csv
epochs=(train.epochs=5 train.continued_epochs=2)
hot "train.continued_epochs" short first "${epochs[@]}" data.train=log/4.csv
hot "  holds in a resume" short first "${epochs[@]}" data.train=log/4.csv
has_trained short 1000
once=("${share[@]}" train.epochs=5 train.continued_epochs=1 train.early_stop.patience=2)
hot "a single epoch" whole share "${once[@]}" train.max_steps=2
launcher=(ranks 3)
hot "  learns all validation rows too, also in a resume" whole share "${once[@]}" cluster.servers=1
launcher=()
has_trained whole $((3500 - $(trained_rows share)))
expect_exit 0 "  eval" "$MTPS" eval whole log/4.csv
says 'has learnt 500 of these 500'
hot "a feed's new day" feed-all feed "${feed[@]}" data.shuffle=false
hot "  from its file alone" feed-new feed "${feed[@]}" data.shuffle=false data.train=log/4.csv
same "  gives the same model" "$(digest feed-new)" "$(digest feed-all)"

# ---- the oldest file is deleted

mv log/1.csv log/4.csv .
hot "a deleted file" same share "${share[@]}" hot_start.relearn=false
has_trained same 0
same "  and validates on no learnt row" 0 "$(grep -c 'data.valid: .*learnt' "$err")"
mv 4.csv log
hot "a new one" rolled share "${share[@]}" train.epochs=2
check "  is all that is trained on" test "$(trained_rows rolled)" -lt 800
hot "  the first epoch" resumed share "${share[@]}"
launcher=(ranks 3)
hot "  resumed on several ranks" resumed share "${share[@]}" train.epochs=2 cluster.servers=1
launcher=()
same "  has the same bits" "$(digest rolled)" "$(digest resumed)"
expect_exit 0 "  eval" "$MTPS" eval rolled --on valid --json
same "  has the run's validation rows" "$(grep '"kind":"valid"' rolled/metrics.jsonl | json rows)" "$(json rows <"$out")"

# ---- a label that the old files lack

day 4 500 6 >log/4.csv
hot "a day with an unused label" unused first
day 5 300 6 >log/5.csv
hot "its task gets all epochs, on the whole files that have it" added unused tasks.like.label=like "${epochs[@]}"
has_trained added 4000

daily() {
    "$TOP/launch/daily.sh" -c m.yaml --set 'data.train.files=log/${day}.csv' --set tasks.like.label=like \
        --set 'features=[{names: [user, item, page]}]' "$@"
}
expect_exit 0 "daily.sh takes a late day that lacks a label and a feature" daily 4 3 5
same "  and measures it" 1 "$(grep -cP '^3(\t\d+){3}\t0\.\d+\t-$' runs/daily/daily.tsv)"
day 6 300 4 >log/6.csv
expect_exit 64 "  but not a new day that has lost them" daily 6
finish
