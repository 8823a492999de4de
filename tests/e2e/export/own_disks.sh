#!/usr/bin/env bash
# Under mpirun, a bundle scores each host's own files, and the files of a file server once.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/lib/hosts.sh
. "$TOP/tests/lib/hosts.sh"

SLOTS=2 hosts_up 2
small_data
expect_exit 0 "a model trains" "$MTPS" train small.yaml --run-dir run --set train.max_steps=2
expect_exit 0 "  and exports" "$MTPS" export run --with-joins -o bundle
head -n 10 train.csv >rows.csv
find_hosts_mpirun slot
lines() { on_host 1 "${mpirun[@]}" -n 4 "$@" "$MTPS" predict bundle rows.csv 2>"$err" </dev/null | wc -l; }

if [ "$mpi" = mpich ]; then
    same "without the command of the other hosts, every rank works" 40 "$(lines)"
    finish
fi
same "each host scores the rows on its own disk" 20 "$(lines)"
check "  and the job says so" grep -q 'one rank of each host' "$err"
same "rows on NFS are scored once" 10 "$(lines env LD_PRELOAD="$BUILD/tests/libmtps_site.so" SITE_NFS=1)"
finish
