#!/usr/bin/env bash
# Two users of one group share a folder, under the umasks 002, 022 and 077. They train, resume, add a task, retrain and
# serve. What a umask forbids is refused or warned of, and destroys nothing. The users are numbers without accounts.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$TOP/tests/e2e/retrain/night_lib.sh"
need_server
need setpriv flock
team=61000
setpriv --reuid 61001 --regid $team --clear-groups true 2>/dev/null || skip "only root can act as two users"

# Other users may be unable to enter the folder of the build.
umask 022
chmod 755 "$work"
install -m 755 "$MTPS" "$TOP/launch/local.sh" "$BUILD/tests/libmtps_faults.so" .
mtps=$work/mtps

become() { # UID command...
    umask "$mask"
    HOME=$PWD exec setpriv --reuid "$1" --regid $team --clear-groups "${@:2}"
}
ann() { (become 61001 "$mtps" "$@"); }
bob() { (become 61002 "$mtps" "$@"); }
night() { "$1" retrain -q job.yaml --test test.csv --publish pub --hot "${@:2}"; }
next_day() { mv test.csv "log/$(($1 - 1)).csv" && day "$1" 600 >test.csv; }
warns_once() { same "  with one warning: $1" "$(grep -cE "$1" "$err")" 1; }
hints_at_cache() { check "  and the hint names data.cache" grep -q '^hint: set data.cache' "$err"; }
open_up() { chmod -R g+rwX "$@"; }
is_refusing() { curl -fsS "$url/metrics" | contains "^mtps_newest_version_refused.* $1$"; }
serves() { curl -fsS "$url/v1/models/m/versions/$1"; }

begin() { # UMASK
    mask=$1
    echo "---- umask $mask"
    install -d -m 2775 -g $team "$work/$mask" "$work/$mask/runs"
    cd "$work/$mask"
    mkdir log
    model >job.yaml
    day 1 600 >log/1.csv && day 2 600 >test.csv && day 9 20 >probe.csv
}

trainings() {
    local own=(--set data.cache=bobs) added=(--run-dir runs/added --set hot_start.from=runs/ann --set 'tasks.skip=click == 0')
    expect_exit 0 "Ann trains on two ranks" eval \
        "(become 61001 ../local.sh 2 ../mtps train job.yaml --servers 1 --run-dir runs/ann --set train.epochs=0.5)"
    if [ "$mask" = 002 ]; then
        own=()
        expect_exit 0 "Bob resumes her run" bob train job.yaml --run-dir runs/ann
    else
        expect_error 73 'runs/ann.*Permission denied' "Bob cannot resume her run" bob train job.yaml --run-dir runs/ann
        expect_exit 0 "Ann resumes it" ann train job.yaml --run-dir runs/ann
        expect_error '73|74' 'Permission denied' "her cache refuses his rows" \
            bob train job.yaml --run-dir runs/refused --set data.train.files=test.csv
        hints_at_cache
        expect_error 73 'Permission denied' "and his two ranks" eval \
            "(become 61002 ../local.sh 2 ../mtps train job.yaml --servers 1 --run-dir runs/refused)"
        hints_at_cache
    fi
    expect_exit 0 "Bob trains a run of his own" bob train job.yaml --run-dir runs/bob "${own[@]}"
    same "  which equals the resumed one" "$(digest runs/bob)" "$(digest runs/ann)"
    if [ "$mask" = 077 ]; then
        expect_error 66 'runs/ann.*Permission denied' "her model is closed to him" bob train job.yaml "${added[@]}" "${own[@]}"
        same "  which is said once" "$(grep -c 'Permission denied' "$err")" 1
        open_up runs/ann
    fi
    expect_exit 0 "Bob adds a task to her model" bob train job.yaml "${added[@]}" "${own[@]}"
}

nights() {
    expect_exit 0 "Ann publishes" night ann
    become 61002 "$mtps" serve --bundle m=pub --port 0 --poll 1 >serve.log 2>&1 &
    local server=$!
    children+=("$server")
    until_true grep -q http://127 serve.log
    url=$(grep -om1 'http://127.0.0.1:[0-9]*' serve.log)
    if [ "$mask" = 077 ]; then
        eventually "Bob's server names the closed folder" grep -q 'pub: .*Permission denied' serve.log
        open_up pub
    fi
    eventually "Bob serves her version" serves 1
    next_day 3
    if [ "$mask" = 002 ]; then
        expect_exit 0 "Bob runs the next night" night bob
    else
        expect_error 73 'Permission denied' "Bob cannot run her next night" night bob
        expect_exit 0 "Ann runs it" night ann
    fi
    [ "$mask" != 077 ] || closed_version
    eventually "Bob serves the new version" serves 2
    eventually "  and refuses none" is_refusing 0
    kill "$server" && wait "$server"
}

closed_version() {
    local scores
    scores=$(scores_of pub/2)
    eventually "the server reports the closed version" is_refusing 1
    same "  in one warning" "$(grep -c 'version 2 .*pub/2.*Permission denied' serve.log)" 1
    check "  and stays on the old one" serves 1
    expect_error 66 'pub/2.*Permission denied' "predict names the closed version" bob predict pub probe.csv
    expect_error 66 'pub/2.*Permission denied' "Bob cannot compare a model with it" night bob --runs bobs-runs
    run bob train job.yaml --run-dir runs/follow --follow --publish pub --set follow.stop_when_idle=0
    check "  nor can his followed job" grep -q 'cannot be compared.*pub/2' "$err"
    check "  so nothing is published" test ! -e pub/3
    cp -a pub forced
    expect_exit 0 "he may publish by force" bob retrain -q job.yaml --test test.csv --publish forced --runs bobs-runs --force
    warns_once 'forced/2.*Permission denied.*parts pile up'
    same "  and her version keeps its parts" "$(scores_of pub/2) $(scores_of forced/2)" "$scores $scores"
    open_up pub/2
    eventually "the server then names a closed part" grep -q 'parts/.*Permission denied; ask its owner' serve.log
    chmod g+r pub/parts/*
}

closed_erasure() {
    local runs=runs/retrain part
    mask=077 expect_exit 0 "Bob erases a user under the umask 077" bob forget $runs/served --id user=u5
    expect_error 66 'erasures of .*run-2.*Permission denied' "Ann's night is refused" night ann
    check "  before it begins a run or publishes" test ! -e $runs/run-3 -a ! -e pub/3
    cp -a $runs closed && cp -a pub closed-pub
    open_up $runs
    for part in '' /checkpoints '/checkpoints/step-*' '/checkpoints/step-*/train_state.h5'; do
        compgen -G "$runs/run-2$part" | xargs chmod a-rwx
        expect_error 66 'erasures of .*run-2' "so is one without --hot if only run-2$part is closed" \
            ann retrain -q job.yaml --test test.csv --publish pub
        open_up $runs && chmod -R u+rwX $runs
    done
    chmod a-rwx $runs/run-1
    mv $runs/served served && mv pub all-versions
    expect_error 66 'erasures of .*run-1' "without a served run, any closed one refuses the night" night ann
    rm -r pub && mv all-versions pub && mv served $runs
    expect_exit 0 "beside a readable served run, it does not" night ann
    check "  and the erasure is published" grep -q 'without its erased ids' "$out"
    rm -r $runs pub && cp -a closed $runs && cp -a closed-pub pub && open_up $runs
    truncate -s 9 $runs/run-2/checkpoints/step-*/dense.h5
    install -m 0 /dev/null $runs/run-2/checkpoints/notes.txt
    expect_exit 0 "nor does a closed file that is no checkpoint, in a damaged run" night ann
    rm -r $runs pub && mv closed $runs && mv closed-pub pub
    chmod 600 $runs/run-2/settings && chmod a-rwx $runs/run-1
    expect_exit 0 "Ann's night goes on by force" night ann --force
    warns_once 'run-2/checkpoints.*repeat any mtps forget'
    warns_once 'run-2/settings.*Permission denied'
}

cache_lock() {
    chmod g+w .cache/mtps
    touch hold
    LD_PRELOAD=$work/libmtps_faults.so FAULTS='write .cache/mtps hold -1 0;' \
        in_background become 61002 "$mtps" train job.yaml --run-dir runs/held
    until_true eval '! flock -n .cache/mtps/.lock true'
    expect_error 77 'a job is preparing' "Ann cannot clean her cache while Bob prepares in it" ann data cache clean
    rm hold
    if wait "$job"; then verdict 0 "  and his job finishes"; else verdict 1 "  and his job finishes"; fi
}

closed_data() {
    mkdir -p days/1 && mkdir -m 700 days/2
    cp log/1.csv days/1 && cp log/2.csv days/2
    expect_exit 0 "a pattern passes over a closed folder" ann train job.yaml --run-dir runs/days --set 'data.train.files=days/*/*.csv'
    warns_once 'days/2.*Permission denied'
    cp log/1.csv days/2 && chmod 744 days/2
    expect_exit 0 "a followed job passes over a folder that shows only names" ann train job.yaml --run-dir runs/names \
        --follow --set data.train.files=days --set follow.stop_when_idle=0 --set follow.settle=0
    warns_once 'days/2.*Permission denied'
}

closed_checkpoint() {
    local job=(train job.yaml --run-dir runs/turns --set 'checkpoint={every: 2 steps, keep: 2, increments: 2, increments_share: 10}')
    local steps=runs/turns/checkpoints/step-00000000000 before
    expect_exit 75 "Ann stops a run" ann "${job[@]}" --until 4
    mask=077 expect_exit 75 "Bob goes on under the umask 077" bob "${job[@]}" --until 7
    find runs/turns -path "${steps}[67]" -prune -o -exec chmod g+rwX {} +
    before="$(digest ${steps}6) $(digest ${steps}7)"
    expect_exit 0 "Ann finishes without his checkpoints" ann "${job[@]}"
    warns_once "${steps}7.*older ones are kept"
    same "  which stay, with their bases" "$(digest runs/turns/checkpoints/unreadable-*) $(digest ${steps}7)" "$before"
    expect_exit 0 "Ann erases a user" ann forget runs/turns --id user=u5
    warns_once "${steps}7.*forget again once it is readable"
    warns_once 'unreadable-step-.*may keep the ids'
}

for each in 002 022 077; do
    begin $each
    trainings
    nights
    case $each in
    002) closed_data; closed_checkpoint; closed_erasure ;;
    022) cache_lock ;;
    esac
done
finish
