"""Runs the program as its user would, and writes down what a user could see of it.

The world and the job take turns. In a look, the job does all that it can: a job from cron is started
and exits, and a job that keeps running is continued until it is idle. In between it is stopped by
SIGSTOP, so that a seed tells the same story on a busy machine.
"""

import contextlib
import glob
import json
import os
import re
import signal
import subprocess
import time
from dataclasses import dataclass

_NAP = 0.003  # longer than a nap of clock.c
_STEP = 15  # seconds of the world that make an idle job list its folders again
_MAX_IDLE_STEPS = 40  # for which a command may wait
_MAX_REAL_SECONDS = 300
_WARNING = re.compile(r"^(?:\S+ [WE] \S+ |warning: |error: )(.*)", re.MULTILINE)
_SERIES = re.compile(r"^mtps_follow_(\w+)\{(.*)\} (\S+)$", re.MULTILINE)


class Hang(Exception):
    pass


@dataclass
class Program:
    mtps: str
    library: str  # libmtps_infer.so
    preload: str  # the libraries of faults.c and clock.c
    mpirun: list | None


@dataclass
class Look:
    tick: int
    time: float
    code: int | None  # None: the job is still running. Negative: a signal has ended it.
    warnings: list
    metrics: dict  # of metrics.prom, as "version" or "notices_total/file_skipped"
    version: int  # the newest in the served folder
    obstacles: frozenset  # what the world did to keep the job from its work
    is_command: bool  # an operator's command ran, and not the job


class Job:
    def __init__(self, world, program):
        self.world, self.program, self.root = world, program, world.disk.root
        self.looks = []
        self.first_look = 0  # of the present run directory
        self.options = []
        self._pass_when_configured = None
        self._process = None
        self._log = open(os.path.join(self.root, "stderr"), "ab+")
        self._read_to = 0
        self._variables = {
            "LD_PRELOAD": program.preload,
            "SIM_CLOCK": os.path.join(self.root, "clock"),
            "FAULTS_FILE": world.disk.rules_path,
        }

    @property
    def is_running(self):
        return self._process is not None

    @property
    def has_model(self):
        """A new configuration gets its model with its first pass."""
        return self._last_pass() != self._pass_when_configured

    def _last_pass(self):
        return self.looks[-1].metrics.get("pass") if self.looks else None

    def configure(self, configuration):
        self._pass_when_configured = self._last_pass()
        self.world.disk.write("job.yaml", json.dumps(configuration, indent=1))

    # ---- the job ----

    def look(self, to_the_end=False, ranks=False):
        train = ["train", "-c", "job.yaml", "--follow", "--run-dir", "run", *self.options]
        self.world.clock.advance(_STEP)
        if not self.is_running and (to_the_end or self.world.setup.cron):
            code = self._finish(self._start([*train, "--set", "follow.stop_when_idle=0"], ranks), has_children=ranks)
        else:
            self._process = self._process or self._start(train)
            code = self._run_until_idle(quiet_steps=2)
        self._note(code, is_command=False)

    def pass_time(self, until):
        """Nothing is written until then, but a running job may time out or try again."""
        self.world.clock.advance_to(until - 2 * _STEP)
        if self.is_running:
            self._note(self._run_until_idle(quiet_steps=1), is_command=False)

    def stop(self, by=signal.SIGTERM):
        if not self.is_running:
            return
        process, self._process = self._process, None
        process.send_signal(by)
        process.send_signal(signal.SIGCONT)
        with self.world.obstacle("stopped"):
            self._note(self._finish(process), is_command=False)

    def close(self):
        if self.is_running:
            self._process.kill()
            self._process.wait()
        self._log.close()

    # ---- other commands ----

    def command(self, *arguments):
        """Runs an operator's command, and returns its exit code."""
        self.world.tell("$ mtps " + " ".join(arguments))
        self._note(self._finish(self._start(arguments), has_children=True), is_command=True)
        return self.looks[-1].code

    def ask(self, *arguments):
        """The output of a command that only reads, or None if it fails. No fault reaches it."""
        done = subprocess.run(
            [self.program.mtps, *arguments], cwd=self.root, env=self._environment(), capture_output=True, check=False
        )
        return done.stdout.decode() if done.returncode == 0 else None

    def passes(self):
        """With `is_accepted`, since an accepted pass whose model is held back is only listed as "not published"."""
        listed = json.loads(self.ask("passes", "list", "run", "--json") or '{"passes": []}')["passes"]
        accepted = {record["pass"] for record in self.journal("accept")}
        return [p | {"is_accepted": p["pass"] in accepted and p["outcome"] != "rolled back"} for p in listed]

    def journal(self, kind):
        """The records of this kind, oldest first. A kill or a full disk may have cut a line off."""
        records = []
        for path in sorted(glob.glob("run/journal/*.jsonl", root_dir=self.root)):
            for line in self.world.disk.read(path).splitlines():
                with contextlib.suppress(ValueError):
                    records.append(json.loads(line))
        return [record for record in records if record["kind"] == kind]

    def versions(self):
        folder = os.path.join(self.root, "served")
        return sorted(int(name) for name in os.listdir(folder) if name.isdigit()) if os.path.isdir(folder) else []

    # ---- processes ----

    def _environment(self):
        own = {"HOME": self.root, "TMPDIR": self.root, "XDG_CACHE_HOME": self.root, "TZ": "UTC"}
        return os.environ | own | {"OPENBLAS_NUM_THREADS": "1", "MTPS_VERBOSE": "1"}

    def _start(self, arguments, ranks=False):
        command, environment = [self.program.mtps, *arguments], self._environment()
        if ranks:  # mpirun itself lives in real time
            self.world.tell("this start has three ranks, and deals the lanes unevenly")
            variables = self._variables | {"MTPS_LANE_SHARES": ("0,1", "3,1", "1,0")[len(self.looks) % 3]}
            command = [*self.program.mpirun, "-n", "3", "env", *map("=".join, variables.items()), *command]
        else:
            environment |= self._variables
        return subprocess.Popen(
            command, cwd=self.root, env=environment, stdin=subprocess.DEVNULL, stdout=self._log, stderr=self._log
        )

    def _log_size(self):
        return os.fstat(self._log.fileno()).st_size

    @staticmethod
    def _is_in_state(process, states):
        try:
            for thread in os.listdir(f"/proc/{process.pid}/task"):
                with open(f"/proc/{process.pid}/task/{thread}/stat", "rb", buffering=0) as f:
                    if f.read(64).rpartition(b") ")[2][:1] not in states:
                        return False
        except (FileNotFoundError, ProcessLookupError):  # a thread has just ended
            return False
        return True

    def _await(self, process, states, deadline):
        """Waits until all threads are in one of these states. Returns False if the process ends."""
        nap = _NAP
        while True:
            time.sleep(nap)
            if process.poll() is not None:
                return False
            if states and self._is_in_state(process, states):
                return True
            if time.monotonic() > deadline:
                process.kill()
                process.wait()
                raise Hang("the program neither rests nor ends")
            nap = min(1.5 * nap, 0.03)

    def _step_until_quiet(self, process, quiet_steps, step):
        """Lets time pass until the process has logged nothing for some steps. False if it ends."""
        deadline, quiet, size = time.monotonic() + _MAX_REAL_SECONDS, 0, self._log_size()
        if not self._await(process, [b"S"], deadline):
            return False
        while quiet < quiet_steps:
            self.world.clock.advance(step)
            if not self._await(process, [b"S"], deadline):
                return False
            quiet = quiet + 1 if self._log_size() == size else 0
            size = self._log_size()
        return True

    def _run_until_idle(self, quiet_steps):
        process = self._process
        process.send_signal(signal.SIGCONT)
        if self._step_until_quiet(process, quiet_steps, _STEP):
            process.send_signal(signal.SIGSTOP)
            if os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT).si_code == os.CLD_STOPPED:
                return None
        self._process = None
        return process.wait()

    def _finish(self, process, has_children=False):
        """The exit code. A process that only waits is ended by SIGKILL, as cron's timeout would do."""
        if has_children:  # It sleeps while they work.
            self._await(process, [], time.monotonic() + _MAX_REAL_SECONDS)
        elif self._step_until_quiet(process, _MAX_IDLE_STEPS, step=2):
            self.world.tell("the command does not end, and is killed")
            process.kill()
        return process.wait()

    # ---- what can be seen ----

    def _metrics(self):
        metrics = {}
        with contextlib.suppress(FileNotFoundError):
            for name, labels, value in _SERIES.findall(self.world.disk.read("run/metrics.prom").decode()):
                kind = re.search(r'\bkind="(\w+)"', labels)
                metrics[f"{name}/{kind[1]}" if kind else name] = float(value)
        return metrics

    def _note(self, code, is_command):
        world = self.world
        text = os.pread(self._log.fileno(), self._log_size() - self._read_to, self._read_to)
        self._read_to += len(text)
        warnings = _WARNING.findall(text.decode(errors="replace"))
        version, obstacles = max(self.versions(), default=0), frozenset(world.obstacles)
        look = Look(world.tick, world.clock.now(), code, warnings, self._metrics(), version, obstacles, is_command)
        before = self.looks[-1] if self.looks else None
        self.looks.append(look)
        for warning in warnings:
            world.tell("    ! " + warning)
        newest_pass = look.metrics.get("pass", 0)
        if code is not None or not before or (newest_pass, version) != (before.metrics.get("pass", 0), before.version):
            state = "is idle" if code is None else f"exits with {code}"
            world.tell(f"    mtps {state} at pass {newest_pass:.0f}; version {version} is served")
