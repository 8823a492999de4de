"""Takes two releases through the steps of one scenario, a step at a time.

Each release keeps its own files. After a step that differs in more than messages, the new release takes over the old one's
files, as in an upgrade. So every step begins with equal models, and an intended difference has no later effects to excuse.
"""

import contextlib
import copy
import random
import shutil
import subprocess

import differences
from record import Failed, Record

SLOWER, LEAST_SECONDS, N_TIMINGS = 2, 0.1, 3
UPGRADED = 0.3  # the share of the seeds in which the new release takes over before a drawn step


class Side:
    """Paths enter checkpoints and messages, so a side's folder has the name `work` while it runs."""

    def __init__(self, release, folder):
        self.release, self.folder, self.user = release, folder, None

    def take_over(self, other):
        """Both sides go on with copies. mtps reads a copied file again, which would cost only one side time."""
        for source, target in (other.folder, self.folder), (self.folder, other.folder):
            shutil.rmtree(target, ignore_errors=True)
            subprocess.run(["cp", "-a", source, target], check=True)
        self.user = copy.deepcopy(other.user)

    def take_step(self, name, step, dice):
        work = self.folder.rename(self.folder.with_name("work"))
        record = self.user.record = Record(self.release, work, self.user.traits())
        with contextlib.suppress(Failed):
            step(self.user, dice)
        self.user.record = None
        work.rename(self.folder)
        with open(self.folder.with_suffix(".txt"), "a") as transcript:
            print(f"==== {name} {record.drawn}", *record.transcript, sep="\n", file=transcript)
        return record


def records(scenario, seed, releases, folder, keeps=False, training_seed=0, own_chains=False):
    """Yields each step's name with the old and the new record. scenario(seed, folder) gives a user and the steps by name.

    A step takes the user and its own random numbers, and runs commands through user.record. user.is_stuck ends the scenario.
    A training_seed above 0 gives other first weights on the same inputs. With own_chains, no files are taken over after the start."""
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    old, new = Side(releases[0], folder / "old"), Side(releases[1], folder / "new")
    old.user, steps = scenario(seed, folder / "work")
    if training_seed:
        old.user.sets.append(f"seed={seed + 1000 * training_seed}")
    (folder / "work").rename(old.folder)
    dice = random.Random(f"{seed} upgrade")
    upgrade = dice.choice(list(steps)) if dice.random() < UPGRADED and not own_chains else None
    differs = True
    for name, step in steps.items():
        if differs or name == upgrade:
            new.take_over(old)
        before, after = (side.take_step(name, step, random.Random(f"{seed} {name}")) for side in (old, new))
        found = differences.between(before.facts, after.facts)
        differs = not own_chains and any(d.may_last for d in found)
        for side in (old, new) if found and keeps else ():
            shutil.copytree(side.folder, folder / name.replace(" ", "-") / side.folder.name, symlinks=True)
        yield name, before, after
        if old.user.is_stuck or own_chains and new.user.is_stuck:
            return


def slow_commands(old, new):
    if old.failures() != new.failures():
        return []  # one has stopped early
    return [command for command, seconds in old.seconds.items()
            if new.seconds.get(command, 0) > max(SLOWER * seconds, seconds + LEAST_SECONDS)]


def compare(scenario, seed, releases, folder, keeps):
    """The two records of each step. A busy machine only adds time, so a command is slow if the least of its times is."""
    steps = {name: pair for name, *pair in records(scenario, seed, releases, folder, keeps)}
    for _ in range(N_TIMINGS - 1):
        suspects = [name for name, pair in steps.items() if slow_commands(*pair)]
        for name, *pair in records(scenario, seed, releases, folder / "timing") if suspects else ():
            for first, again in zip(steps[name], pair, strict=True):
                first.seconds = {command: min(s, again.seconds.get(command, s)) for command, s in first.seconds.items()}
            if name == suspects[-1]:
                break
    for old, new in steps.values():
        for command in slow_commands(old, new):
            for record in old, new:
                record.facts[f"{command}: processor seconds"] = round(record.seconds[command], 2)
    return steps
