"""What goes wrong in the world. operators.py has what people do.

A fault is a generator. It begins before the first tick. `yield tick` waits until that tick's rows are
about to be written. It notes on chunks and in the world what the job cannot be blamed for.
"""

import contextlib
import dataclasses
import signal

from clock import DAY, HOUR, YEAR
from setup import CALM
from traffic import COLUMNS, N_USERS
from writers import Logrotate, Spark, SparkStream, encode

ALL = []
AFTERWARDS = "afterwards"  # in place of a tick: when the job has ended
LASTING_CHANGE = "a lasting change"
HISTORY = 8  # ticks after which the guard must know what is usual


@dataclasses.dataclass
class Fault:
    name: str
    script: object
    needs: object  # tells whether it can happen in a world
    weight: float
    claims: frozenset  # no two faults of a seed share one


def fault(needs=lambda w: True, weight=1, claims=""):
    def add(script):
        ALL.append(Fault(script.__name__, script, needs, weight, frozenset([script.__name__, *claims.split()])))
        return script

    return add


def draw(world, rng):
    """A few faults for each seed find more than all at once, which would hide each other."""
    drawn, possible = [], [f for f in ALL if f.needs(world)]
    for _ in range(rng.choice([0, 1, 1, 2, 2, 2, 3, 3, 4])):
        drawn += rng.choices(possible, [f.weight for f in possible])
        possible = [f for f in possible if not f.claims & drawn[-1].claims]
    return drawn


def span(w, rng, longest=1, earliest=2):
    """The first tick of a fault, and the first one after it. A job from cron runs before it and in it."""
    length = rng.randint(1, longest)
    first = rng.randint(earliest, w.setup.n_ticks - CALM - length)
    w.look_ticks |= {first - 1, first + length - 1}
    return first, first + length


def has_events(w):
    return w.setup.events


def has_time(w):
    return w.setup.has_time


def has_side(w):
    return w.setup.side


def has_own_files(w):
    return not isinstance(w.writer, Logrotate)


def is_guarded(w):
    return w.setup.guard == "enforce"


def has_many_passes(w):
    """Otherwise the guard has too little history for bad data, and sees it only among sound rows."""
    return w.setup.min_rows == 1 and (has_own_files(w) or not w.setup.cron)


def may_overtake(chunks):
    for chunk in chunks:
        chunk.late = chunk.labels_may_be_unknown = True


def hold_up(w, folder, first, end):
    """The rows in that folder are out of reach. Those in another one overtake them."""
    if folder == "log" and len(w.writer.folders) > 1:
        may_overtake(w.traffic.between(first - 2, end - 1))


def spoil(chunks, how):
    for chunk in chunks:
        chunk.spoilt = how
    return [row for chunk in chunks for row in chunk.rows]


# ---- writers ----


@fault(weight=1.5)
def caught_in_the_act(w, rng):
    first, end = span(w, rng, longest=2)
    w.busy_ticks |= set(range(first, end))
    yield first


@fault(lambda w: isinstance(w.writer, Spark) and is_guarded(w), weight=6, claims="files")
def backfill(w, rng):
    """Spark writes earlier partitions again: shuffled, in other files, and perhaps with a column corrected."""
    tick, _ = span(w, rng, earliest=4)
    first, corrects = rng.randrange(tick - 1), rng.random() < 0.5
    yield tick
    for old in range(first, min(first + rng.randint(1, 3), tick)):
        chunks = [c for c in w.traffic.chunks[old] if not c.deleted and not c.withheld]
        rows = [dataclasses.replace(r, hint=rng.randrange(2)) if corrects else r for c in chunks for r in c.rows]
        rng.shuffle(rows)
        parts = rng.randint(1, 3)
        texts = [encode([r for r in rows if r.user % parts == p], w.setup.format, COLUMNS) for p in range(parts)]
        if chunks:
            w.tell(f"Spark overwrites {w.writer.partition(old)}" + " with another column `hint`" * corrects)
            w.work(w.writer.commit(old, [(text, chunks) for text in texts], overwrite=True))


@fault(lambda w: isinstance(w.writer, Spark) and w.writer.marker == "partition", weight=6, claims="files")
def no_success_file(w, rng):
    first, end = span(w, rng, longest=2)
    w.writer.unmarked |= set(range(first, end))
    may_overtake(w.traffic.between(first, end - 1))
    for chunk in w.traffic.between(first, end - 1):
        chunk.withheld = tuple(w.writer.partition(tick) for tick in range(first, end))
    yield first
    w.tell(f"Spark writes no _SUCCESS until tick {end}")


@fault(lambda w: isinstance(w.writer, SparkStream), weight=6)
def sink_crashes(w, rng):
    tick, _ = span(w, rng)
    w.writer.crashes.add(tick)
    yield tick
    w.tell("Spark's sink crashes in this batch, and repeats it")


@fault(lambda w: has_own_files(w) and not isinstance(w.writer, SparkStream) and is_guarded(w), claims="files")
def copied_file(w, rng):
    tick, _ = span(w, rng, earliest=3)
    yield tick
    chunk = rng.choice(w.traffic.between(0, tick - 2))
    if chunk.deleted or chunk.withheld:
        return
    rows = rng.choice([chunk.rows, chunk.rows[::-1]])
    path = f"log/copy-of-{chunk.tick}{w.writer.suffix}"
    w.tell(f"somebody copies the rows of {chunk} to {path}")
    w.disk.replace(path, encode(rows, w.setup.format, COLUMNS))
    w.writer.place(chunk, path)


@fault(lambda w: has_own_files(w) and w.setup.format == "csv", claims="data files")
def file_lacks_label(w, rng):
    tick, _ = span(w, rng)
    chunk = w.traffic.chunks[tick][0]
    chunk.columns = COLUMNS[:-1]
    yield tick + 1
    chunk.withheld = tuple(chunk.paths)
    w.tell(f"{chunk} lacked the column `click`")


@fault(weight=0.5, claims="data")
def broken_lines(w, rng):
    tick, _ = span(w, rng)
    w.traffic.chunks[tick][0].garbage = 3
    yield tick
    w.tell("three lines of this tick cannot be parsed")


# ---- event logs ----


@fault(has_events, weight=2, claims="events")
def events_stall(w, rng):
    first, end = span(w, rng, longest=6)
    w.look_ticks.add(first)
    w.events.due |= dict.fromkeys(range(first, end), end)
    for chunk in w.traffic.between(first - 1, end - 1):
        chunk.labels_may_be_unknown = True
    yield first
    w.tell(f"the event log stalls until tick {end}")


@fault(has_events, claims="events")
def events_out_of_order(w, rng):
    tick, _ = span(w, rng)
    w.events.due[tick] = tick + 2
    for chunk in w.traffic.between(tick - 1, tick):
        chunk.labels_may_be_unknown = chunk.labels_may_be_missed = True
    yield tick
    w.tell("the likes of this tick will come after those of the next")


@fault(has_events, weight=1.5, claims="events data run")
def events_begin_late(w, rng):
    first = rng.randint(2, 6)
    w.events.due |= dict.fromkeys(range(first))
    for chunk in w.traffic.between(0, first - 1):
        chunk.labels_may_be_unknown = True
    with w.obstacle("a first pass waits for labels"):
        yield first + 2
    w.tell(f"the event log began in tick {first}")


# ---- side tables ----


@fault(has_side, claims="side")
def side_rewritten(w, rng):
    for tick in sorted(rng.sample(range(1, w.setup.n_ticks - CALM), 3)):
        yield tick
        w.tell("the side table is rewritten")
        w.side.rewrite()


@fault(has_side, weight=2, claims="side")
def side_rewritten_between_rows(w, rng):
    for tick in sorted(rng.sample(range(2, w.setup.n_ticks - CALM), 2)):
        yield tick
        w.job.look()
        passes = w.job.passes()
        w.tell("the side table is rewritten, and the job looks before more rows arrive")
        w.side.rewrite()
        w.clock.advance(60)
        w.job.look()
        if w.job.has_model and passes and passes[-1]["outcome"] == "learnt" and passes[-1].get("version"):
            w.quiet_tables.append((w.side.edition, len(w.job.looks) - 1))
            if w.side.is_folder:
                w.tell("an item is uploaded")
                w.side.upload()
                w.clock.advance(60)
                w.job.look()
                w.quiet_tables.append((0, len(w.job.looks) - 1))


@fault(has_side, weight=3, claims="side run")
def side_broken(w, rng):
    first, end = span(w, rng, longest=3, earliest=4)
    how = rng.choice(["cut off", "missing", "has a key twice"])
    yield first
    if not w.job.versions():  # A first table is taken on trust.
        return
    w.tell(f"the side table {'is ' * (how[0] != 'h')}{how}")
    w.disk.remove(w.side.name)
    lines = w.side.new_lines()
    if how != "missing":
        w.side.write(lines[: len(lines) // 3] if how == "cut off" else lines + lines[:1], done=how != "cut off")
    yield end
    w.tell("the side table is repaired")
    w.side.rewrite()


@fault(lambda w: w.setup.side == "folder", weight=4, claims="side run")
def side_marker_first(w, rng):
    first, end = span(w, rng, longest=2, earliest=4)
    yield first
    if not w.job.versions():
        return
    w.tell("rsync copies the _SUCCESS of a new side table, and one of its parts")
    written, lines = w.clock.now() - 60, w.side.new_lines()
    w.disk.remove(w.side.name)
    w.disk.replace("items/_SUCCESS", "", mtime=written)
    w.clock.advance(1)
    w.side.write(lines[: len(lines) // w.side.N_PARTS], done=False, mtime=written - 5)
    yield end
    w.tell("rsync copies the other parts")
    w.side.write(lines, done=False, mtime=written - 5)
    w.side.whole.add(w.side.edition)


# ---- clocks ----


@fault(has_time, weight=2, claims="clock")
def rows_with_wrong_time(w, rng):
    tick, _ = span(w, rng)
    error = rng.choice([20 * HOUR, 20 * HOUR, YEAR, -YEAR, -w.setup.start])
    rows = w.traffic.chunks[tick][0].rows
    wrong = rng.sample(rows, max(1, len(rows) // 30))
    for row in wrong:
        row.time += error
    yield tick
    w.tell(f"{len(wrong)} rows are dated {error / HOUR:+.0f} h")


@fault(lambda w: has_time(w) and has_own_files(w), weight=1.5, claims="clock data")
def tiny_file_with_wrong_time(w, rng):
    tick, _ = span(w, rng)
    chunks = w.traffic.chunks[tick]
    user = rng.choice(chunks[-1].rows).user
    rows = [r for r in chunks[-1].rows if r.user % 50 == user % 50]
    chunks[-1].rows = [r for r in chunks[-1].rows if r not in rows]
    chunks.append(dataclasses.replace(chunks[-1], rows=rows, paths={}))
    error = rng.choice([20 * HOUR, YEAR])
    spoil(chunks[-1:], "a wrong time")[0].time += error
    may_overtake(chunks[-1:])
    yield tick
    w.tell(f"a file has {len(rows)} rows, of which one is dated {error / HOUR:+.0f} h")


@fault(lambda w: has_time(w) and has_own_files(w), weight=2, claims="clock data")
def tick_in_local_time(w, rng):
    tick, _ = span(w, rng)
    error = rng.choice([8 * HOUR, 8 * HOUR, -7 * HOUR, YEAR])
    for row in spoil(w.traffic.chunks[tick], "a wrong time"):
        row.time += error
    may_overtake(w.traffic.chunks[tick])
    yield tick
    w.tell(f"all rows of this tick are dated {error / HOUR:+.0f} h")


@fault(has_events, weight=1.5, claims="clock events")
def events_with_wrong_time(w, rng):
    tick, _ = span(w, rng)
    w.look_ticks.add(tick + 1)
    error, are_all = rng.choice([8 * HOUR, 20 * HOUR, YEAR]), rng.random() < 0.4
    if are_all:
        w.events.shift[tick] = error
        for chunk in w.traffic.between(tick - 1, tick):
            chunk.labels_may_be_unknown = chunk.labels_may_be_missed = True
    else:
        w.events.extra[tick] = [(w.setup.end_of(tick) + error + i, N_USERS, w.setup.n_items) for i in range(2)]
    yield tick
    w.tell(f"{'all' if are_all else 'two'} likes are dated {error / HOUR:+.0f} h")


@fault(claims="clock")
def files_with_wrong_mtime(w, rng):
    first, end = span(w, rng, longest=3)
    error = rng.choice([-YEAR, -3 * HOUR, 3 * HOUR, YEAR])
    yield first
    w.tell(f"new files get times of {error / HOUR:+.0f} h until tick {end}")
    w.disk.mtime_error = lambda: w.clock.now() + error
    yield end
    w.disk.mtime_error = None


@fault(weight=1.5, claims="clock")
def host_with_wrong_time(w, rng):
    first, end = span(w, rng, longest=4)
    error = rng.choice([-YEAR, -2 * DAY, -3 * HOUR, 3 * HOUR, 2 * DAY, YEAR])
    if w.setup.outage and w.setup.outage[0] <= end and error < -DAY:
        # Rows that are far ahead of both the clock of the log and the host do not wait for their events.
        for chunk in w.traffic.between(first - 1, end):
            chunk.labels_may_be_unknown = True
    yield first
    w.tell(f"the host's clock is {error / HOUR:+.0f} h off until tick {end}")
    w.clock.set_host_error(error)
    yield end
    w.clock.set_host_error(0)


# ---- storage and processes ----


@contextlib.contextmanager
def failing(w, call, name, error):
    w.tell(f"each {call} of {name} fails with {error}")
    rule = w.disk.add_rule(call, name, error)
    with w.obstacle(f"{call} {name}"):
        yield
    w.disk.remove_rule(rule)
    w.tell(f"{name} works again")


@fault(weight=2.5)
def disk_full(w, rng):
    first, end = span(w, rng, longest=3)
    names = ["run/", "run/passes/", "served/"] + ["run/joins/"] * 2 * bool(w.events or w.side)
    yield first
    with failing(w, "write", rng.choice(names), "ENOSPC"):
        yield end


@fault(weight=1.5)
def reads_fail(w, rng):
    first, end = span(w, rng, longest=3)
    name = rng.choice(["log"] + ["likes"] * bool(w.events))
    call, path, error = rng.choice([("read", name + "/", "EIO"), ("readdir", name, "ESTALE")])
    if name == "likes" and call == "read":  # A file that stays unreadable must not stop the other tasks.
        for chunk in w.traffic.between(first - 1, end - 1):
            chunk.labels_may_be_unknown = True
    hold_up(w, name, first, end)
    yield first
    with failing(w, call, path, error):
        yield end


@fault(has_own_files, claims="files")
def one_file_unreadable(w, rng):
    first, end = span(w, rng, longest=3)
    chunks = w.traffic.chunks[first]
    may_overtake(chunks)
    rule = None

    def place_and_fail(chunk, path, place=w.writer.place):
        nonlocal rule
        place(chunk, path)
        if chunk.tick == first and not rule:
            w.tell(f"each read of {path} fails until tick {end}")
            rule = w.disk.add_rule("read", path, "EIO")

    w.writer.place = place_and_fail
    yield first
    with w.obstacle("read"):
        yield end
    w.disk.remove_rule(rule)


@fault(weight=2, claims="run")
def mount_away(w, rng):
    first, end = span(w, rng, longest=4, earliest=rng.choice([2, 7]))
    name, leaves_folder = rng.choice(["log"] + ["likes"] * bool(w.events)), rng.random() < 0.5
    if name == "likes" and leaves_folder:  # That looks like a log that stalls.
        for chunk in w.traffic.between(first - 1, end):
            chunk.labels_may_be_unknown = True
    hold_up(w, name, first, end)
    yield first
    w.tell(f"the mount {name} is away until tick {end}" + ", and leaves an empty folder" * leaves_folder)
    w.disk.unmount(name, leaves_folder)
    with w.obstacle("mount"):
        yield end
    w.disk.mount(name)


@fault(weight=3)
def kills(w, rng):
    for tick in sorted(rng.sample(range(1, w.setup.n_ticks - CALM), rng.randint(1, 2))):
        w.look_ticks.add(tick)
        yield tick
        call, name, n = rng.choice(["write", "fsync"]), rng.choice(["run/", "run/", "served/"]), rng.randint(1, 6)
        w.tell(f"the job will be killed at {call} {n} in {name}")
        rule = w.disk.add_rule(call, name, "kill", n)
        with w.obstacle("kill"):
            yield tick + 1
        w.disk.remove_rule(rule)


@fault(lambda w: not w.setup.cron)
def restart(w, rng):
    tick, _ = span(w, rng)
    by = rng.choice([signal.SIGTERM, signal.SIGKILL])
    yield tick
    w.tell(f"the job gets {by.name}")
    w.job.stop(by)


# ---- bad data ----


def raise_alarm(w, what, first, end):
    w.tell(f"until tick {end}: {what}")
    w.harms.append(len(w.job.looks))
    w.alarms.append((what, w.traffic.between(first, end - 1)))


def enlarge(w, tick, n_rows, parts):
    """Gives a tick at least that many rows, so that what is wrong with them cannot be noise."""
    old = w.traffic.chunks[tick]
    rows = [row for chunk in old for row in chunk.rows]
    rows += w.traffic.draw_rows(tick, max(0, n_rows - len(rows)))
    new = w.traffic.split(tick, sorted(rows, key=lambda r: r.true_time), parts)
    w.traffic.chunks[tick] = [dataclasses.replace(old[0], rows=c.rows, paths={}) for c in new]


@fault(has_many_passes, weight=3, claims="data run")
def bad_tick(w, rng):
    tick, end = span(w, rng, earliest=HISTORY)
    parts = rng.choice([w.setup.parts, 10])
    how = rng.choice(["most labels are 1", "no label is 1", "ids are spelt differently"])
    enlarge(w, tick, 60 * max(parts, 2), parts)
    for row in spoil(w.traffic.chunks[tick], how):
        if how.startswith("ids"):
            row.user, row.item = row.user + 10**6, row.item + 10**6
        else:
            row.click = int(how.startswith("most") and rng.random() < 0.97)
    yield tick
    raise_alarm(w, how, tick, end)


@fault(has_many_passes, weight=1.5, claims="data run")
def flood(w, rng):
    first, end = span(w, rng, longest=2, earliest=HISTORY)
    for tick in range(first, end):
        enlarge(w, tick, 260, w.setup.parts)
        for row in spoil(w.traffic.chunks[tick], "a flood"):
            if rng.random() < 0.35:
                row.item, row.click = w.setup.first_item(tick) | 1, int(rng.random() < 0.8)
    yield first
    raise_alarm(w, "a flood", first, end)


@fault(has_many_passes, weight=1.5, claims="data run")
def leak(w, rng):
    first = rng.randint(HISTORY, w.setup.n_ticks - CALM - 3)
    for tick in range(first, first + 3):
        enlarge(w, tick, 220, w.setup.parts)
        for row in spoil(w.traffic.chunks[tick], "a leak"):
            row.hint = row.click
    yield first
    raise_alarm(w, "a leak", first, first + 3)


@fault(lambda w: w.setup.n_ticks >= 20 and has_own_files(w), claims="data run slot")
def lasting_change(w, rng):
    """A column is empty from now on. That is how the world is, so the job must come to learn it."""
    first = rng.randint(5, w.setup.n_ticks - 14)
    for row in spoil(w.traffic.between(first, w.setup.n_ticks), LASTING_CHANGE):
        row.slot = None
    yield first
    w.tell("the column `slot` is empty from now on")
