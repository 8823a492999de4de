#!/usr/bin/env bash
# Currency signs, thousands separators and words among ids give the model of the clean file, or a refusal.
# shellcheck disable=SC2016 # the dollar is a currency
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/released/released_lib.sh
. "$TOP/tests/e2e/released/released_lib.sh"
: "${out:?}" "${err:?}"

# ROWS X [Z]: the awk expressions of the columns price and z, in the row i with the whole number n
log() {
    awk "function grouped(n, mark) { return n < 1000 ? n : sprintf(\"%d%s%03d\", n / 1000, mark, n % 1000) }
        BEGIN { srand(1); print \"item,price,z,buy\"
            for (i = 0; i < $1; i++) { n = int(3000 * rand() ^ 3)
                print \"i\" i % 7 \",\\\"\" ($2) \"\\\",\" (${3:-i % 5}) \",\" (rand() < n / 2000) } }"
}
printf 'data: {train: log.csv}\nfeatures: [item, price]\ntasks: [buy]\nmodel: lr\ntrain: {lanes: 2}\ncluster: {threads: 1}\n' >job.yaml
train() { run "$MTPS" train -q "${config:-job.yaml}" --run-dir "$1" "${@:2}"; }
scores() { "$MTPS" predict -q "$@" -o -; }
learns_like() { # SENTENCE RUN OPTION...; the run `clean` must have learnt clean.csv
    train "$2" "${@:3}"
    same "$1: trains without a warning" "0 0" "$code $(grep -c warning "$err")"
    same_bytes "  like the clean file" <(scores clean clean.csv) <(scores "$2" log.csv)
}
train_clean() { rm -rf clean && train clean --set data.train.files=clean.csv "$@"; }

# ---- currency signs
log 600 '(i % 9 ? "" : "-") n ".25"' >clean.csv
train_clean
log 600 '(i % 9 ? "" : "-") "R$ " grouped(n, ".") ",25"' >log.csv
learns_like "-R$ 1.299,25" real
log 600 '(i % 9 ? "" : "-") n ",25\302\240€"' >log.csv
learns_like "1299,25 €" euro
log 600 '"Rs." (i % 9 ? "" : "-") n ".25"' >log.csv
learns_like "Rs.-5.25" rupee
log 600 '(i % 9 ? "" : "-") "$" grouped(n, ",") ".25"' >log.csv
learns_like "-\$1,299.25, by a pattern" dollar --set 'features=[item, "pr*"]'
"$MTPS" export -q dollar -o dollar.bundle
same_bytes "its bundle reads the amounts with their sign" <(scores clean clean.csv) <(scores dollar.bundle log.csv)
same_bytes "  and without it" <(scores clean clean.csv) <(scores dollar.bundle clean.csv)
sed '2s/\$/€/' log.csv >mixed.csv
run scores dollar mixed.csv
check "another currency makes a bad row" grep -q "mixed.csv:2.*'-€" "$err"
sed '2,4s/"[^"]*"/Free/' log.csv >free.csv && train free --set data.train.files=free.csv
same "a word is shown, with a hint for amounts" "65 2" "$code $(grep -c "^error.*'Free'\|^hint.*one currency sign" "$err")"
train next --set 'hot_start={from: dollar, mode: all}' --set data.train.files=clean.csv --set 'features=[item, "pr*"]'
check "a hot start keeps the sign" grep -q strip_currency next/config.yaml
train written --set 'features=[{name: price, bucketize: 8}]'
same "a written feature does not read it" 65 "$code"
"$MTPS" init --quick --data log.csv --label buy -o signed.yaml 2>"$err"
"$MTPS" init --quick --data clean.csv --label buy -o unsigned.yaml 2>"$err"
rows=(--set data.holdout=null --set data.eval=null --set data.train.where=null)
config=unsigned.yaml train_clean "${rows[@]}"
config=signed.yaml learns_like "a draft" drafted "${rows[@]}"
log 600 'n < 2000 ? n % 3 * 5 : "free"' >clean.csv && train_clean
log 600 'n < 2000 ? (n % 3 ? "$" : "") n % 3 * 5 : "free"' >log.csv
train few
same_bytes "a few prices, a bare zero and a word are ids" <(scores clean clean.csv) <(scores few log.csv)
log 600 '(i % 2 ? "$" : "€") n ".25"' >log.csv && train two
same "two currencies are not read as one" "1 0" "$(grep -c 'remove the sign' "$err") $(grep -c strip_currency two/config.yaml)"
log 600 'n + 500' >clean.csv && train_clean
log 600 '"$" grouped(n + 500, ",")' >log.csv
expect_error 65 'data.decimal' "whole amounts are no lists" "$MTPS" train -q job.yaml --run-dir whole
learns_like "  but numbers" whole_point --set data.decimal=point

# ---- a currency sign in a label
log 600 'i % 3 ? 0 : n ".25"' >clean.csv && log 600 'i % 3 ? 0 : "$" grouped(n, ",") ".25"' >log.csv
for tasks in '[buy, price]' '{buy: buy, spent: price}' '{buy: buy, price: {loss: mse, standardize: true}}'; do
    sed "s/^tasks: .*/tasks: $tasks/; s/^features: .*/features: [item, z]/; s/^model: .*/model: mmoe/" job.yaml >amount.yaml
    rm -rf amount && config=amount.yaml train_clean
    config=amount.yaml train amount --until 1
    config=amount.yaml learns_like "a resumed run with the tasks $tasks" amount
done
config=amount.yaml train amount_next --set hot_start.from=amount --set data.train.files=clean.csv
check "a hot start keeps the label's sign" grep -q strip_currency amount_next/config.yaml
sed 's/^tasks: .*/tasks: [buy]/' amount.yaml >base.yaml && config=base.yaml train base
for file in clean log; do
    expect_exit 0 "the label of $file.csv can be added" \
        "$MTPS" train -q --from base --add-task price --load embeddings --data $file.csv --run-dir added_$file
done
same_bytes "  with the same scores" <(scores added_clean clean.csv) <(scores added_log log.csv)
log 600 '(i % 2 ? "$" : "€") n ".25"' >log.csv && config=amount.yaml train two_labels
same "a label with two currencies is refused" 65 "$code"

# ---- thousands separators: one late row has one, after more bad rows than are shown
sed -i 's/^features: .*/features: [item, {name: price, kind: dense}, {name: z, kind: dense}]/' job.yaml
dirty() { log 400 "i == 390 ? \"$1\" : i < 12 ? \"x\" : n % 1000" "$2"; }
limit=(--set data.bad_rows.max=20)
dirty 3456 'i == 399 ? 0.5 : 1' >clean.csv && train_clean "${limit[@]}"
dirty 3,456 'i == 399 ? 0.5 : 1' >log.csv && train proven "${limit[@]}"
same "a fraction in the last row proves the sign" "$(digest clean)" "$(digest proven)"
expect_exit 0 "  also on two workers" ranks 3 "$MTPS" train -q job.yaml --run-dir shared "${limit[@]}"
same "  with the same model" "$(digest clean)" "$(digest shared)"
held=("${limit[@]}" --set data.holdout='item == "i1"' --set train.batch_size=64)
train_clean "${held[@]}" && train paused "${held[@]}" --until 2 && train paused "${held[@]}"
same "  and in a resumed run with a holdout" "$(digest clean)" "$(digest paused)"
as_json() { awk -F'"' 'NR > 1 { split($3, v, ","); printf "{\"item\": \"i\", \"price\": \"%s\", \"z\": %s, \"buy\": %s}\n", $2, v[2], v[3] }'; }
log 400 'i == 390 ? "3456" : n ".25"' | as_json >clean.jsonl && sed 's/"3456"/"3,456"/' clean.jsonl >log.jsonl
train clean_json --set data.train.files=clean.jsonl && train json --set data.train.files=log.jsonl
same "in JSON Lines, the same column proves it" "$(digest clean_json)" "$(digest json)"
dirty 3,456 0.5 | as_json >log.jsonl
expect_error 65 'log.jsonl:391.*data.decimal' "  but no other" \
    "$MTPS" train -q job.yaml --run-dir typed "${limit[@]}" --set data.train.files=log.jsonl
dirty 3,456 1 >log.csv
expect_error 65 'log.csv:392.*data.decimal' "without a proof, a new model is refused" \
    "$MTPS" train -q job.yaml --run-dir open "${limit[@]}"
expect_error 65 'log.csv:392.*data.decimal' "  also in one pass" \
    "$MTPS" train -q job.yaml --run-dir once "${limit[@]}" --set data.one_pass=true
train hot "${limit[@]}" --set 'hot_start={from: clean, mode: all}'
same "a hot start skips the row" "0 1" "$code $(grep -c 'log.csv:392' "$err")"
log 600 n 'i / 8' >clean.csv && log 600 'grouped(n, ",")' 'i / 8' >log.csv
sed -i 's/^features: .*/features: [item, price, z]/' job.yaml
train_clean
learns_like "a plain column with many separators" many
log 600 '100 + n % 50 "," 200 + i % 50 (i % 3 ? "" : ",305")' 'i / 8' >log.csv && train lists
check "lists such as 101,205 stay lists" grep -q 'split: ","' lists/config.yaml

# ---- a word in a column of ids and numbers
both='{name: price}, {name: size, column: price, bucketize: 8}, {name: log, expr: log1p(price), kind: dense}'
log 600 'i % 9 ? n : "guest"' >log.csv && train guests --set "features=[$both]"
same "a word is no bad row" "0 0" "$code $(grep -c 'bad row' "$err")"
awk -F, -v OFS=, '{ print $0, NR == 1 ? "n" : $2 ~ /guest/ ? "" : $2 }' log.csv >clean.csv
train_clean --set 'features=[{name: price}, {name: size, column: n, bucketize: 8}, {name: log, expr: log1p(n), kind: dense}]'
"$MTPS" export -q guests -o guests.bundle
same_bytes "  but an id whose number is missing" <(scores clean clean.csv) <(scores guests.bundle log.csv)
train label --set "features=[$both]" --set 'tasks={price: {loss: mse}}'
same "a label must still be a number" 65 "$code"
sed -i 's/guest/1354 USD/' log.csv && train units --set "features=[$both]"
same "an amount is no word" 65 "$code"
# Release 0.15.0 has trained two steps of this run on 400 rows, of which it skipped the 4 with a guest.
rm -r guests && unpack guests
"$MTPS" export -q run/checkpoints/step-* -o old.bundle
for model in run/checkpoints/step-* old.bundle; do
    same "$model does not score them" 396 "$(scores "$model" log.csv 2>"$err" | grep -c '^0')"
done
for until in 4 6; do
    run "$MTPS" train job.yaml --run-dir run --until $until
    same "a run that has begun without such rows keeps its own" "75 1" "$code $(grep -c ' 396 rows to train on' "$err")"
done
"$MTPS" train -q job.yaml --run-dir run &>/dev/null
for source in run run.hot; do
    run "$MTPS" train job.yaml --run-dir $source.hot --set hot_start.from=$source --set hot_start.relearn=true
    same "so does a hot start from $source" "0 1" "$code $(grep -c ' 396 rows to train on' "$err")"
done
finish
