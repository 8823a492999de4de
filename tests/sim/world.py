"""One seed's world: it draws a setup and a few faults, and plays them tick by tick against the job."""

import collections
import contextlib
import os
import random
import time

import damage  # noqa: F401 (it adds to faults.ALL)
import faults
import operators  # noqa: F401 (it adds to faults.ALL)
import setup
from clock import MINUTE, Clock
from disk import Disk
from job import Job
from joined import EventLog, SideTable
from traffic import Traffic
from writers import WRITERS

_DELIVERY_DELAY = 2 * MINUTE  # after the end of a tick
_CRON_STARTS = 2  # besides those that faults ask for, and the last one


class World:
    def __init__(self, seed, root, program, without=()):
        """Each part has its own random numbers, so leaving out a fault changes little else."""
        self.seed = seed
        self.story = []
        self.tick = 0
        self.setup = s = setup.draw(self.rng("setup"))
        self.clock = Clock(os.path.join(root, "clock"), s.start)
        self.disk = Disk(root)
        self.job = Job(self, program)
        self.traffic = Traffic(s, self.rng("traffic"))
        self.writer = WRITERS[s.writer](self, self.rng("writer"))
        for folder in self.writer.folders:
            self.disk.write(f"{folder}/.keep", "")
        self.events = EventLog(self, self.rng("events")) if s.events else None
        self.side = SideTable(self) if s.side else None
        complete = self.rng("complete").choice(self.writer.complete)
        self.configuration = setup.configuration(s, self.writer.folders, complete)
        self.job.configure(self.configuration)

        # What faults tell the world.
        self.obstacles = collections.Counter()
        self.look_ticks = set(self.rng("cron").sample(range(s.n_ticks), max(_CRON_STARTS, s.n_ticks // 8)))
        self.busy_ticks = set()  # the job looks whenever the writer's work is half done
        # What faults tell the rules, besides their notes on chunks.
        self.harms = []  # the looks from which on the model may suffer
        self.alarms = []  # (what, chunks): bad data that the guard must find
        self.rollbacks = []  # (the version of the last pass that stays, the version that the rollback made)
        self.accepted = set()  # passes that an operator has accepted
        self.quiet_tables = []  # (edition, look): a side table that a job without rows must publish in that look
        self.restarts = 0  # with another configuration
        self.damages = []  # of stored files
        self.intact_versions = {}  # by number, as they were before a file of theirs was damaged
        self.inherited = []  # the passes of the run from which the present one was hot-started
        self.hot_start_look = 0  # the first look after that hot start
        self.complaints = []  # (rule, kind, text): what an operator saw go wrong

        self.faults = [f for f in faults.draw(self, self.rng("faults")) if f.name not in without]
        self._scripts = collections.defaultdict(list)  # by the tick that they wait for
        self._glances = self.rng("glances")

    def rng(self, purpose):
        return random.Random(f"{self.seed} {purpose}")

    def tell(self, text):
        moment = time.strftime("%a %d %H:%M", time.gmtime(self.clock.now()))
        self.story.append(f"{moment} tick {self.tick:2}  {text}")

    @contextlib.contextmanager
    def obstacle(self, name):
        """While this lasts, the job need not make progress, and may exit with an error."""
        self.obstacles[name] += 1
        yield
        self.obstacles -= collections.Counter([name])

    def work(self, steps):
        """Runs a writer's steps. Now and then the job looks in between."""
        for state in steps:
            if self._glances.random() < (0.015 if self.setup.cron else 0.15) or self.tick in self.busy_ticks:
                self.tell(state)
                self.job.look()

    def play(self):
        """After the last tick, the event log goes on for one more, and the job runs to its end."""
        s = self.setup
        if s.outage:
            self._expect_outage()
        for fault in self.faults:
            self._resume(fault.script(self, self.rng(fault.name)))
        ranks_tick = max(self.look_ticks) if s.ranks and self.job.program.mpirun else None
        for tick in range(s.n_ticks):
            self._begin(tick)
            chunks = self.traffic.chunks[tick]
            self.work(self.writer.deliver(tick, chunks))
            for chunk in chunks:
                chunk.ready = len(self.job.looks)
            if not s.cron or tick in self.look_ticks:
                self.job.look(ranks=tick == ranks_tick and not self.obstacles)
        self._begin(s.n_ticks)
        if self.job.is_running:
            self.job.look()
            self.job.stop()
        else:
            self.job.look(to_the_end=True)
        self._run_scripts(faults.AFTERWARDS)
        assert not self._scripts and not self.obstacles

    def _begin(self, tick):
        self.job.pass_time(self.setup.end_of(tick) + _DELIVERY_DELAY)
        self.tick = tick
        if self.events:
            self.events.deliver(tick)
        self._run_scripts(tick)

    def _expect_outage(self):
        tick = self.setup.outage[0]
        for chunk in self.traffic.between(tick - 1, tick - 1):
            chunk.labels_may_be_unknown = True  # the event log stalls too

    def _run_scripts(self, tick):
        while self._scripts.get(tick):
            self._resume(self._scripts[tick].pop(0))
        self._scripts.pop(tick, None)

    def _resume(self, script):
        tick = next(script, None)
        if tick is not None:
            self._scripts[tick].append(script)
