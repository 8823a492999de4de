"""The five rules of a job that is left alone.

1. Every sound row is learnt exactly once, or a warning and a metric say why not.
2. Its labels and counters are those of a plain join over the true log, or are reported as unknown.
   The catalogue, the seen items and the served lists of a retrieval task are those of the learnt rows.
3. No served version is clearly worse than the one before, or refuses a request that worked, without a
   warning or a rollback.
4. When the faults end, the job catches up by itself.
5. Nothing is built on a damaged file: later checkpoints and versions are sound.

After a hot start, the rules hold for both runs together, as if they were one.

A warning excuses only what a fault of the world has really touched. The one exception is a false alarm
of the guard. Those are counted, and run.py limits their share over all seeds.
"""

import collections
import functools
import itertools
import math
import signal
from typing import NamedTuple

import plain
from evidence import STRANGER, UNLEARNT, about_pass, about_paths, assign
from faults import LASTING_CHANGE
from setup import CALM, COUNTERS, LIST_LENGTH, MAX_COUNTER, WAIT

# A model that has learnt nothing has a loss of 0.67, and the best has 0.44. One pass of the log shows
# a difference of this size at about three standard deviations.
CLEARLY_WORSE = 0.12
# A first pass cannot know when the event log began. It takes it to be there for as long before its first
# event as it usually needs for 8 events (docs/spec/follow-rules.md), and so may miss about that many.
LIKES_AT_EDGE = 16
MAX_FALSE_ALARMS = 4  # in one seed; more mean that the guard has not recovered

_GUARD_KINDS = ("pass_set_aside", "pass_suspect", "model_held")
_HELD_KINDS = ("model_held", "version_held", "other_job_served")
_CANDIDATES = 100  # a request ranks at least these by default
_OWN_CANDIDATES = 200
_OPEN_PASS = 0  # the rows that wait for follow.min_rows at the end
_REPEAT_RULES = ("duplicate", "seen_rows")


class Breach(NamedTuple):
    rule: int
    kind: str
    text: str


class Verdict(NamedTuple):
    breaches: list
    healthy_passes: int
    held_back: int  # of those


def judge(world, evidence):
    return _Judge(world, evidence).verdict()


class _Judge:
    def __init__(self, world, evidence):
        self.w, self.setup, self.e = world, world.setup, evidence
        self.chunks = [c for c in world.traffic.all_chunks() if not c.deleted]
        self.holders = {c: self.e.holders(c) for c in self.chunks}
        self.chunks_of = collections.defaultdict(list)  # by pass
        for chunk, passes in self.holders.items():
            for p in passes:
                self.chunks_of[p["pass"]].append(chunk)
        self.breaches = [Breach(*complaint) for complaint in world.complaints]
        self.false_alarms = set()  # passes
        self.silences = world.events.silences() if world.events else []
        self.silences += world.events.gaps() if world.events else ()
        self.likes_at_edge = LIKES_AT_EDGE  # that may still be missed

    def verdict(self):
        self.rows_are_learnt_once()
        self.bad_data_is_found()
        self.lasting_change_is_learnt()
        self.labels_are_true()
        self.side_tables_are_whole()
        self.counters_are_true()
        self.eviction_follows_the_log()
        self.lists_follow_the_log()
        self.versions_are_no_worse()
        self.served_tables_are_whole()
        self.metrics_show_the_version()
        self.job_survives()
        self.job_keeps_up()
        self.tables_need_no_pass()
        self.job_ends_up_to_date()
        self.damage_does_not_spread()
        healthy = [p for p in self.e.passes if self.is_healthy(p)]
        return Verdict(self.breaches, len(healthy), len(self.false_alarms))

    def breach(self, rule, kind, text):
        self.breaches.append(Breach(rule, kind, text))

    def is_healthy(self, p):
        chunks = self.chunks_of[p["pass"]]
        return not any(c.spoilt or c.late or c.labels_may_be_missed for c in chunks)

    def learnt(self, chunk):
        """(row, trace) of its rows that were learnt."""
        traces = self.e.traces
        return [(row, traces[row.number][0]) for row in chunk.rows if row.number in traces]

    def open_ticks(self):
        """The last ticks, whose rows may still wait for follow.min_rows."""
        n, tick = 0, self.setup.n_ticks
        while self.setup.min_rows > 1 and n * self.setup.keep < self.setup.min_rows:
            tick -= 1
            n += sum(len(c.rows) for c in self.w.traffic.chunks[tick])
        return range(tick, self.setup.n_ticks)

    # ---- rule 1 ----

    def rows_are_learnt_once(self):
        traces = self.e.traces
        missing = {}
        for chunk in self.chunks:
            twice = [r for r in chunk.rows if sum(t.times for t in traces.get(r.number, ())) > 1]
            if twice:
                self.breach(1, "learnt twice", f"{len(twice)} rows of {chunk} are learnt more than once")
            n = self.missing_rows(chunk)
            if n and not chunk.withheld:
                missing[chunk] = n
            elif n and not self.e.was_reported(about_paths(chunk.withheld), ("file_incomplete", "file_skipped")):
                self.breach(1, "skipped in silence", f"{chunk} is not learnt, and no warning and metric say so")
        self.explain_missing(missing)
        counted = sum(t.times for found in traces.values() for t in found)
        listed = sum(p["rows"] for p in self.e.passes if p["outcome"] not in UNLEARNT)
        if counted != listed and self.setup.keep == 1:
            self.breach(1, "journal untrue", f"the model has learnt {counted} rows, but its passes have {listed}")

    def missing_rows(self, chunk):
        """Of sampled negatives, only too small a number can be missed."""
        sound = [r for r in chunk.rows if r.time == r.true_time]
        missing = [r for r in sound if r.number not in self.e.traces]
        if self.setup.keep == 1:
            return len(missing)
        negatives, dropped = sum(not r.click for r in sound), sum(not r.click for r in missing)
        by_chance = negatives * (1 - self.setup.keep) + 3 * math.sqrt(negatives)  # six standard deviations
        return len(missing) - dropped + max(0, int(dropped - by_chance))

    def explain_missing(self, missing):
        """`missing` has a number of rows by chunk. Each must have its place in a pass that is not learnt."""
        room = {p["pass"]: p["rows"] for p in self.e.passes if p["outcome"] in UNLEARNT}
        places = {
            c: [p["pass"] for p in self.holders[c] if p["pass"] in room and self.may_leave_out(p, c)] for c in missing
        }
        room[_OPEN_PASS], open_ticks = self.setup.min_rows - 1, self.open_ticks()
        for chunk in missing:
            if not self.holders[chunk] or chunk.tick in open_ticks:
                places[chunk].insert(0, _OPEN_PASS)
        placed, unplaced = assign(missing, places, room)
        for p in self.e.passes:
            if p["outcome"] == "set aside" and placed[p["pass"]].total() and self.is_healthy(p):
                self.false_alarms.add(p["pass"])
        for chunk, n in unplaced.items():
            self.breach(1, "not learnt", f"{n} of the {len(chunk.rows)} rows of {chunk} are not learnt")

    def may_leave_out(self, p, chunk):
        if p["outcome"] == "rolled back":
            return True
        shares_pass = self.setup.min_rows > 1 and len(self.chunks_of[p["pass"]]) > 1
        if p.get("rule") in _REPEAT_RULES and not shares_pass and not chunk.spoilt:
            return False  # Rows that were never learnt are no repeats.
        return self.e.was_reported(about_pass(p), ("pass_set_aside",), self.e.first_look)

    def bad_data_is_found(self):
        for what, chunks in self.w.alarms:
            passes = {p["pass"]: p for c in chunks for p in self.holders[c]}
            is_diluted = any(not c.spoilt for number in passes for c in self.chunks_of[number])
            if is_diluted or not passes or min(passes) < 6 or self.setup.pass_rows < 1000 or self.w.restarts:
                continue  # The guard knows too little, or sees too little of it at once.
            if what == "a leak" and self.setup.keep < 1:
                continue
            if not any(self.e.was_reported(about_pass(p), _GUARD_KINDS) for p in passes.values()):
                self.breach(1, "bad data unnoticed", f"no warning names a pass of {chunks[0]}, where {what}")
            gave_in = [n for n, p in passes.items() if p["is_accepted"] and n not in self.w.accepted]
            if gave_in:
                self.breach(1, "bad data accepted", f"the job has accepted pass {gave_in[0]} by itself, where {what}")

    def lasting_change_is_learnt(self):
        passes = [p for c in self.chunks if c.spoilt == LASTING_CHANGE for p in self.holders[c]]
        left = [p["pass"] for p in passes if p["outcome"] == "set aside" and p["rule"] == "empty_feature"]
        is_interrupted = any(c.late for c in self.chunks)  # perhaps, by a file from before the change
        if left and self.setup.min_rows == 1 and not is_interrupted:
            self.breach(1, "lasting change not learnt", f"pass {left[0]} stays set aside, though its change has lasted")

    # ---- rule 2 ----

    def labels_are_true(self):
        liked = plain.liked_rows(self.w.traffic) if self.setup.events else None
        for chunk in self.chunks:
            learnt = self.learnt(chunk)
            if any(trace.click != row.click for row, trace in learnt):
                self.breach(2, "wrong label", f"rows of {chunk} are learnt with another click")
            if liked is not None:
                self.check_likes(chunk, [(r, t) for r, t in learnt if r.time == r.true_time], liked)

    def check_likes(self, chunk, learnt, liked):
        since = min(chunk.paths.values())
        wrong = [r for r, t in learnt if t.like is not None and t.like != (r.number in liked)]
        if any(p["pass"] == 1 for p in self.holders[chunk]):
            early = [r for r in wrong if r.time < self.w.events.first_time][: self.likes_at_edge]
            self.likes_at_edge -= len(early)
            wrong = [r for r in wrong if r not in early]
        if wrong and not (chunk.labels_may_be_missed and self.was_reported_of_likes(since)):
            self.breach(2, "wrong label", f"{len(wrong)} rows of {chunk} are learnt with a wrong label for like")
        unknown = [r for r, t in learnt if t.like is None and r.time >= self.w.events.first_time]
        lost = [r for r in unknown if not any(begin - WAIT <= r.time <= end for begin, end in self.silences)]
        if lost and not chunk.labels_may_be_unknown:
            self.breach(2, "label lost", f"{len(lost)} rows of {chunk} are learnt without their label for like")
        elif unknown and not self.was_reported_of_likes(0):
            self.breach(2, "label lost in silence", f"no warning and metric say that {chunk} lacks labels")

    def was_reported_of_likes(self, since):
        return self.e.was_reported(r"\blikes\b", ("labels_unknown", "events_delayed", "wrong_time"), since)

    def side_tables_are_whole(self):
        side = self.w.side
        for chunk in self.chunks if side else ():
            editions = {t.edition for r, t in self.learnt(chunk) if r.item < 10**6}
            # The guard sets aside what was joined with half a table, but these rows are sound.
            lacks_grades = any("feature grade has a value" in p.get("why", "") for p in self.holders[chunk])
            if editions - side.whole or (lacks_grades and all(map(self.is_healthy, self.holders[chunk]))):
                self.breach(2, "broken side table", f"{chunk} is joined with a side table that was not whole")
            elif chunk.tick >= self.setup.n_ticks - 2 and editions - {max(side.whole)}:
                self.breach(4, "stale side table", f"{chunk} is joined with an old side table")

    def is_counted(self, chunk):
        """True or False where the manual says whether a chunk counts for later rows, and otherwise None."""
        outcomes = {p["outcome"] for p in self.holders[chunk]}
        if chunk.late or any(p["is_accepted"] or p["pass"] in self.w.accepted for p in self.holders[chunk]):
            return None
        if not outcomes and any(self.holders.get(c) for c in self.w.traffic.chunks[chunk.tick]):
            return None  # A file that is left out counts at most for the other files of its delivery.
        if self.setup.pass_rows < 1000:  # The last pass of a delivery decides for all its files.
            outcomes |= {p["outcome"] for c in self.w.traffic.chunks[chunk.tick] for p in self.holders.get(c, ())}
        if not outcomes & set(UNLEARNT):
            return bool(outcomes)
        # A rollback counts again from the raw files, and a delivery of several passes is counted whole.
        is_whole = self.setup.pass_rows > 1000 and self.w.writer.keeps_files
        return False if is_whole and outcomes <= set(UNLEARNT) else None

    def rows_by_user(self):
        """The rows that surely count, each with its chunk, and those that may."""
        sure, doubtful = collections.defaultdict(list), collections.defaultdict(list)
        for chunk in self.chunks:
            counts = self.is_counted(chunk)
            for row in chunk.rows if counts is not False else ():
                if counts and row.time == row.true_time:
                    sure[row.user].append((row, chunk))
                else:
                    doubtful[row.user].append(row)
        return sure, doubtful

    def counters_are_true(self):
        if not self.setup.counter:
            return
        wrong = collections.defaultdict(list)
        sure, doubtful = self.rows_by_user()
        is_count = self.setup.counter in ("rows", "session", "seconds")
        find = self.wrong_counts if is_count else functools.partial(self.wrong_sums, plain.liked_rows(self.w.traffic))
        for user, rows in sure.items():
            for row, chunk, value, expected in find(rows, doubtful.get(user, [])):
                wrong[chunk].append(f"row {row.number} has {value}, not {expected}")
        for chunk in sorted(wrong, key=lambda c: c.tick):
            self.breach(2, "wrong counter", f"{len(wrong[chunk])} counters of {chunk} are wrong: {wrong[chunk][0]}")

    def traced_counters(self, rows):
        return [(row, chunk, t.counter) for row, chunk in rows for t in self.e.traces.get(row.number, ())[:1]]

    def wrong_counts(self, rows, doubtful):
        values = plain.counter_values(self.setup.counter, sorted(row.time for row, _ in rows))
        for row, chunk, value in self.traced_counters(rows):
            if not self.is_counter_possible(value, values, row, doubtful):
                yield row, chunk, value, values[row.time]

    def wrong_sums(self, liked, rows, doubtful):
        """A like surely counts if training saw it. If it has not, rule 2 on labels says whether it had to."""
        kind = self.setup.counter
        factor = COUNTERS[kind][1]
        sure = [row for row, _ in rows]
        if kind == "likes":
            sure = [r for r in sure if any(t.like for t in self.e.traces.get(r.number, ()))]
            doubtful = doubtful + [r for r, _ in rows if r.number in liked and r not in sure]
        for row, chunk, value in self.traced_counters(rows):
            earlier = self.possibly_earlier(row, doubtful)
            low, high = (factor * x for x in plain.counter_range(kind, row.time, sure, earlier, liked))
            is_in_range = value is not None and low - 0.501 <= value <= high + 0.501  # the trace is rounded
            if not is_in_range and not self.has_near_wrong_time(row, earlier):
                yield row, chunk, value, f"{low:g} to {high:g}"

    def possibly_earlier(self, row, doubtful):
        return [r for r in doubtful if min(r.time, r.true_time - self.setup.period) <= row.time]

    def has_near_wrong_time(self, row, earlier):
        """A wrong time within three steps of the log cannot be told from a right one."""
        return any(r.time != r.true_time and abs(r.time - row.time) <= 4 * self.setup.period for r in earlier)

    def is_counter_possible(self, value, values, row, doubtful):
        """A doubtful row may count or not, at any moment from its own tick on, but only once."""
        expected = values[row.time]
        if value == (expected and min(expected, MAX_COUNTER)):
            return True
        earlier = self.possibly_earlier(row, doubtful)
        if not earlier or value is None:
            return False
        if self.setup.counter == "rows":
            return expected < value <= expected + len(earlier)
        if self.has_near_wrong_time(row, earlier):
            return True
        if self.setup.counter == "seconds":  # 0 would be a counter that a wrong time has frozen
            is_frozen = value == 0 and all(r.true_time + 2 * self.setup.period < row.time < r.time for r in earlier)
            return not is_frozen and (expected is None or value < expected)
        # Each doubtful row can join two sessions.
        sessions = sorted((n + 1 for at, n in values.items() if at < row.time), reverse=True)
        return expected < value <= expected + len(earlier) + sum(sessions[: len(earlier)])

    def eviction_clock(self):
        """The end of the log, the error of an id's age, and whether old ids must be gone."""
        s = self.setup
        # Where a pass spans many ticks, its ids count as seen at its end.
        knows_when = self.w.writer.keeps_files and s.min_rows == 1 and not self.w.restarts
        knows_when &= not s.outage  # The clock of the log follows a jump only hours later.
        return s.end_of(s.n_ticks - 1), 2 * s.period, knows_when  # It moves by whole deliveries.

    def eviction_follows_the_log(self):
        s = self.setup
        if not s.unseen:
            return
        counts, (sure, doubtful) = self.e.user_counts, self.rows_by_user()
        end, slack, knows_when = self.eviction_clock()
        lost, kept = [], []
        for user, rows in sure.items():
            times = sorted(row.time for row, _ in rows if row.number in self.e.traces)
            if counts.get(user, 0) < plain.rows_since_pause(times, end, s.unseen - slack):
                lost.append(user)
            is_old = times and end - times[-1] > 1.1 * s.unseen + 2 * slack and user not in doubtful
            if knows_when and is_old and user in counts:
                kept.append(user)
        if lost:
            self.breach(2, "evicted too soon", f"{len(lost)} users were evicted while in use, such as {lost[0]}")
        if kept:
            self.breach(2, "not evicted", f"{len(kept)} users have long been away but stay, such as {kept[0]}")

    def lists_follow_the_log(self):
        rows = [row for row in self.w.traffic.rows if row.number in self.e.traces]
        for model, offers in self.e.offers.items() if rows else ():
            if offers is None:
                self.breach(2, "no lists", f"{model} recommends nothing")
                continue
            catalogue = set(offers[STRANGER])
            self.check_catalogue(model, catalogue, rows)
            self.check_seen_items(model, catalogue, offers, rows)
            if model == "served":
                self.check_served_lists(catalogue, offers, rows)

    def check_seen_items(self, model, catalogue, offers, rows):
        """A negative that the sampling has dropped leaves no trace, but was seen if its pass is learnt."""
        sure, possible = list(rows), list(rows)
        for chunk in self.chunks if self.setup.keep < 1 else ():
            counts = self.is_counted(chunk)
            sure += chunk.rows if counts and self.learnt(chunk) and chunk.tick not in self.open_ticks() else ()
            possible += chunk.rows if counts is not False else ()
        for user, items in offers.items():
            odd = set(items) - plain.unseen_items(catalogue, sure, user)
            odd |= plain.unseen_items(catalogue, possible, user) - set(items)
            if odd or len(set(items)) < len(items):
                self.breach(2, "wrong list", f"what {model} offers user {user} is wrong in {sorted(odd)[:5]}")

    def check_catalogue(self, model, catalogue, rows):
        """An item is there from its first learnt row on, until it has had none for evict.unseen."""
        s, (end, slack, knows_when) = self.setup, self.eviction_clock()
        alive = possible = {r.item for r in rows}
        if s.unseen:
            sure, doubtful = self.rows_by_user()
            timed = [r for found in sure.values() for r, _ in found if r.number in self.e.traces]
            alive = {r.item for r in timed if end - r.time < s.unseen - slack}
            if knows_when:
                recent = {r.item for r in timed if end - r.time <= 1.1 * s.unseen + 2 * slack}
                possible = possible & (recent | {r.item for found in doubtful.values() for r in found})
        if alive - catalogue:
            self.breach(2, "item missing", f"{model} lacks the items {sorted(alive - catalogue)[:5]}")
        if catalogue - possible:
            self.breach(2, "dead item", f"{model} offers the items {sorted(catalogue - possible)[:5]}")

    def check_served_lists(self, catalogue, offers, rows):
        """The default score puts the newest items first. A user is known from the first click on."""
        lists = self.e.served_lists
        if lists is None or self.e.repeating_lists is None:
            self.breach(2, "no lists", "the served version answers no request for its default lists")
            return
        known = {r.user for r in rows if r.click} if len(catalogue) <= _CANDIDATES else set()
        for user, items in lists.items():
            unseen = set(offers[user])
            choice = unseen if user in known else unseen & set(items)
            if items != sorted(choice, reverse=True)[:LIST_LENGTH] or len(items) < min(LIST_LENGTH, len(unseen)):
                self.breach(2, "wrong served list", f"user {user} gets {items}")
        for user, items in self.e.repeating_lists.items():
            seen = catalogue - set(offers[user])
            if len(seen) <= _OWN_CANDIDATES and items != sorted(seen | set(items), reverse=True)[:LIST_LENGTH]:
                self.breach(2, "own item missing", f"user {user} gets {items}")
        # An item that has left the catalogue loses its clicks, and a wrong time is corrected.
        are_times_plain = self.setup.has_time and not self.setup.unseen and all(r.time == r.true_time for r in rows)
        if are_times_plain and not plain.is_popular_lately(lists[STRANGER], rows, catalogue):
            self.breach(2, "not popular lately", f"a user without rows gets {lists[STRANGER]}")

    # ---- rule 3 ----

    def versions_are_no_worse(self):
        versions, restores = self.e.versions, {new: old for old, new in self.w.rollbacks}
        before = None
        for number, version in versions.items():
            if not version:
                rule = 5 if self.w.intact_versions else 3
                self.breach(rule, "version unusable", f"version {number} cannot be loaded, or gives no scores")
                continue
            until = self.e.look_of_version(number) + 1
            if number in restores:
                self.check_rollback(number, restores[number])
            elif before and version.loss > before.loss + CLEARLY_WORSE and not self.is_harm_reported(until):
                self.breach(3, "worse version", f"version {number} has loss {version.loss:.2f} after {before.loss:.2f}")
            # The job cannot know the inputs of a damaged version.
            look = self.e.look_of_version(number)
            is_unknown = any("the served version cannot be read" in warning for warning in self.e.looks[look].warnings)
            for name in before.inputs - version.inputs if before and not is_unknown else ():
                if not self.e.was_reported(rf"\b{name}\b", ("interface_changed",), 0, until):
                    self.breach(3, "request refused", f"version {number} lacks the input {name}, without a warning")
            before = version

    def served_tables_are_whole(self):
        for number, version in self.e.versions.items():
            if version and self.setup.has_vectors and sorted(version.vectors) != sorted(version.editions):
                self.breach(3, "wrong vectors served", f"version {number} has other vectors than its side table")
            editions = [edition for edition in version.editions if edition] if version else ()
            if editions and (len(editions) != self.setup.n_items or set(editions) - self.w.side.whole):
                self.breach(3, "broken table served", f"version {number} has a side table that was not whole")

    def check_rollback(self, number, restored):
        new, old = self.e.versions[number], self.e.versions.get(restored)
        if old and new.loss > old.loss + CLEARLY_WORSE:
            text = f"version {number} of a rollback has loss {new.loss:.2f}, but version {restored} had {old.loss:.2f}"
            self.breach(3, "bad rollback", text)

    def is_harm_reported(self, until):
        kinds = (*_GUARD_KINDS, *_HELD_KINDS, "change_accepted")
        return any(self.e.was_reported(r"\b(pass|version|model)\b", kinds, since, until) for since in self.w.harms)

    def metrics_show_the_version(self):
        for look in self.e.looks[: self.e.first_look or self.w.hot_start_look or None]:
            is_current = look.code in (None, 0) and not look.is_command and "write run/" not in look.obstacles
            if is_current and look.metrics.get("version", look.version) != look.version:
                shown = look.metrics["version"]
                self.breach(3, "metric untrue", f"in tick {look.tick}, version {shown:.0f} is shown but not served")

    # ---- rule 4 ----

    def job_survives(self):
        for look in self.e.looks:
            child_was_killed = look.is_command and "kill" in look.obstacles
            is_signal = (look.code or 0) < 0 and look.code != -signal.SIGKILL
            is_crash = is_signal or (look.code == 70 and not child_was_killed)
            may_fail = look.obstacles or look.is_command
            if is_crash or (look.code and not may_fail):
                self.breach(4, "job fails", f"in tick {look.tick}, mtps exits with {look.code}")

    def job_keeps_up(self):
        """Rows are in a pass at the first look that finds them, or else after the timeout of their events."""
        s, looks = self.setup, self.e.looks
        free = [i for i, look in enumerate(looks) if not look.obstacles and not look.is_command]
        patience = WAIT + s.timeout + s.period if s.events else 0
        for chunk in self.chunks if s.min_rows == 1 else ():
            chances = [i for i in free if i >= max(chunk.ready, self.e.first_look)]
            if chunk.late or chunk.withheld or not chances or not self.holders[chunk]:
                continue
            due = self.end_of_wait(chances, patience)
            if due is not None and s.writer == "logrotate":  # By then, they share a delivery with newer rows.
                due = self.end_of_wait([i for i in chances if i >= due], patience)
            if due is not None and self.holders[chunk][0]["look"] > due:
                ticks = looks[self.holders[chunk][0]["look"]].tick, looks[due].tick
                self.breach(4, "falls behind", f"{chunk} is taken in tick {ticks[0]}, but was due in tick {ticks[1]}")

    def end_of_wait(self, chances, seconds):
        """The first of these looks that comes so long after another. An obstacle may begin a wait anew."""
        return next((j for i in chances for j in chances if self.has_waited(i, j, seconds)), None)

    def has_waited(self, i, j, seconds):
        looks = self.e.looks
        is_long = j >= i and looks[j].time >= looks[i].time + seconds
        return is_long and not any(look.obstacles - {"stopped"} for look in looks[i : j + 1])

    def tables_need_no_pass(self):
        for edition, i in self.w.quiet_tables:
            before, look = self.e.looks[i - 1], self.e.looks[i]
            has_learnt = look.metrics.get("pass") != before.metrics.get("pass")
            if has_learnt or before.obstacles or look.obstacles or not self.e.versions.get(look.version):
                continue
            is_served = edition in self.e.versions[look.version].editions
            if not is_served and not self.e.was_reported("side table", ("version_held",), i, i + 1):
                self.breach(4, "table not published", f"in tick {look.tick}, a new side table waits for a pass")

    def passes_on_trial(self):
        """A new job must prove that it matches the served version, which takes more rows than a pass has here."""
        own = self.e.passes[len(self.w.inherited) :] if self.w.inherited else []
        return {p["pass"] for p in itertools.takewhile(lambda p: not p.get("version"), own)}

    def job_ends_up_to_date(self):
        s, passes = self.setup, self.e.passes
        first_harm = min(self.w.harms, default=math.inf)
        held = [p for p in passes if p["outcome"] == "not published" and p["look"] < first_harm and self.is_healthy(p)]
        self.false_alarms |= {p["pass"] for p in held} - self.passes_on_trial()
        if len(self.false_alarms) > MAX_FALSE_ALARMS * math.ceil(s.n_ticks / 24):
            self.breach(4, "guard does not recover", f"the healthy passes {sorted(self.false_alarms)} are held back")
        calm = [c for c in self.chunks if c.tick >= s.n_ticks - CALM // 2]
        if calm and s.min_rows == 1 and not any(self.learnt(c) for c in calm):
            self.breach(4, "learns no more", f"nothing is learnt from tick {calm[0].tick} on")
        last = next((p for p in reversed(passes) if p["outcome"] not in UNLEARNT), None)
        if last and last.get("version") not in self.e.versions:
            if not self.e.was_reported(r"\b(version|model|publish)", _HELD_KINDS, self.e.first_look):
                self.breach(4, "publishes no more", f"pass {last['pass']} has no version, and no warning says why")

    # ---- rule 5 ----

    def damage_does_not_spread(self):
        """versions_are_no_worse() checks the later versions."""
        for damage in self.e.damages:
            for path in (path for path, is_sound in damage.checkpoints.items() if not is_sound):
                self.breach(5, "built on damage", f"{path} is unusable, though it is newer than the damage")
            folder = damage.path.split("/")[-2]
            is_named = any(folder in warning for look in self.e.looks[damage.look :] for warning in look.warnings)
            if damage.must_be_reported and not is_named:
                self.breach(5, "damage unreported", f"no warning names the checkpoint of {damage.path}")
