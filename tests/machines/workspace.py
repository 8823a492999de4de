"""The files of one scenario: a folder in /shared for the machines, and a folder on this host for the reference run.

The reference is one undisturbed process of the same program. What the machines wrote is checked on this host, in a copy
that comes from the file server's own disk, so no client's cache can hide a loss.
"""
import shlex
import shutil
import time

from machines import HERE, Job, RemoteJob, call, expect

COMMITTED = r"committed step=(\d+)"
PUBLISHED = r"publish +version=(\d+) step=(\d+)"
HOST_OF_WORKER = r"job +(\w+) +\d+ cores?: worker"


def checkpoint(run, step):
    return f"{run}/checkpoints/step-{int(step):012}"


class Workspace:
    def __init__(self, machines, program, name, seed):
        self.machines, self.program, self.seed = machines, program, seed
        self.local, self.shared = machines.folder / name, f"/shared/{name}"
        self.n_jobs = 0
        self.delivered = 0  # hours of the log
        self.steps = []  # the step after each hour
        shutil.rmtree(self.local, ignore_errors=True)
        self.local.mkdir()
        machines.run("files", f"rm -rf {self.shared}; mkdir -p {self.shared}/log {self.shared}/versions")

    def say(self, text):
        print(f"    {time.strftime('%T')} {text}", flush=True)

    def mtps(self, arguments):
        """Runs mtps on this host."""
        return call(self.program, *shlex.split(arguments), cwd=self.local).decode()

    def run(self, host, command, **options):
        return self.machines.run(host, f"cd {self.shared}; {command}", **options)

    def start(self, host, command):
        self.say(f"{host}$ {command}")
        self.n_jobs += 1
        return RemoteJob(self.machines, host, self.shared, command, self.local / f"{self.n_jobs}.log")

    def put(self, *names):
        self.run("files", "tar -xm; sync", input=call("tar", "-c", *names, cwd=self.local))

    def fetch(self, *names):
        """Copies folders from the file server into `fetched`."""
        (self.local / "fetched").mkdir(exist_ok=True)
        archive = call(*self.machines.ssh("files"), "tar", "-C", self.shared, "-c", *names)
        call("tar", "-x", input=archive, cwd=self.local / "fetched")

    def make_data(self, hours, categories=50):
        """Writes a log on this host. The machines get the configurations and the side table, but no hour yet."""
        self.mtps(f"data synth stream -o . --hours {hours} --rows 300 --users 200 --eval-rows 50")
        shelves = "".join(f"{i},s{i}\n" for i in range(categories))
        (self.local / "categories.csv").write_text("category,shelf\n" + shelves)
        for name in "job.yaml", "follow.yaml":
            shutil.copy(HERE / name, self.local)
        self.put("job.yaml", "follow.yaml", "categories.csv")

    def deliver(self, host):
        """The host writes the next hour of the log, and names the file when it is whole."""
        name = f"log/hour-{self.delivered:05}.csv"
        self.run(host, f"cat >log/.next; mv log/.next {name}", input=(self.local / name).read_bytes())
        self.delivered += 1

    def follow_reference(self):
        """Follows the whole log. Each hour arrives after the last one's checkpoint, so that no checkpoint is left out."""
        hours = (self.local / "log").rename(self.local / "hours")
        (self.local / "log").mkdir()
        command = [self.program, *"train -c follow.yaml --run-dir run --set follow.complete=rename".split()]
        job = Job(command, self.local / "reference.log")
        try:
            for hour in sorted(hours.iterdir()):
                since = len(job.text())
                hour.rename(self.local / "log" / hour.name)
                self.steps.append(int(job.await_line(COMMITTED, after=since)[1]))
        finally:
            job.process.terminate()
        job.await_end(75)

    def await_version(self, job):
        """Waits until the job has published all delivered hours, and returns that version."""
        return job.await_line(rf"publish +version=(\d+) step={self.steps[self.delivered - 1]} ")[1]

    def expect_digest(self, path):
        wanted, found = self.mtps(f"ckpt digest {path}").strip(), self.mtps(f"ckpt digest fetched/{path}").strip()
        expect(wanted and found == wanted, f"{path} has the digest {found}, but one process gives {wanted}")
        return found

    def expect_same_run(self, run="run"):
        self.fetch(run)
        self.mtps(f"ckpt verify fetched/{run}")
        self.say(f"{run} has the digest of one process, {self.expect_digest(run)}")


def expect_hosts(job, *hosts):
    found = job.find(HOST_OF_WORKER)
    expect(found == list(hosts), f"the workers of {job.log} ran on {found} instead of {hosts}")
