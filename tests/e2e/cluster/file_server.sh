#!/usr/bin/env bash
# A job on a network file system, for which tests/lib/site.c stands in; and waits that must not be silent.
. "${TOP:?}/tests/e2e/lib.sh"
need flock pgrep
small_data
site=(env LD_PRELOAD="$BUILD/tests/libmtps_site.so")
train=("$MTPS" train -c small.yaml --set data.eval=null --set cluster.threads=1)
says() { eventually "$1" grep -qE -e "$2" "$err"; }
ends_with() { # CODE SENTENCE
    code=0
    wait "$job" || code=$?
    same "$2" "$1" "$code"
}

# ---- names that were missing. Which worker looks a file up depends on its place in the list.
mkdir log
for i in 1 2 3 4 5 6; do
    rows "${i}000" "${i}200" >log/$i.csv
    touch -d '1 hour ago' log/$i.csv
    [ "$i" -lt 4 ] || expect_exit 0 "ranks open what others have prepared, with $i files" \
        ranks 3 "${site[@]}" SITE_NFS=1 "${train[@]}" --servers 1 --set data.train.files=log --run-dir runs/$i
done
run "${train[@]}" --set data.train.files=log --run-dir runs/alone
same "and train the model of one process" "$(digest runs/alone)" "$(digest runs/6)"

# ---- errors that do not last
expect_exit 0 "a rename that was carried out is no failure" "${site[@]}" SITE_NFS=1 SITE_RESENT=1 "${train[@]}" \
    --set data.train.files=log --set 'checkpoint.every=1 steps' --run-dir runs/resent
same "and the model is the same" "$(digest runs/alone)" "$(digest runs/resent)"
expect_exit 0 "a job meets a stale handle of its lock" "${site[@]}" SITE_STALE=1 "${train[@]}" --run-dir runs/stale
same "and still takes the lock" 0 "$(grep -c 'has no locks' "$err")"

# ---- the data is on another file server than the run directory, and that one hangs
for call in open read; do
    rows 1000 1200 >$call.csv
    touch $call.csv.no-$call
    in_background "${site[@]}" SITE_STUCK=1 SITE_SPEED=60 "${train[@]}" --set data.train.files=$call.csv --run-dir runs/$call
    says "a file is named again and again while its $call hangs" "waited 60 s so far for the file system of .*$call.csv"
    rm $call.csv.no-$call
    ends_with 0 "and the job goes on afterwards"
done

# ---- leases, and a file server that is away
{ echo item,kind && seq 0 82 | awk '{ print "i" $1 "," $1 % 5 }'; } >items.csv
follow=("${train[@]}" --follow --set data.train.files=log --set follow.complete=rename
    --set 'data.joins=[{files: items.csv, key: item}]' --set 'features=[{names: [user, kind]}]')
in_background "${site[@]}" SITE_NFS=1 SITE_SPEED=30 SITE_AWAY=away "${follow[@]}" --run-dir runs/side
eventually "a side table is read without a lease" test -e runs/side/checkpoints/LATEST
expect_error 77 'held by another job' "the lock of a living job is refused" "${follow[@]}" --run-dir runs/side
touch away
says "an idle job says again and again that the file server is away" 'waited 60 s so far for the file system of runs/side'
rm away
kill "$job"
ends_with 75 "and goes on when it is back"
exec {writer}>>items.csv
in_background "${site[@]}" SITE_SPEED=30 "${follow[@]}" --run-dir runs/written
says "the wait for a real writer is named" 'items.csv, which is still being written'
exec {writer}>&-
kill "$job"
ends_with 75 "and can be stopped"
touch items.csv log/_SUCCESS
in_background env LD_PRELOAD="$BUILD/tests/libmtps_site.so $BUILD/tests/libmtps_faults.so" FAULTS='clock * 1200000 -1 0;' \
    SITE_NFS=1 SITE_SPEED=10 "${follow[@]}" --set follow.complete=auto --set 'follow.settle=15 min' --run-dir runs/ahead
says "a clock that is 20 minutes ahead does not make a new table look settled" 'items.csv, which is still being written'
kill "$job"
ends_with 75 "(stopped)"

# ---- the lock of a lost host, which this shell keeps as a file server would
lose_host() { # RUN
    mkdir -p "$1"
    printf 'host=lost pid=7 attempt=1 start=1\nholder=1-2-7-4 inode=1\n' >"$1/LOCK"
    exec {kept}>>"$1/LOCK"
    flock "$kept"
}
await_lock() { # RUN
    in_background "${site[@]}" SITE_SPEED=10 "${train[@]}" --run-dir "$1"
    says "a job waits for the lock of a lost host" 'host=lost.*for the file system to drop the lock'
}
lose_host runs/nfs4
await_lock runs/nfs4
kill "$job"
ends_with 75 "it can be stopped"
await_lock runs/nfs4
flock -u "$kept"
ends_with 0 "it trains once the lock is dropped"
lose_host runs/nfs3
expect_error 77 'NFS 3 .* remove this file' "a lock that is never dropped gets advice" \
    "${site[@]}" SITE_SPEED=200 "${train[@]}" --run-dir runs/nfs3
await_lock runs/nfs3
touch runs/nfs3/LOCK
ends_with 77 "an owner that turns out to live keeps it"
await_lock runs/nfs3
rm runs/nfs3/LOCK
ends_with 0 "the advice works"

# ---- a silent rank
in_background "$MTPS" launch --local 2 "${site[@]}" SITE_SPEED=20 "${train[@]}" --set train.epochs=100000 \
    --set 'cluster.deadline=3000 s' --run-dir runs/silent
until_true grep -q running runs/silent/status.json
server=$(rank_pid "$job" 1)
kill -STOP "$server"
says "a silent rank is named long before the deadline" 'server 0 .* has been silent for'
kill -CONT "$server"
kill "$job"
ends_with 75 "and may come back"

# ---- round trips
if have strace && strace -o /dev/null true; then
    calls() { # EVERY: the syncs and new folders of the thread that trains
        strace -o trace -e trace=fsync,fdatasync,?mkdir,mkdirat "${train[@]}" --set "checkpoint.every=$1 steps" \
            --run-dir "runs/every/$1" >"$out" 2>"$err"
        grep -cE '^(f|mkdir)' trace
    }
    calls 40 >/dev/null
    same "three more checkpoints cost training three new folders and no sync" 3 "$(($(calls 10) - $(calls 50)))"
fi
finish
