#!/usr/bin/env bash
# `mtps launch` with hosts that are slow or broken, and with the settings of a site. All hosts are
# this one, behind a remote shell that connects nowhere and passes no environment.
. "${TOP:?}/tests/e2e/lib.sh"
mpi_on_local_hosts
small_data
site=$BUILD/tests/libmtps_site.so
train=(train -c small.yaml --set data.eval=null --set train.max_steps=4 --set train.lanes=auto --set cluster.threads=1)
cat >shell <<END
#!/bin/sh
port=22
[ "\$1" != -p ] || { port=\$2; shift 2; }
host=\$1
shift
echo \$host >>$PWD/logins
[ -z "\$LOGGED_IN" ] || { echo 'Host key verification failed.' >&2; exit 255; }
case \$host in
*.3) [ -e $PWD/awake ] || { until grep -q 'waiting up to' $err; do sleep 0.1; done; touch $PWD/awake; } ;;
*.4) printf 'Welcome\r\nPermission denied (publickey).\r\n' >&2; exit 255 ;;
*.5) printf '%s\n' 'libhdf5.so: cannot open shared object file' 'srun: error: task 0: Exited with exit code 127' >&2; exit 127 ;;
*.6) set -- "\$(echo "\$*" | sed s,/runs/,/other-disk/,)" ;;
*.7) exec sleep 1000 ;;
*.8) [ -e $PWD/calm ] || { touch $PWD/calm; echo 'Connection reset by peer' >&2; exit 255; } ;;
*.9) [ \$port = 2222 ] || { echo 'Connection refused' >&2; exit 255; } ;;
*.10) set -- "\$(echo "\$*" | sed 's,/[op]rted,/absent&,')" ;;
*.11) set -- "export LD_PRELOAD=$site ASAN_OPTIONS=verify_asan_link_order=0 SITE_READ_ONLY=1; \$*" ;;
*.12) printf '%s\n' 'Access denied: you have no job here' 'Connection closed by 127.0.0.12 port 22' >&2; exit 255 ;;
*.13) echo 'libz.so: cannot open'; echo 'Connection to 127.0.0.13 closed.' >&2; exit 127 ;;
*.14) echo 'Log in as another user.'; case \$* in *--probe*) exit 0 ;; *) exit 1 ;; esac ;;
*.15) printf Welcome; set -- "export TMPDIR=$PWD/shell/tmp; \$*" ;;
*.16) exec unshare -um sh -c "hostname other; mount -t tmpfs none $PWD/local; \$*" ;;
esac
mkdir -p $TMPDIR/\$host
exec env -i LOGGED_IN=1 PATH="$PATH" HOME="$HOME" TMPDIR=$TMPDIR/\$host sh -c "\$*"
END
chmod +x shell
unset OMPI_MCA_plm_rsh_no_tree_spawn
launch() { with_remote_shell "$PWD/shell" "$MTPS" launch --retries 0 "$@"; }
said() { check "$1" grep -qE -e "$2" "$err"; }

# ---- who takes part
MTPS_VERBOSE=1 expect_exit 0 "a job starts on five hosts, of which three are broken" \
    launch --hosts "$(echo 127.0.0.{2..6})" --use 4 "${train[@]}" --run-dir runs/five
same "it waits for the slow one" 127.0.0.2:2,127.0.0.3:2 "$(json hosts <runs/five/attempts.jsonl)"
said "and says so" 'waiting up to [0-9]+ s more for 127.0.0.[23]'
said "a refused key is named" 'without 127.0.0.4: Permission denied \(publickey\).$'
same "and is not offered again" 1 "$(grep -cx 127.0.0.4 logins)"
said "a missing library is named" 'without 127.0.0.5: libhdf5.so: cannot open'
said "and a folder that is not shared" 'without 127.0.0.6: the run directory runs/five is not shared'
said "the log names the transport" "transport between hosts is (TCP|MPICH's device)"
expect_exit 0 "a job gets one host of two, whose first connection is reset" \
    launch --hosts 127.0.0.8,127.0.0.11 "${train[@]}" --run-dir runs/half
said "a read-only mount is named" 'without 127.0.0.11: it cannot write to .*runs/half: Read-only file system'
same "the job has the lanes of both" 2 "$(cat runs/half/checkpoints/step-*/MANIFEST.json | json lanes)"
LD_PRELOAD=$site SITE_SPEED=100 expect_error 76 '127.0.0.7: it did not answer within' "a silent host is given up" \
    launch --hosts 127.0.0.7 "${train[@]}" --run-dir runs/silent
expect_exit 0 "a job runs on a host whose TMPDIR cannot be made" \
    launch --hosts "$(echo 127.0.0.{12..15})" "${train[@]}" --run-dir runs/closed
said "and warns of that" 'TMPDIR .*/shell/tmp cannot be written'
said "a closed connection does not hide its reason" 'without 127.0.0.12: Access denied.*Connection closed'
said "nor does a terminal" 'without 127.0.0.13: libz.so: cannot open'
said "a login that ignores the command is named" 'without 127.0.0.14: .*did not run mtps.*another user'
with_remote_shell "absent-shell -x : $PWD/shell : false" expect_exit 0 "the first remote shell that is installed is used" \
    "$MTPS" launch --retries 0 --hosts 127.0.0.2 "${train[@]}" --run-dir runs/shells
if unshare -um true 2>/dev/null; then
    mkdir local
    printf 'version: 2\ninclude: ../small.yaml\n' >local/job.yaml
    expect_error 66 'on other: local/job.yaml' "an error of one host names that host" \
        launch --hosts 127.0.0.2,127.0.0.16 --ranks-per-host 1 train -c local/job.yaml --run-dir runs/local
fi

# ---- the environment
mkdir -p home/.openmpi bin
echo 'mca_base_env_list = OF_SITE=1' >home/.openmpi/mca-params.conf
printf '#!/bin/sh\nenv >%s/seen.env\nexit 1\n' "$PWD" >bin/srun
chmod +x bin/srun
HOME=$PWD/home MTPS_RCLONE=$PWD/bin/srun RCLONE_CONFIG_DISK_TYPE=alias LD_LIBRARY_PATH=${LD_LIBRARY_PATH:-/lib}:/module/lib \
    expect_exit 64 "a site's list of variables does not abort mpirun" \
    launch --hosts 127.0.0.2 "${train[@]}" --set data.train=rclone://disk/log --run-dir runs/site
check "the ranks get the variables of stores" grep -qx RCLONE_CONFIG_DISK_TYPE=alias seen.env
check "and the libraries of modules" grep -q '^LD_LIBRARY_PATH=.*/module/lib' seen.env
same "a wrong setting prints no banner" 0 "$(grep -c non-zero "$err")"
PATH=$PWD/bin:$PATH SLURM_JOB_ID=1 SLURM_CPUS_PER_TASK=4 SRUN_CPUS_PER_TASK=4 SLURM_TRES_PER_TASK=cpu=4 SLURM_EXPORT_ENV=NONE \
    run "$MTPS" launch --hosts 127.0.0.2 "${train[@]}" --run-dir runs/slurm
same "srun is not limited to the cores of one task" SLURM_JOB_ID=1 "$(grep -E '^SLURM_JOB_ID|_PER_TASK' seen.env)"
same "and passes the environment on after sbatch --export=NONE" SLURM_EXPORT_ENV=ALL "$(grep _EXPORT_ENV seen.env)"
if [ "$mpi" = open_mpi ]; then
    echo 'plm_rsh_args = -p 2222' >home/.openmpi/mca-params.conf
    [[ $("$mpirun_path" --version) == *') 4.'* ]] || export PRTE_MCA_plm_ssh_args='-p 2222'
    HOME=$PWD/home expect_exit 0 "hosts are probed with the options that mpirun gives to ssh" \
        launch --hosts 127.0.0.9,127.0.0.10 "${train[@]}" --run-dir runs/port
    said "a host without Open MPI's daemon is named" 'without 127.0.0.10: .*rted cannot be run there: No such file'
fi
if [[ $("$mpirun_path" --version) == *') 4.'* ]]; then
    # With these limits, two hosts are started as hundreds are.
    printf '%s = 1\n' routed_radix plm_rsh_num_concurrent >home/.openmpi/mca-params.conf
    HOME=$PWD/home expect_exit 0 "many hosts need not log in to each other" \
        launch --hosts 127.0.0.2,127.0.0.8 --ranks-per-host 1 "${train[@]}" --run-dir runs/many
    expect_exit 0 "a host may have a user's name" \
        launch --hosts 127.0.0.2,me@127.0.0.8 --ranks-per-host 1 "${train[@]}" --run-dir runs/user
    same "which both logins use" 2 "$(grep -cx me@127.0.0.8 logins)"
fi

# ---- the time limit, while Slurm's controller is busy
mkdir busy
cat >busy/mtps <<'END'
#!/bin/sh
trap 'exit 75' USR2
sleep 0.5
kill -USR2 $PPID
for _ in $(seq 100); do sleep 0.1; done
END
cat >busy/scontrol <<'END'
#!/bin/sh
echo "$*" >>requests
[ "$2" != cancelled ] || kill $PPID
[ "$(grep -c "$2" requests)" = 2 ]
END
chmod +x busy/*
for id in 7 cancelled; do
    PATH=$PWD/busy:$PATH SLURM_JOB_ID=$id run bash "$TOP/launch/slurm.sh"
done
same "a failed requeue is repeated" 2 "$(grep -cx 'requeue 7' requests)"
PATH=$PWD/busy:$PATH SLURM_JOB_ID=50 SLURM_ARRAY_JOB_ID=50 SLURM_ARRAY_TASK_ID=0 run bash "$TOP/launch/slurm.sh"
same "also for a task of an array, which names only itself" 2 "$(grep -cx 'requeue 50_0' requests)"
same "unless the job is cancelled" 1 "$(grep -c cancelled requests)"

# ---- stops, and UCX
for level in 1 2; do
    OMPI_MCA_pml=ucx expect_exit 75 "a job stops as asked" \
        launch --local 2 env LD_PRELOAD="$site" SITE_UCX=$level "$MTPS" "${train[@]}" --until 2 --run-dir runs/ucx$level
    same "without a banner" 0 "$(grep -c -e non-zero -e '^-----' -e 'Forwarding signal' "$err")"
    [ "$mpi" = mpich ] || said "MPI is asked for no more threads than UCX has" "MPI thread level $((level + 1))"
done
ruler=$(printf -- '-%.0s' {1..74})
run launch --local 1 sh -c "printf '%s\n' $ruler 'no route' $ruler >&2; exit 64"
said "other banners stay" '^no route'

for command in launch train ckpt 'data cache'; do
    # shellcheck disable=SC2086 # a command may have two words
    same_bytes "$command -h prints the help" <("$MTPS" $command --help) <("$MTPS" $command -h)
done
finish
