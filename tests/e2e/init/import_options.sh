#!/usr/bin/env bash
# Each option of init, with each kind of import, is obeyed, refused, or named in a warning.
. "${TOP:?}/tests/e2e/lib.sh"

# ---- the kinds: EasyRec; PaddleRec with rows to inspect, without any, and with a reader's own layout
mkdir -p easyrec inspected/data absent layout/data
rows_of() { awk "BEGIN { srand(1); for (i = 0; i < 60; i++) print $1 }"; }
rows_of 'i % 2 "," (i % 3 == 0) "," i % 7 "," i % 3 "," rand()' | tee easyrec/rows absent/rows >inspected/rows
rows_of 'i % 7 " 3;" i % 3 " 1;" i % 7 ";" i % 3 ";" i % 2' >layout/rows
for kind in easyrec inspected absent layout; do
    cp "$kind/rows" "$kind/other"
    printf '#!/bin/sh\ncat %s/rows\n' "$kind" >"$kind.sh" && chmod +x "$kind.sh"
done
for kind in inspected layout; do cp "$kind/rows" "$kind/data/"; done
{ echo f1,shelf && seq -f '%g,a' 0 3 && seq -f '%g,b' 4 6; } >side.csv
echo "train_input_path: 'easyrec/rows' feature_configs { input_names: 'f1' } model_config { fm {} }
    data_config { label_fields: 'label0' input_fields_str: 'label0;label1;f1;f2;f3' }" >easyrec/config
echo '{runner: {train_data_dir: data}, hyper_parameters: {feature_size: 3, bottom_size: 4, tower_size: 4}}' |
    tee inspected/config >absent/config
echo '{runner: {train_data_dir: data}, hyper_parameters: {item_emb_size: 4}}' >layout/config

import() { # KIND OPTION...
    local from=--from-paddlerec
    [ "$1" != easyrec ] || from=--from-easyrec
    run "$MTPS" init "$from" "$1/config" "${@:2}"
}
# outcome KIND TEXT OPTION...: the option is obeyed if the draft has TEXT.
outcome() {
    import "$1" "${@:3}"
    if [ "$code" = 64 ] && grep -q '^error' "$err"; then
        echo refused
    elif [ "$code" != 0 ]; then
        echo "exit-$code"
    elif grep -q -e "^warning: $3 has no effect" "$err"; then
        echo named
    elif grep -qE -e "$2" "$out"; then
        echo obeyed
    else
        echo ignored
    fi
}

tried=(--from-easyrec --from-paddlerec --output --force)
while IFS='|' read -r words text expected; do
    found=
    for kind in easyrec inspected absent layout; do
        read -ra option <<<"${words//KIND/$kind}"
        found+=" $(outcome "$kind" "$text" "${option[@]}")"
    done
    same "$words" "$expected" "${found# }"
    tried+=("${option[0]}")
done <<'TABLE'
--data KIND/other|train: .*/other|obeyed obeyed obeyed obeyed
--eval KIND/other|eval: .*/other|obeyed obeyed obeyed obeyed
--command ./KIND.sh|command: |obeyed obeyed obeyed obeyed
--dates day_first|dates: day_first|obeyed obeyed obeyed obeyed
--encoding cp1252|encoding: cp1252|obeyed obeyed obeyed obeyed
--join side.csv:f1|side.csv|obeyed obeyed named named
--columns a,click,b,c,d|columns: .a, click|named obeyed named obeyed
--label mine=col5>0.5|mine: |named obeyed named obeyed
--each-class --label col4|col4_1|named obeyed named obeyed
--ids f1|names: .f1.}|named obeyed named named
--rows 20|sample of 20 rows|named obeyed named named
--quick|^model|obeyed obeyed obeyed obeyed
--drop f1||refused refused refused refused
--user f1||refused refused refused refused
--item f1||refused refused refused refused
--group f1||refused refused refused refused
--session f1||refused refused refused refused
--time f1||refused refused refused refused
--event f1||refused refused refused refused
--goal buy||refused refused refused refused
--actions KIND/other||refused refused refused refused
--from-feed feed.yaml --data KIND/rows --actions KIND/other||refused refused refused refused
TABLE
same "the table has every option of init" "$(printf '%s\n' "${tried[@]}" --help --usage --json --quiet --verbose | sort -u)" \
    "$("$MTPS" init --help | sed -nE 's/^ +(-., )?(--[a-z-]+).*/\2/p' | sort -u)"
same "two imports at once" named "$(outcome easyrec '' --from-paddlerec absent/config)"

# ---- what the options give
sed -i "s/ input_fields_str.*/ } feature_configs { input_names: 'shelf' }/" easyrec/config
import easyrec --columns label0,label1,f1,f2,f3 --join side.csv:f1 -o joined.yaml
run "$MTPS" data head -n 1 joined.yaml
check "a file without input_fields reads a feature from a side table" grep -qE '^ *shelf .*a' "$out"
import layout --data layout/other --label click
check "a layout's own label keeps the attention" grep -q 'attention: {target: item' "$out"
import layout --label mine=col5
check "another label loses it, with a warning" grep -q '^warning: .*no history gets attention' "$err"
expect_error 65 "expected 5 columns with ';'" "rows of another form than the reader's" \
    "$MTPS" init --from-paddlerec layout/config --data absent/rows
finish
