#!/usr/bin/env bash
# train --fresh starts anew and keeps the old run, and every refusal of a resume names it.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
small_data
rows 1 1000 >train.csv
words=(train small.yaml --set cluster.threads=1)
train() { "$MTPS" "${words[@]}" "$@"; }
refused() { # CODE SENTENCE OPTION...
    expect_error "$1" . "$2 is refused" train "${@:3}"
    check "  with --fresh and the hot start as ways on" grep -qE '^hint: .*(--fresh.*hot start|hot start.*--fresh)' "$err"
}
faster=(--set train.optimizer.adam.lr=0.01)
task=(--set 'tasks.long={label: play > 9}')

expect_exit 0 "--fresh needs no old run" train --fresh
same "  and then moves nothing" small "$(ls runs)"
old=$(digest runs/small)
head -n 900 train.csv >other.csv
refused 78 "a run with twenty more tasks" --set=tasks.t{1..20}.label=click
check "  and only the first differences are listed" grep -q '(config); and 12 more$' "$err"
refused 78 "another rate" "${faster[@]}"
refused 78 "another task" "${task[@]}"
refused 78 "another file" --set data.train.files=other.csv
refused 78 "another group" --set data.group=item
refused 78 "following" --follow --set data.eval=null
refused 73 "--resume never" --resume never
expect_error 64 'resume require' "a run cannot both resume and start anew" train --fresh --resume require
expect_error 64 'epoch' "a wrong key" train --fresh --set train.epoch=2
expect_error 64 'plya' "a wrong column" train --fresh --set 'tasks.long={label: plya > 9}'
expect_error 66 'absent.csv' "a wrong file" train --fresh --set data.eval.files=absent.csv
expect_exit 0 "and a dry run" train --fresh --dry-run "${faster[@]}"
same "  move nothing" small "$(ls runs)"

echo mine | tee runs/small/notes.txt >runs/small/logs/day1.csv
expect_stop 'stopped at step 3' "a changed run starts anew" train --fresh "${faster[@]}" --until 3
check "  says where the old one is" grep -q 'is now in runs/small.1$' "$err"
check "  and how to resume" grep -q '^hint: .*without --fresh and --until' "$err"
same "the old run is whole" "$old" "$(digest runs/small.1)"
expect_exit 0 "  and resumes there" train --run-dir runs/small.1 --resume require
check "the user's files stay" test -f runs/small/notes.txt -a -f runs/small/logs/day1.csv
run train "${faster[@]}"
run train "${faster[@]}" --run-dir plain
same "the new run has the bits of one in an empty folder" "$(digest plain)" "$(digest runs/small)"

hot=("${task[@]}" --set data.eval=null --set 'data.holdout=day == 3')
expect_exit 0 "three ranks hot-start in place" ranks 3 "$MTPS" "${words[@]}" "${hot[@]}" --fresh --set hot_start.from=runs/small
run train "${hot[@]}" --run-dir hot --set hot_start.from=plain
same "  as from a copy" "$(digest hot)" "$(digest runs/small)"
same "  and only the leader has moved a run" "small small.1 small.2" "$(cd runs && echo *)"
expect_exit 0 "erasing" "$MTPS" forget runs/small --id user=u1
check "  names the runs that it leaves" grep -q 'moved aside.*small.2' "$err"
SLURM_RESTART_COUNT=1 expect_exit 0 "a requeued job" train "${faster[@]}" --run-dir plain --fresh
check "  resumes" test ! -e plain.1

offer_works() { # OPTION...
    local offer
    expect_exit 78 "a resume with $* is refused" train --run-dir sized "$@"
    read -ra offer < <(sed -n 's/^hint: .*its embeddings, add //p' "$err")
    expect_exit 0 "  and the offered hot start works" train --run-dir sized "$@" "${offer[@]}"
}
run train --run-dir sized
offer_works --set tables.default.dim=20
offer_works --set tables.default.dim=20 --set tables.user.dim=2
offer_works --set tables.default.dim=20 --set model.members=2
expect_exit 78 "fewer members with a larger dim" train --run-dir sized --set tables.default.dim=24
same "  get no offer, because no resize fits" 0 "$(grep -c hot_start.from "$err")"

# A start that finds a cut move completes it. This one then fails, and so shows what has stayed.
left_by_move() { # RUN
    mkdir "$1/.leaving"
    mv "$1/checkpoints" "$1/.leaving"
    run train --run-dir "$1" --resume require
    (cd "$1" && echo *)
}
same "all of a run moves" "LOCK config.yaml earlier.txt logs" "$(left_by_move hot)"
expect_exit 0 "  and is valid" "$MTPS" ckpt verify hot.1
ln -s plain link
run train --run-dir link --fresh
same "a linked folder keeps the old run on its own disk" "$(digest runs/small.2)" "$(digest plain/earlier.1)"

follow=(--run-dir job --follow --publish versions --set data.eval=null --set follow.stop_when_idle=0)
touch -d '1 hour ago' train.csv
expect_exit 0 "a followed job" train "${follow[@]}"
first=$(digest job)
refused 78 "its other rate" "${follow[@]}" "${faster[@]}"
refused 78 "its larger dim" "${follow[@]}" --set tables.default.dim=20
check "  and with the resize that it needs" grep -q 'mode=all --set hot_start.resize=pad to' "$err"
refused 78 "its folder without --follow" --run-dir job
expect_exit 0 "it starts anew" train "${follow[@]}" --fresh
same "  and learns the log again" "$first $first" "$(digest job) $(digest job.1)"
expect_exit 0 "it hot-starts in place" train "${follow[@]}" --fresh --set hot_start.from=job
same "all of a followed run moves" "LOCK config.yaml earlier.txt logs" "$(left_by_move job)"

in_background "$MTPS" launch "${words[@]}" --fresh --set train.epochs=1000000 --set 'checkpoint.every=20 steps'
until_true test -d runs/small.3
until_true compgen -G 'runs/small/checkpoints/step-*'
kill -KILL "$(json pid <runs/small/status.json)"
eventually "a restart by launch resumes the new run" grep -q 'resumed from' "$err"
kill -TERM "$job"
wait "$job" || true
check "  and moves nothing" test ! -e runs/small.4
check "  and its stop says how to resume" grep -q '^hint: .*without --fresh' "$err"
finish
