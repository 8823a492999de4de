#!/usr/bin/env bash
# What mtps makes from a private log is as private, a command's arguments stay in the run, and a command that another
# user has stored runs only once it is given. The other users are numbers without accounts.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$TOP/tests/e2e/ckpt/night_lib.sh"
umask 022
modes() { stat -c %a "$@" | xargs; }
begin() { # FOLDER
    mkdir -p "$work/$1/log" && cd "$work/$1"
    model >job.yaml
    day 1 300 >log/1.csv && day 2 300 >test.csv
}
train() { "$MTPS" train job.yaml --run-dir "$@"; }

# ---- permissions
begin modes
expect_exit 0 "a public log is learnt" train public --publish served
same "  into folders of the umask" "$(modes public served .cache/mtps)" "755 755 755"
day 0 300 >log/0.csv && chmod 600 log/0.csv
touch before
expect_exit 0 "so is one with a private file" train private --publish published
same "  into private folders" "$(modes private published)" "700 700"
same "  and private files of the open cache" "$(find .cache -type f -newer before -size +0 -printf '%m\n' | sort -u)" 600
mkdir prepared
expect_exit 0 "a run takes an empty folder" train prepared
expect_exit 0 "a night begins its runs" "$MTPS" retrain job.yaml --test test.csv --publish nightly --runs nights
expect_exit 0 "a comparison trains" "$MTPS" compare -c job.yaml --vary train.epochs=1,2 --seeds 1 --set data.eval=test.csv -o compared
same "  all in private" "$(modes prepared nights nightly compared)" "700 700 700 700"
expect_exit 0 "a public model scores the private file" "$MTPS" predict served log/0.csv -o scores.csv
expect_exit 0 "  and a public one" "$MTPS" predict served test.csv -o public.csv
same "  and only the first scores are private" "$(modes scores.csv public.csv)" "600 644"
mkdir -m 755 open
expect_exit 0 "a model goes into a folder that exists" "$MTPS" export private -o open
same "  whose readers can read it" "$(modes open open/*/ open/*/model.mtps)" "755 755 644"
rm log/0.csv
expect_exit 0 "without its log, a private run is exported" "$MTPS" export private -o exported
expect_exit 0 "  and reported" "$MTPS" report private -o report.html
expect_exit 0 "  and continued" train next --from private --set data.train.files=test.csv
same "  in private" "$(modes exported report.html next)" "700 600 700"
chmod 700 log
expect_exit 0 "a log in a closed folder is learnt" train closed
same "  in private" "$(modes closed)" 700

# ---- a command's arguments
begin arguments
printf 'item,shop\ni1,a\n' >shops.csv
secret=(--set 'data.train.command=[env, KEY=made-up-4711, cat, "{file}"]'
    --set 'data.joins=[{command: "env KEY=made-up-4711 cat shops.csv", key: item}]')
expect_exit 0 "a job has a password in its commands" train run --publish shipped/published "${secret[@]}"
expect_exit 0 "  and is exported" "$MTPS" export run -o shipped/exported
expect_error 78 'data.train.command' "  and refuses another command" train run "${secret[@]}" --set 'data.train.command=[cat, "{file}"]'
cp "$err" shipped/refusal.txt
expect_exit 0 "  and is reported" "$MTPS" report run -o shipped/report.html
expect_error 66 "'KEY=...' cannot be started" "a command that begins with the password fails" \
    train typo --set 'data.train.command=KEY=made-up-4711 cat {file}'
expect_exit 0 "  and is reported" "$MTPS" report typo -o shipped/typo.html
same "  but only the run has the password" "$(grep -rlF made-up-4711 run/config.yaml shipped)" run/config.yaml

# ---- other users
need setpriv
setpriv --reuid 61001 --regid 61001 --clear-groups true 2>/dev/null || skip "only root can act as other users"
chmod 755 "$work"
install -m 755 "$MTPS" "$work/mtps"
as() { HOME=$PWD setpriv --reuid "$1" --regid "$1" --groups "$2" "$work/mtps" "${@:3}"; }
ann() { as 61001 61000 "$@"; }
bob() { as 61002 61000 "$@"; }

begin group
chmod 777 . && chgrp 61000 log/1.csv && chmod 640 log/1.csv
expect_exit 0 "Ann publishes from a log of her team" ann train job.yaml --run-dir run --publish published
expect_exit 0 "Bob, who is in the team, scores with the version" bob predict published test.csv -o bobs.csv
expect_exit 0 "  and with the run" bob predict run test.csv -o bobs.csv --set data.cache=bobs
expect_error 66 'Permission denied' "a stranger does not" as 61003 61003 predict published test.csv -o strangers.csv

begin cache
chmod 777 . && mkdir -m 777 shared && install -m 600 -o 61001 test.csv secret.csv
expect_exit 0 "Ann tests on a private file" ann train job.yaml --run-dir anns --set data.cache=shared --set data.eval=secret.csv
check "  whose rows stay private" test -n "$(find shared -name '*.segment' -perm 600)"
expect_exit 0 "Bob shares the prepared rows of the public log" bob train job.yaml --run-dir bobs --set data.cache=shared

begin command
chmod 777 .
printf '#!/bin/sh\ntouch "%s/ran-$(id -u)"\ncat "$1"\n' "$PWD" >convert && chmod +x convert
expect_exit 75 "Ann begins a run with a command" ann train job.yaml --run-dir run --until 2 --set 'data.command=[./convert, "{file}"]'
expect_exit 0 "  and scores with it" ann predict run test.csv -o anns.csv
chmod -R a+rwX run .cache
refused() { expect_error 64 'another user.*"\./convert", "\{file\}"' "Bob is shown her command in $1" bob "${@:2}"; }
refused "a resume" train run
refused "a hot start" train --from run --run-dir hot
mkdir -m 777 elsewhere && cd elsewhere
refused "a hot start in another folder" train --from ../run --run-dir hot
cd ..
day 3 50 >new.csv
refused predict predict run new.csv -o bobs.csv
hint=$(sed -n 's/^hint: .* add //p' "$err")
expect_exit 0 "he may look at her run" bob report run -o report.html
check "  and the command has not run with his rights" test -e ran-61001 -a ! -e ran-61002
expect_exit 0 "he follows the hint" eval "bob predict run new.csv -o bobs.csv $hint"
check "  and then it has" test -e ran-61002
expect_exit 0 "he gives it for a resume" eval "bob train run $hint"

printf 'item,shop\ni1,a\n' >shops.csv
expect_exit 0 "Ann joins a table by a command" ann train job.yaml --run-dir joined --set 'data.cache=anns' \
    --set 'data.joins=[{files: shops.csv, command: [./convert, "{file}"], key: item}]' --set 'features=[user, item, shop, {name: rate, kind: dense}]'
rm -r anns/*.rows
refused export export joined -o exported --with-joins
expect_exit 0 "  until he gives it" eval "bob export joined -o exported --with-joins $(sed -n 's/^hint: .* add //p' "$err")"
finish
