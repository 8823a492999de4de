"""Scenarios in which machines lose their power under a followed job."""
import random
import time

from machines import expect
from workspace import COMMITTED, HOST_OF_WORKER, PUBLISHED, checkpoint

LAUNCH = "mtps launch --hosts node1,node2,node3 --use 2 train -c follow.yaml --run-dir run"
# Who loses power, and after which event. Clients send their writes again to a file server that returns, so only a cut
# of all three shows what had really reached its disk.
CUTS = [("leader", "checkpoint"), ("leader", "pass"), ("leader", "version"), ("other", "checkpoint"), ("other", "pass"),
        ("files", "checkpoint"), ("files", "pass"), ("files leader other", "commit")]
LONGEST_DELAY_S = {"pass": 1.0, "version": 0.5, "checkpoint": 0.1, "commit": 0.1}


def deliver_until(work, job, event):
    """Delivers an hour, and returns when the job has reached that event."""
    step = work.steps[work.delivered]
    if event == "checkpoint":
        files = f"run/checkpoints/.tmp-step-{step:012}-*/*"
        watcher = work.start("files", f"bash -c 'until compgen -G \"{files}\"; do sleep 0.1; done'")
        work.deliver("login")
        watcher.await_end()
        return
    work.deliver("login")
    job.await_line({"pass": f"pass {work.delivered}: ", "version": rf"version=\d+ step={step} ",
                    "commit": f"committed step={step} "}[event])


def cut_once(work, job, roles, event, delay_s):
    leader, other = job.find(HOST_OF_WORKER)[-2:]
    victims = [{"leader": leader, "other": other, "files": "files"}[role] for role in roles.split()]
    deliver_until(work, job, event)
    time.sleep(delay_s)
    work.machines.cut(*victims)
    since = len(job.text())
    work.say(f"cut {roles} ({', '.join(victims)}) {delay_s:.2f} s after the {event} of hour {work.delivered}")
    if event == "checkpoint":
        expect(int(job.find(COMMITTED)[-1]) < work.steps[work.delivered - 1], "the cut came after the checkpoint")
    if "files" in victims:
        work.machines.boot()
    if victims != ["files"]:
        job.await_line("resumed from", after=since)
    work.deliver("login")
    work.machines.boot()
    await_saved(work, job)


def await_saved(work, job):
    work.await_version(job)
    job.await_line(f"committed step={work.steps[work.delivered - 1]} ")


def expect_nothing_lost(work, job):
    """All that the job has announced must equal the reference. What was announced twice had been lost in between."""
    steps, versions = job.find(COMMITTED), job.find(PUBLISHED)
    expect(len(set(steps)) == len(steps), f"a checkpoint was committed twice: {steps}")
    expect(len(dict(versions)) == len(versions), f"a version was published twice: {versions}")
    work.expect_same_run()
    work.fetch("versions")
    for step in steps:
        work.expect_digest(checkpoint("run", step))
    for version, step in versions:
        wanted = work.mtps(f"predict {checkpoint('run', step)} eval.csv")
        found = work.mtps(f"predict --bundle fetched/versions/{version} eval.csv")
        expect(wanted and found == wanted, f"version {version} does not score like step {step} of one process")
    work.say(f"all {len(steps)} checkpoints and {len(versions)} versions equal those of one process")


def power_cuts(work):
    """One launch outlives eight power cuts at drawn moments, and loses no committed checkpoint or version."""
    draw = random.Random(work.seed)
    work.make_data(1 + 2 * len(CUTS))
    work.follow_reference()
    job = work.start("login", LAUNCH)
    work.deliver("login")
    await_saved(work, job)
    for roles, event in draw.sample(CUTS, len(CUTS)):
        cut_once(work, job, roles, event, draw.uniform(0, LONGEST_DELAY_S[event]))
    expect_nothing_lost(work, job.stop(75))


def dead_lock_owner(work):
    """NFS 3 keeps the lock of a dead leader. The job says what to do, and continues when the user has done it."""
    work.make_data(hours=2)
    work.follow_reference()
    job = work.start("login", LAUNCH)
    work.deliver("login")
    await_saved(work, job)
    work.machines.cut("node1")
    for lock in "run/LOCK", "versions/parts/LOCK":
        work.say(job.await_line(f"{lock}: .*On NFS 3, remove this file.*")[0])
        work.run("login", f"rm {lock}")
    work.deliver("login")
    await_saved(work, job)
    expect_nothing_lost(work, job.stop(75))
