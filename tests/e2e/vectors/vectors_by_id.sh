#!/usr/bin/env bash
# Embeddings go out beside their ids, and imported ones reach their ids and the served version.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
rows 1 1000 | sed 's/,i\([0-9]\)/,10\1/; s/,u7,/,"u,""7",/' >train.csv
cat >m.yaml <<YAML
version: 2
cluster: {threads: 1}
data: {train: train.csv}
tables: {default: {dim: 2}}
features:
  - {names: [user, item]}
  - {name: number, column: item, key: uint64}
  - {name: tags, split: " "}
  - {name: week, expr: "day % 2"}
  - {name: pair, cross: [week, item]}
tasks: {click: {label: click}}
model: {type: deepfm, bottom: {layers: [8]}}
train: {batch_size: 100}
YAML
train() { "$MTPS" train m.yaml --run-dir "$@"; }
dump() { "$MTPS" ckpt dump "$1" --table "${@:2}" | tail -n +2; }
import() { "$MTPS" ckpt import --table "$1" --csv "$2" -o "${@:3}"; }
counted() { sed 's/"u,""7"/u7/; 1d' train.csv | awk -F, "{ $1 }"' END { for (id in n) print id "," n[id] }' | sort; }
counts() { dump old "$1" --with-ids | cut -d, -f1,2 | sort; }

# ---- out
expect_exit 0 "a model" train old --set tasks.click.own_dim=1
# shellcheck disable=SC2016 # these are programs of awk
{
    for table in item number wide/item own_dim/click/item; do
        same "each row of $table has its id's count" "$(counted 'n[$3]++')" "$(counts $table)"
    done
    same "so have the items of lists" "$(counted 'split($4, t, " "); for (i in t) n[t[i]]++')" "$(counts tags)"
    same "and a cross of an expression" "$(counted 'n[$1 % 2 "|" $3]++')" "$(counts pair)"
}
for table in user number; do
    run "$MTPS" ckpt dump old --table $table --with-ids -o $table.csv
    run import $table $table.csv again-$table -c m.yaml
    same "the ids of $table come back to their keys" "$(dump old $table)" "$(dump again-$table $table)"
done
printf 'item,title\n105.0,a\nnobody,b\n103,c\n' >ids.csv
run dump old item --ids ids.csv
same "a file of ids keeps its order and spelling" "105.0 103" "$(cut -d, -f1 "$out" | paste -sd ' ')"
check "  and unknown ids are counted" grep -q '1 of the 3 ids have no row' "$err"
printf ',id,item\n101,102,105\n102,101,103\n' >indexed.csv
same "its header names the column" "105 103" "$(dump old item --ids indexed.csv | cut -d, -f1 | paste -sd ' ')"
for saved in 'title;item\na,b;105\nc;103' 'title\titem\na\t105\nc\t103' 'TITLE,ITEM\r\na,105\r\nc,103' \
    '"title";"ID"\n"a";"105"\n"c";"103"' ',0\n101,105\n102,103' ',Unnamed: 0,video\n101,101,105\n102,102,103' \
    '\tvideo\n101\t105\n102\t103' 'a;b\n105\n103'; do
    printf '%b\n' "$saved" >saved.csv
    same "the ids are found in $saved" "105 103" "$(dump old item --ids saved.csv | cut -d, -f1 | paste -sd ' ')"
done
printf 'title;video\na;105\n' >unnamed.csv
expect_error 65 "unnamed.csv:1: expected a column named 'item'" "columns of other names" dump old item --ids unnamed.csv
exec {closed}> >(true)
wait $!
into_closed_pipe() { "$MTPS" "$@" >&"$closed"; }
for command in 'ckpt dump old --table user' 'predict old --data train.csv -q' 'config docs'; do
    # shellcheck disable=SC2086 # the command has several words
    expect_exit 74 "$command ends when its reader has left" into_closed_pipe $command
    check "  and prints no error" test ! -s "$err"
done
head -n 4 train.csv >few.csv
run dump old item --data few.csv
check "rows without an id are counted" grep -q '80 of the 83 rows' "$err"
expect_error 73 overwrite "the data is never overwritten" dump old item --with-ids -o train.csv
expect_error 66 gone.csv "lost data" dump old item --with-ids --set data.train.files=gone.csv
check "  names the other ways" grep -q '^hint: .*--data.*--ids' "$err"

# ---- out, after hot starts and imports
ids() { dump "$1" "${2:-item}" --with-ids | cut -d, -f1 | sort; }
with_old() { { ids old && printf '%s\n' "$@"; } | sort; }
for day in 1 2; do rows $((day + 1)) 200 | sed "1!s/,i[0-9]*/,700$day/" >day$day.csv; done
run train day1 --set hot_start.from=old --set data.train=day1.csv
run train day2 --set hot_start.from=day1 --set data.train=day2.csv
same "the ids of all earlier runs are found" "$(with_old 7001 7002)" "$(ids day2)"
same "  also from another folder" "$(ids day2)" "$(cd day1 && ids ../day2)"
printf 'id,a,b\n8001,1,2\n' >brought.csv
run import item brought.csv brought
same "so are those of an import" 8001 "$(ids brought)"
run train from-brought --set hot_start.from=brought
same "  of its hot start" "$(with_old 8001)" "$(ids from-brought)"
run import item brought.csv into-day1 day1
same "  and of an import into a run" "$(with_old 7001 8001)" "$(ids into-day1)"
rm day1.csv brought.csv
for lost in day2:day1.csv from-brought:brought.csv; do
    expect_error 66 "ids of 1 of the .*${lost#*:}" "a dump without ${lost#*:}" dump "${lost%:*}" item --with-ids -o part.csv
    check "  names the other ways" grep -q '^hint: .*--data.*--ids' "$err"
    check "  and leaves no file" test ! -e part.csv
done

# ---- in
printf 'id,a,b\n105.0,1,2\n9999.0,3,4\n' >floats.csv
printf '105\n9999\n' >two.txt
vectors() { dump "$1" "${2:-item}" --ids two.txt | cut -d, -f4- | paste -sd ' '; }
frozen=(--set 'hot_start.freeze=[{names: [table/item]}]')
run import item floats.csv floats
run train hot --set hot_start.from=floats "${frozen[@]}"
same "105.0 reaches 105" "1,2 3,4" "$(vectors hot)"
run import number floats.csv numbers old
same "  also where ids are their own keys" "1,2 3,4" "$(vectors numbers number)"
run train members --set hot_start.from=floats "${frozen[@]}" --set model.members=2
same "each member gets the vector" "1,2,1,2 3,4,3,4" "$(vectors members)"
run import number floats.csv members2 members
same "  also within a checkpoint" "1,2,1,2 3,4,3,4" "$(vectors members2 number)"

# The root mean square of 1 and 2 is 1.5811. No row has item 9999, so its 3 and 4 do not count, and are not trained.
printf 'id,a,b\n105.0,1024,2048\n9999.0,3072,4096\n' >large.csv
run import item large.csv large
for start in floats large; do run train "from-$start" --set hot_start.from=$start; done
check "a hot start logs the factor of vectors that it trains" grep -q 'scaled by 0.1897' from-floats/logs/*.log
same "  which a dump undoes" "3.0000 4.0000" "$(vectors from-floats | awk -F'[, ]' '{ printf "%.4f %.4f", $3, $4 }')"
same "  and their unit does not matter" "$("$MTPS" predict -q from-floats train.csv)" "$("$MTPS" predict -q from-large train.csv)"
run import item floats.csv within old
run train from-within --set hot_start.from=within --set data.train=day2.csv
same "a trained network gets them as they are" "1,2 3,4" "$(vectors from-within)"

sed 's/^[0-9]/v&/' floats.csv >other.csv
run import item other.csv other old
check "an import that meets no id warns" grep -q 'none of the 2 ids' "$err"
run import item other.csv alone
run train unused -q --set hot_start.from=alone
check "  and so does its hot start" grep -q 'none of the 83 ids.*table item' "$err"
expect_error 64 "no table 'itme'" "-c refuses a mistyped table" import itme floats.csv typo -c m.yaml
run import itme floats.csv typo old
check "  a checkpoint warns of it" grep -q "did you mean 'item'" "$err"
run train lost -q --set hot_start.from=typo
check "  and so does the hot start" grep -q 'table/itme are not loaded' "$err"

# ---- served: no row of the log has item 9999, so the filters would drop its vector
printf 'day,user,item,tags\n,nobody,9999,\n' >request.csv
score() { "$MTPS" predict -q "$1" request.csv | awk 'NR == 2 { printf "%.5f", $1 }'; }
next=(train m.yaml --run-dir next --set hot_start.from=hot --publish versions --set 'publish={min_count: 5, max_age: 2}')
run "$MTPS" "${next[@]}" --until 2
expect_exit 0 "a later hot start resumes on two servers, and publishes" ranks 3 "$MTPS" "${next[@]}" --servers 2
check "  says which table its filters spare" grep -q 'keeps all its embedding rows despite publish.min_count' "$err"
same "  the imported vector" "$(score next)" "$(score versions)"
run "$MTPS" export next -o bundle --min-count 5 --max-age 2
check "an export says which table its filters spare" grep -q 'keeps all its embedding rows despite --min-count' "$err"
same "an export keeps it too" "$(score next)" "$(score bundle)"
different "  and still filters other tables" "$("$MTPS" predict -q next train.csv | cut -c1-5)" "$("$MTPS" predict -q bundle train.csv | cut -c1-5)"

python=$(python_with pandas) || skip "the cases that need pandas"
expect_exit 0 "Python gives vectors by id" env MTPS_PROGRAM="$MTPS" PYTHONPATH="$TOP/serve/python" "$python" -B -c '
import mtps, pandas
run, rows = mtps.Run("hot"), pandas.read_csv("train.csv")
some = run.embeddings("item", [9999, 7, 105, 9999])
assert list(some.index) == [9999, 7, 105, 9999] and some.w0.fillna(0).tolist() == [3, 0, 1, 3]
users = run.embeddings("user")
assert users.equals(run.embeddings("user", rows.user.unique())) and users.equals(run.embeddings("user", data=rows))
assert run.embeddings("item", "two.txt").loc["105"].tolist() == [1, 2]'
finish
