"""Scenarios for the ways to start a job."""
import contextlib
import shlex
import shutil

from machines import HERE, call, expect, until
from workspace import expect_hosts

TRAIN = "train -c job.yaml --run-dir run"
SOFT_ROCE = {
    "pml": "ucx",
    "pml_ucx_tls": "any",  # By default, Open MPI takes UCX only for Mellanox's adapters.
    "pml_ucx_devices": "any",
    "mca_base_env_list": ";".join([
        "UCX_TLS=rc_verbs,ud_verbs,sm,self",  # UCX must not fall back to TCP.
        "UCX_IB_GID_INDEX=1",  # This is the IPv4 address.
        "UCX_UD_VERBS_ETH_DGID_CHECK=n",  # With the check, UCX times out while it connects.
    ]),
}


def prepare(work, options=""):
    work.make_data(hours=4)
    work.put("log")
    work.mtps(f"{TRAIN} {options}")


def resume(work):
    """A run starts under plain mpirun, resumes on other hosts under launch, and gets a new task by a hot start."""
    prepare(work)
    work.run("login", "printf '%s slots=2\\n' node1 node2 >hosts")
    first = work.start("login", f"mpirun -n 4 --bind-to none --hostfile hosts mtps {TRAIN} --servers 2 --until 5")
    expect_hosts(first.await_end(75), "node1", "node2")

    second = work.start("login", f"mtps launch --hosts node3,node2,node1 {TRAIN}").await_end()
    second.await_line("resumed from .* at step 5")
    expect_hosts(second, "node3", "node2", "node1")
    work.expect_same_run()

    hot = "train -c job.yaml --run-dir hot --set 'tasks.like={label: like}' --set 'hot_start={from: run, mode: all}'"
    work.mtps(hot)
    expect_hosts(work.start("node2", f"mtps launch --hosts node2,node3 {hot}").await_end(), "node2", "node3")
    work.expect_same_run("hot")


def unfit_hosts(work):
    """launch waits for a slow login. It names a host that lacks the run directory, and one that refuses the key."""
    prepare(work, "--set train.lanes=4")  # For so small a batch, three workers choose four lanes.
    work.run("node2", "mkdir run")
    faults = [("node1", "echo sleep 15 >~user/.ssh/rc", "rm ~user/.ssh/rc"),
              ("node2", f"mount -t tmpfs own {work.shared}/run", f"umount {work.shared}/run"),
              ("node3", "mv ~user/.ssh ~user/away", "mv ~user/away ~user/.ssh")]
    with contextlib.ExitStack() as repairs:
        for host, fault, repair in faults:
            work.machines.administer(host, fault)
            repairs.callback(work.machines.administer, host, f"{repair}; sync")
        job = work.start("login", f"mtps launch --hosts node1,node2,node3 {TRAIN} --set train.lanes=auto").await_end()
    job.await_line("without node2: .* is not shared")
    job.await_line("without node3: .*Permission denied")
    expect_hosts(job, "node1")
    work.expect_same_run()


def start_slurm(machines):
    munge = "install -d -o munge /run/munge; pgrep munged || runuser -u munge munged"
    for host, daemon in ("login", "slurmctld"), ("node1", "slurmd"), ("node2", "slurmd"):
        machines.administer(host, f"{munge}; pgrep -x {daemon} || {daemon} -c")
    until(lambda: machines.run("login", "sinfo -h -t idle -o %D || true") == "2", "two idle nodes", pause_s=5)


def slurm(work):
    """sbatch starts a job on two nodes. It waits for the slow prolog of one, and chooses lanes for both."""
    prepare(work, "--set train.lanes=2")
    shutil.copy(HERE / "../../launch/slurm.sh", work.local)
    work.put("slurm.sh")
    start_slurm(work.machines)
    sbatch = "sbatch --wait --nodes=2 --time=12:00:00 slurm.sh -c job.yaml --run-dir run --set train.lanes=auto"
    try:
        number = work.start("login", sbatch).await_end().await_line(r"batch job (\d+)")[1]
    finally:
        output = work.start("files", "cat slurm-*.out").await_end()
        work.machines.administer("login", "scontrol shutdown")
    expect_hosts(output, "node1", "node2")
    expect(work.run("node2", "cat /run/prolog-ended") == number, "the prolog did not run")
    work.expect_same_run()


def rdma_packets(work):
    return int(work.run("node2", "cat /sys/class/infiniband/rxe0/ports/1/hw_counters/rcvd_pkts"))


def rdma(work):
    """The ranks talk by UCX over Soft-RoCE. A plain MPI program goes first, to tell the network's faults from ours."""
    prepare(work)
    call("mpicc.openmpi", "-o", work.local / "plain_mpi", HERE / "plain_mpi.c")
    work.put("plain_mpi")
    hosts = "node1", "node2"
    ucx = "env " + shlex.join(f"OMPI_MCA_{name}={value}" for name, value in SOFT_ROCE.items())
    for host in hosts:
        work.machines.administer(host, "modprobe -a crc32_generic rdma_rxe; rdma link add rxe0 type rxe netdev eth0")
        work.machines.administer(host, "chmod a+rw /dev/infiniband/*")
    try:
        work.start("login", f"{ucx} mpirun --timeout 90 --host node1,node2 ./plain_mpi").await_end()
        before = rdma_packets(work)
        job = work.start("login", f"{ucx} mtps launch --retries 0 --hosts node1,node2 {TRAIN}").await_end()
        packets = rdma_packets(work) - before
    finally:
        work.machines.end_jobs()
        for host in hosts:
            work.machines.administer(host, "rdma link delete rxe0")
    expect_hosts(job, *hosts)
    job.await_line("transport between hosts is .*UCX")
    expect(packets > 0, "no packet went by RDMA")
    work.say(f"node2 received {packets} packets by RDMA")
    work.expect_same_run()
