# The installed wheel runs ranks, with the machine's Open MPI and with that of its extra. Sourced by wheel.sh, after it
# has installed the wheel into `venv` and trained the run `whole`. The environment is never activated.
# shellcheck shell=bash disable=SC2154 # lib.sh, mpi.sh and wheel.sh set the variables
. "$TOP/tests/lib/hosts.sh"
wheel=$work/venv/bin/mtps
want=$(digest whole)
needed "the extra installs" venv/bin/pip install --no-compile 'mtps[mpi]'
extra_mpirun=("$work/venv/bin/mpirun" --allow-run-as-root --oversubscribe)
extra_library=$work/venv/lib/libmpi.so.40
find_mpirun
[ "$mpi" = open_mpi ] || skip "the wheel's ranks need a machine with Open MPI"
site_library=$(realpath "$(ldd "$MTPS" | awk '$1 == "libmpi.so.40" { print $3 }')")

# Runs a command, and notes which libraries its processes load. Under mpirun, it is a script between launcher and rank.
printf '#!/bin/sh\nLD_DEBUG=files LD_DEBUG_OUTPUT=%s/loads "$@"\n' "$work" >noting
chmod +x noting
loaded_mpi() { # prints each MPI library that was noted since the last call
    sed -n 's/.*calling init: \(.*libmpi\.so.*\)/\1/p' loads.* | xargs -r realpath | sort -u | grep . || echo none
    rm loads.*
}

# ---- the three uses, from a folder of the user's
mkdir new
rows 5001 6000 >new/rows.csv
expect_exit 0 "one process trains" ./noting "$wheel" train small.yaml --run-dir runs/one --servers 1
same "the model of the build under test, and loads no MPI" "$want none" "$(digest runs/one) $(loaded_mpi)"
expect_exit 75 "--workers starts ranks, although no mpirun is in PATH and HOME is unset" \
    env -u HOME PATH="$work/new" ./noting "$wheel" train small.yaml --run-dir runs/base --workers 2 --servers 1 --until 20
same "with the extra's library" "$extra_library" "$(loaded_mpi)"
expect_exit 0 "the run resumes by its name" "$wheel" train runs/base
same "to the same model" "$want" "$(digest runs/base)"
add_task=(train --from runs/base --add-task 'long=play > 20' --data 'new/*.csv')
expect_exit 0 "a task is added" "$wheel" "${add_task[@]}" --run-dir runs/added
expect_exit 0 "(and by the build under test)" "$MTPS" "${add_task[@]}" --run-dir runs/added-linked
same "with the same result" "$(digest runs/added-linked)" "$(digest runs/added)"

# ---- each mpirun gets its own library, although the other one comes first in the ranks' search paths
expect_exit 0 "the machine's mpirun starts ranks" "${mpirun[@]}" -n 3 \
    env PATH="$work/venv/bin:$PATH" LD_LIBRARY_PATH="$work/venv/lib" ./noting mtps train small.yaml --servers 1 --run-dir runs/site
same "with its library, and the same model" "$site_library $want" "$(loaded_mpi) $(digest runs/site)"
expect_exit 0 "the extra's mpirun starts ranks" "${extra_mpirun[@]}" -n 3 \
    env -u LD_LIBRARY_PATH ./noting "$wheel" train small.yaml --servers 1 --run-dir runs/extra
same "with its library, and the same model" "$extra_library $want" "$(loaded_mpi) $(digest runs/extra)"
expect_exit 0 "ranks train although mpirun and a script have a preloaded MPI library" \
    env LD_PRELOAD="$site_library" "${mpirun[@]}" -n 2 sh -c '"$@"; exit' - "$wheel" train small.yaml --run-dir runs/preloaded
same "the wheel's libxml2 cannot displace that of an MPI" "0 symbols" \
    "$(nm -D --defined-only venv/lib/*/site-packages/mtps.libs/*.so* | grep -c ' xml') symbols"
mkdir hydra old
printf '#!/bin/sh\necho "HYDRA build details:"\n' >hydra/mpirun
printf '#!/bin/sh\necho "mpirun (Open MPI) 4.0.3"\n' >old/mpirun
chmod +x hydra/mpirun old/mpirun
same "launch prefers the machine's mpirun to the extra's, and passes over those that do not suit" "$(realpath "$mpirun_path")" \
    "$(realpath "$(PATH="$work/hydra:$work/old:${mpirun_path%/*}" "$wheel" launch --print-mpirun)")"
expect_error 64 'does not name Open MPI 4.1 or 5' "and refuses them in MTPS_MPIRUN" env MTPS_MPIRUN=old/mpirun "$wheel" launch --local 2 true

# ---- what cannot be one job trains nothing
refused=("$wheel" train small.yaml --run-dir runs/refused)
expect_error 64 'cannot reach it' "a launcher's variables without the launcher are refused" as_rank_of open_mpi "${refused[@]}"
expect_error 64 'srun has started mtps without PMIx' "and so is srun's PMI2 with Open MPI 5" \
    user SLURM_STEP_NUM_TASKS=2 PMI_RANK=0 PMI_SIZE=2 "${refused[@]}"
mkdir damaged
: >damaged/libmpi.so.40
expect_error 64 'cannot be loaded on .*damaged/libmpi.so.40' "and a library that does not load, also if rank 0 has a good one" \
    user SLURM_STEP_NUM_TASKS=2 PMIX_RANK=1 LD_LIBRARY_PATH="$work/damaged" "${refused[@]}"
expect_exit 64 "and the child of a program that uses MPI" "${extra_mpirun[@]}" -n 2 venv/bin/python -c \
    'import ctypes, subprocess, sys
ctypes.CDLL(sys.argv[1], ctypes.RTLD_GLOBAL).MPI_Init(None, None)
sys.exit(subprocess.call(sys.argv[2:]))' "$extra_library" "${refused[@]}"
check "  on each rank that mpirun lets finish" grep -q '^error: .*is itself MPI rank' "$err"
if [[ $("$mpirun_path" --version) == *') 4.'* ]]; then
    # shellcheck disable=SC2016 # the inner shell expands it
    expect_error 64 'cannot use them twice' "and a second command under one mpirun of Open MPI 4" \
        "${mpirun[@]}" -n 2 sh -c '"$1" eval -q --ckpt whole && "$@"' - "${refused[@]}"
fi
check "none of these has trained anything" test ! -e runs/refused

# ---- two hosts, whose workers share Parquet files
venv/bin/python -c 'import pandas
rows = pandas.read_csv("train.csv")
for i in range(4): rows[i::4].to_parquet(f"part-{i}.parquet")'
parquet=(train small.yaml --set 'data.train.files=[part-*.parquet]' --set data.eval=null --servers 1)
needed "one process trains on Parquet" "$wheel" "${parquet[@]}" --run-dir runs/parquet
want=$(digest runs/parquet)
hosts_up 2
# The leader takes over the files that another worker cannot read, so only this mark shows the wrong Python.
printf '#!/bin/sh\ntouch %s/wrong-python\nexit 1\n' "$work" >ssh/python3
chmod +x ssh/python3
# As after a real login, the other host has none of the variables that name the installation.
printf '#!/bin/sh\nexec env -u MTPS_PYTHON -u LD_LIBRARY_PATH -u OPAL_PREFIX -u PMIX_PREFIX -u OMPI_LIBDIR_LOC %s/ssh/ssh "$@"\n' "$work" >login
chmod +x login
on_two_hosts() { # RUN SENTENCE command...
    with_remote_shell "$work/login" expect_exit 0 "$2" on_host 1 "${@:3}" "${parquet[@]}" --run-dir "$1" --set "data.cache=$1.cache"
    same "  to the model of one process" "$want" "$(digest "$1")"
    check "  and all ranks use the wheel's Python" test ! -e wrong-python
}
places=(--host '10.77.0.1:1,10.77.0.2:2' --bind-to none -n 3)
on_two_hosts runs/site-hosts "the machine's mpirun trains on two hosts" "${mpirun[@]}" "${places[@]}" "$wheel"
on_two_hosts runs/extra-hosts "and so does the extra's" "${extra_mpirun[@]}" "${places[@]}" "$wheel"
on_two_hosts runs/launch-hosts "and so does launch, with the extra's" \
    env MTPS_MPIRUN="$work/venv/bin/mpirun" "$wheel" launch --hosts 10.77.0.1,10.77.0.2 --retries 0
