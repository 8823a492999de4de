#!/usr/bin/env bash
# Videos reach the log before their side table: their numbers count as the mean, and every command names the table.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

# The table has the videos below 300. Only every third user has a profile, on any day.
awk 'BEGIN { print "video,seconds,genre"; for (v = 0; v < 300; v++) print "v" v "," 20.5 + v * 7 % 60 ",g" v % 4 }' >videos.csv
awk 'BEGIN { print "user,city"; for (u = 0; u < 101; u += 3) print "u" u ",c" u % 5 }' >users.csv
day() { # DAY ROWS VIDEOS
    awk -v day="$1" -v n="$2" -v videos="$3" 'BEGIN { srand(day); print "part,user,video,volume,finish"
        for (i = 0; i < n; i++) { v = i * 7 % videos
            printf "%d,u%d,v%d,%.3f,%d\n", day, i % 101, v, rand(), (rand() * 60 >= v * 7 % 60) } }'
}
day 1 3000 300 >old.csv
day 2 800 400 >new.csv # a quarter of these rows have no match
day 3 600 300 >known.csv
warns() { # ROWS COMMAND...
    expect_exit 0 "${*:2}" "$MTPS" "${@:2}"
    same "  names the table of videos alone" "$1: 25% of the rows get no values from the side table videos.csv (key video), against 0%" \
        "$(grep -oE '[^ ]+ [0-9]+% of the rows get no values[^%]*%' "$err")"
}
is_quiet() {
    expect_exit 0 "$*" "$MTPS" "$@"
    same "  names no table" 0 "$(grep -c 'get no values' "$err")"
}

# ---- drafts
init=("$MTPS" init --quick --join videos.csv:video --join users.csv:user --label finish)
expect_exit 0 "a model is drafted" "${init[@]}" --data old.csv --eval known.csv -o mean.yaml
sed -i 's/^  epochs: .*/  epochs: 3/' mean.yaml
mv mean.yaml draft.yaml
sed '/names: \[volume, seconds\]/s/names: \[volume, seconds\],/names: [volume], kind: dense, transform: [standardize]}\n  - {names: [seconds], default: DEFAULT,/' draft.yaml >form.yaml
sed s/DEFAULT/mean/ form.yaml >mean.yaml
sed s/DEFAULT/0/ form.yaml >zero.yaml
for model in mean zero; do
    is_quiet train "$model.yaml" --run-dir "$model"
    "$MTPS" predict -q "$model" known.csv -o "$model.csv"
done
same_bytes "the default changes no score of a known video" mean.csv zero.csv
sed 's/ default: DEFAULT,//' form.yaml >open.yaml
is_quiet train open.yaml --run-dir open
for model in mean open; do "$MTPS" predict -q "$model" new.csv -o "$model.csv"; done
same_bytes "without a default, a new video gets the mean" mean.csv open.csv

# ---- scoring
warns --data predict zero new.csv -o scores.csv
check "  and the number that is read as 0" grep -q 'feature seconds is 0 in these rows' "$err"
expect_exit 0 "the model is exported with its tables" "$MTPS" export mean -o whole --with-joins
expect_exit 0 "and without them" "$MTPS" export mean -o bare --without-joins
awk -F, 'NR == 1 || ($3 ~ /^v3..$/ && n++ < 10)' new.csv >few.csv
both=(--set 'data.eval.files=[known.csv, new.csv]')
for model in --ckpt=mean --bundle=whole --bundle=bare; do
    warns --data predict "$model" -i new.csv -o scores.csv
    is_quiet predict "$model" -i few.csv -o scores.csv
    warns data.eval eval "$model" "${both[@]}" --set 'data.eval.where=part == 2'
    is_quiet eval "$model" "${both[@]}" --set 'data.eval.where=part == 3'
done

# ---- training
warns data.eval train mean.yaml --run-dir split "${both[@]}" --set 'data.eval.where=part == 2' \
    --set 'data.train.files=[known.csv, new.csv]' --set 'data.train.where=part == 3'
warns data.valid train mean.yaml --run-dir valid --set data.eval=null --set data.valid=null --set 'data.valid={files: new.csv}'
warns --test retrain mean.yaml --test new.csv --publish nightly
hot_start() {
    warns data.train train mean.yaml --run-dir "after-$1" --set "hot_start={from: $1, mode: all}" \
        --set 'data.train.files=[old.csv, new.csv]' --set train.early_stop=null --set train.max_steps=2
    is_quiet predict "after-$1" known.csv new.csv -o "$1.csv"
}
hot_start mean
hot_start zero
# The two means come from different days, so the scores are only close.
check "a hot start that gains the default keeps the weights, and obeys it" \
    awk 'NR > 1 && ($1 - $2) ^ 2 > 0.01 ^ 2 { exit 1 }' <(paste mean.csv zero.csv)
expect_exit 0 "a model learns 0 for videos without a row" "$MTPS" train zero.yaml --run-dir gaps --set data.train.files=new.csv
expect_exit 0 "a hot start gives it the mean" "$MTPS" hotstart plan mean.yaml --set 'hot_start={from: gaps, mode: all}'
check "  which restarts that feature" grep -q 'feature/seconds.*`default` changed' "$out" "$err"
# The draft of a longer log with a rare gap has no such default.
for model in mean zero; do
    expect_exit 0 "a hot start without the default follows $model" "$MTPS" train zero.yaml --run-dir "plain-$model" \
        --set "hot_start={from: $model, mode: all}" --set 'data.train.files=[old.csv, new.csv]' \
        --set train.early_stop=null --set train.max_steps=2
    "$MTPS" predict -q "plain-$model" known.csv new.csv -o "$model.csv"
done
same_bytes "a default that was never needed leaves no trace" mean.csv zero.csv

# ---- Python
library=${BUILD:?}/serve/libmtps_infer.so
if nm -D "$library" | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
python=$(python_with ctypes) || skip "there is no Python"
cat >score.py <<'END'
import csv, warnings, mtps_infer

def told(model, file, **own):
    with warnings.catch_warnings(record=True) as found:
        warnings.simplefilter("always", UserWarning)
        model.score([{**{name: row[name] for name in model.inputs}, **own} for row in csv.DictReader(open(file))])
    return [str(warning.message).split(" (")[0] for warning in found]

model = mtps_infer.Model("whole")
assert not told(model, "known.csv") + told(model, "few.csv") + told(model, "new.csv", seconds=30)
assert told(model, "new.csv") == ["25% of the rows get no values from the side table videos.csv"]
assert not told(model, "new.csv")
END
expect_exit 0 "Python warns once, unless the rows bring their own values" \
    env MTPS_INFER_LIBRARY="$library" PYTHONPATH="$TOP/serve/python" "$python" -B score.py
finish
