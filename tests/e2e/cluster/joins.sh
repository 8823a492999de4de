#!/usr/bin/env bash
# `mtps launch` takes returned and newly listed hosts into a running job. All hosts are this one,
# behind a remote shell that connects nowhere.
. "${TOP:?}/tests/e2e/lib.sh"
mpi_on_local_hosts
small_data
unset OMPI_MCA_plm_rsh_no_tree_spawn
cat >shell <<END
#!/bin/sh
host=\$1
shift
[ ! -e $PWD/\$host.down ] || { echo 'No route to host' >&2; exit 126; }
case \$* in *--probe*) ;; *) [ ! -e $PWD/\$host.unfit ] || exit 1 ;; esac
mkdir -p $TMPDIR/\$host
exec env -i PATH="$PATH" HOME="$HOME" TMPDIR=$TMPDIR/\$host sh -c "\$*"
END
chmod +x shell
# The run never ends by itself.
train=(train -c small.yaml --set data.eval=null --set data.cache=cache --set train.epochs=1000000 --set train.lanes=8
    --set train.batch_size=1024 --set train.staleness=1 --set train.fresh_steps=2 --set 'log.every=8 steps'
    --set cluster.threads=1 --set cluster.server_threads=1)
# A checkpoint waits while the file `hold` exists. Slow reports keep the job from using a whole core.
faults='fsync tmp-step- hold 0 0;write metrics.jsonl 100 0 0;'

said() { eventually "$1" grep -qE -e "$2" "$err"; }
attempt() { sed -n "$1p" run/attempts.jsonl | json "$2"; }
# The ranks share a host name, and so one server.
has_workers() { [ "$(grep '"workers"' run/metrics.jsonl | tail -n 1 | grep -o '"lanes"' | wc -l)" = "$1" ]; }

printf '%s\n' localhost 127.0.0.2 >hosts
touch 127.0.0.2.down 127.0.0.3.unfit
with_remote_shell "$PWD/shell" in_background env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS="$faults" \
    "$MTPS" launch --retries 0 --hosts hosts "${train[@]}" --run-dir run
eventually "a job begins without a host that is down" has_workers 1
echo 'node[1-4]' >hosts
said "a malformed host file is named" 'not a host name.*the old list stays'
rm 127.0.0.2.down
eventually "the host joins once it is back, though no retry is allowed" has_workers 3
same_count "no step is lost" "$(attempt 1 step)" "$(attempt 1 checkpoint)"
same "the attempt says why it ended" 'restarted to take in 127.0.0.2' "$(attempt 1 message)"

printf '%s\n' localhost 127.0.0.{2,3} >hosts
said "a newly listed host is tried" 'attempt 3: 6 ranks'
said "and left out if the job cannot start with it" 'attempt 4: 4 ranks'

touch hold
echo 127.0.0.4 >>hosts
said "another one is invited without it" 'to take in 127.0.0.4,'
until_true compgen -G 'run/checkpoints/.tmp-step-*'
kill -TERM "$job"
rm hold
code=0
wait "$job" || code=$?
same "a stop during that restart is a stop" "75 4 false" "$code $(wc -l <run/attempts.jsonl) $(attempt 4 again)"

run "$MTPS" "${train[@]}" --run-dir one --until "$(attempt 4 checkpoint)"
same "the model is that of one process" "$(digest one)" "$(digest run)"
finish
