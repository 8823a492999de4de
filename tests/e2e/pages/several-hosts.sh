# docs/train/several-hosts.md runs on three emulated hosts, whose addresses are in the reader's file `hosts`.
# shellcheck shell=bash disable=SC2154,SC2317 # mpi: mpi.sh; the page's commands call the functions
# shellcheck source=tests/lib/hosts.sh
. "$TOP/tests/lib/hosts.sh"

before() {
    few_rows
    use_plain_mpirun
    [ "$mpi" = open_mpi ] || skip "the page has a host file of Open MPI"
    SLOTS=2 hosts_up 3
    mpirun() { on_host 1 mpirun "$@"; }
    mtps() { on_host 1 mtps "$@"; }
}

after() {
    check "mpirun has used the third host" grep -rq node3 runs/base/logs
    check "the second job has resumed" grep -rq 'resumed from' runs/base/logs
    same "to the model of one process" "$(digest runs/alone)" "$(digest runs/base)"
    same "the embeddings can be loaded alone" table "$(loaded_kinds runs/embeddings)"
    same "the network can be loaded alone" tensor "$(loaded_kinds runs/network)"
    same "and so can both" "table tensor" "$(loaded_kinds runs/both)"
    same "each hot start has learnt the new task" 3 "$(grep -c '^like  *auc' printed)"
}
