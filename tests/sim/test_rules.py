#!/usr/bin/env python3
"""Each rule can fail: the evidence of a sound job passes, and falsified evidence does not.

Usage: test_rules.py BUILD
"""

import copy
import itertools
import os
import random
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True

import faults
import rules
import run
import setup
from damage import Damage
from evidence import STRANGER, Evidence
from world import World


def is_plain(s):
    is_simple = s.keep == s.min_rows == s.parts == 1 and s.pass_rows > 1000 and not s.outage and not s.cron
    return is_simple and s.writer == "flink" and s.n_ticks < 24


def play(is_wanted):
    """The world and the evidence of the first such seed, without its faults."""
    setups = (setup.draw(random.Random(f"{n} setup")) for n in itertools.count())
    seed = next(n for n, s in enumerate(setups) if is_plain(s) and is_wanted(s))
    with tempfile.TemporaryDirectory() as root:
        world = World(seed, os.path.realpath(root), run.find_program(BUILD), [f.name for f in faults.ALL])
        try:
            world.play()
            return world, Evidence(world)
        finally:
            world.job.close()


class Lists(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.world, cls.sound = play(lambda s: s.retrieves and s.births == 6 and s.has_time and not s.unseen)

    def setUp(self):
        self.e = copy.deepcopy(self.sound)

    def kinds(self):
        return {breach.kind for breach in rules.judge(self.world, self.e).breaches}

    def test_sound_lists_pass(self):
        self.assertEqual(self.kinds(), set())

    def test_a_seen_item_is_found(self):
        row = next(r for r in self.world.traffic.rows if r.user in self.e.served_lists)
        self.e.offers["run"][row.user].append(row.item)
        self.assertEqual(self.kinds(), {"wrong list"})

    def test_an_item_without_rows_is_found(self):
        for items in self.e.offers["run"].values():
            items.append(self.world.setup.n_items)
        self.assertEqual(self.kinds(), {"dead item"})

    def test_a_list_in_another_order_is_found(self):
        self.e.served_lists[0].reverse()
        self.assertEqual(self.kinds(), {"wrong served list"})

    def test_old_items_for_a_stranger_are_found(self):
        self.e.served_lists[STRANGER] = [21, 19, 17, 15, 13]
        self.assertEqual(self.kinds(), {"not popular lately"})


class Rules(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.world, cls.sound = play(lambda s: s.events and s.side and s.counter == "rows" and s.unseen)

    def setUp(self):
        self.e = copy.deepcopy(self.sound)
        self.chunk = self.world.traffic.chunks[9][0]
        self.row = self.chunk.rows[0].number
        self.holder = self.e.holders(self.chunk)[0]

    def change_row(self, **changes):
        self.e.traces[self.row] = [self.e.traces[self.row][0]._replace(**changes)]

    def change_version(self, **changes):
        self.e.versions[9] = self.e.versions[9]._replace(**changes)

    def warn(self, text, kind):
        look = self.e.looks[self.holder["look"]]
        look.warnings.append(text)
        look.metrics[f"notices_total/{kind}"] = 1
        self.e.has_notices = True

    def set_aside(self):
        self.holder["outcome"] = "set aside"
        for row in self.chunk.rows:
            del self.e.traces[row.number]

    def kinds(self):
        return {breach.kind for breach in rules.judge(self.world, self.e).breaches}

    def test_a_sound_job_passes(self):
        self.assertEqual(self.kinds(), set())

    def test_a_row_learnt_twice_is_found(self):
        self.change_row(times=2)
        self.assertEqual(self.kinds(), {"learnt twice", "journal untrue"})

    def test_a_warning_does_not_excuse_a_healthy_row(self):
        del self.e.traces[self.row]
        self.warn(f"{self.chunk} is skipped", "file_skipped")
        self.assertIn("not learnt", self.kinds())

    def test_a_false_alarm_with_a_warning_and_a_metric_is_counted(self):
        before = rules.judge(self.world, self.e).held_back
        self.set_aside()
        self.warn(f"pass {self.holder['pass']} is set aside", "pass_set_aside")
        self.assertNotIn("not learnt", self.kinds())
        self.assertEqual(rules.judge(self.world, self.e).held_back, before + 1)

    def test_a_warning_about_another_pass_is_no_excuse(self):
        self.set_aside()
        self.warn(f"pass {self.holder['pass']}0 is set aside", "pass_set_aside")
        self.assertIn("not learnt", self.kinds())

    def test_a_warning_without_its_metric_is_no_excuse(self):
        self.set_aside()
        self.warn(f"pass {self.holder['pass']} is set aside", "bad_rows")
        self.assertIn("not learnt", self.kinds())

    def test_a_wrong_like_is_found(self):
        self.change_row(like=1 - self.e.traces[self.row][0].like)
        self.assertEqual(self.kinds(), {"wrong label"})

    def test_a_warning_does_not_excuse_a_label_that_no_fault_has_touched(self):
        self.change_row(like=None)
        self.warn("rows get no labels from likes", "labels_unknown")
        self.assertEqual(self.kinds(), {"label lost"})

    def test_a_counter_that_is_off_by_one_is_found(self):
        self.change_row(counter=self.e.traces[self.row][0].counter + 1)
        self.assertEqual(self.kinds(), {"wrong counter"})

    def test_only_an_accepted_pass_may_be_missing_from_later_counters(self):
        first = self.chunk.rows[0]
        for row in self.world.traffic.rows:
            if row.user == first.user and row.time > self.chunk.rows[-1].time:
                trace = self.e.traces[row.number][0]
                self.e.traces[row.number] = [trace._replace(counter=trace.counter - 1)]
        self.holder["outcome"] = "not published"
        self.assertEqual(self.kinds(), {"wrong counter"})
        self.holder["is_accepted"] = True
        self.assertEqual(self.kinds(), set())

    def test_a_row_without_its_side_columns_is_found(self):
        self.change_row(edition=None)
        self.assertEqual(self.kinds(), {"broken side table"})

    def test_a_served_table_that_is_cut_off_is_found(self):
        self.change_version(editions=self.e.versions[9].editions[1:], vectors=self.e.versions[9].vectors[1:])
        self.assertEqual(self.kinds(), {"broken table served"})

    def test_a_missing_vector_is_found(self):
        self.change_version(vectors=self.e.versions[9].vectors[1:])
        self.assertEqual(self.kinds(), {"wrong vectors served"})

    def test_an_emptied_table_is_found(self):
        self.e.user_counts.clear()
        self.assertEqual(self.kinds(), {"evicted too soon"})

    def test_a_table_that_keeps_everything_is_found(self):
        self.e.user_counts = {row.user: 1000 for row in self.world.traffic.rows}
        self.assertEqual(self.kinds(), {"not evicted"})

    def test_an_untrained_version_is_found(self):
        self.change_version(loss=0.67)
        self.assertEqual(self.kinds(), {"worse version"})

    def test_a_lost_input_is_found(self):
        self.change_version(inputs=self.e.versions[9].inputs - {"slot"})
        self.assertEqual(self.kinds(), {"request refused"})

    def test_an_exit_without_a_fault_is_found(self):
        self.e.looks[5].code = 74
        self.assertEqual(self.kinds(), {"job fails"})

    def test_a_late_pass_is_found(self):
        self.holder["look"] = len(self.e.looks) - 1
        self.assertEqual(self.kinds(), {"falls behind"})

    def test_a_last_pass_without_a_version_is_found(self):
        del self.e.versions[max(self.e.versions)]
        self.assertEqual(self.kinds(), {"publishes no more"})

    def test_a_checkpoint_on_a_damaged_base_is_found(self):
        self.e.damages = [Damage("run/checkpoints/step-1/dense.h5", 5, {"run/checkpoints/step-2": False})]
        self.assertEqual(self.kinds(), {"built on damage"})

    def test_damage_needs_a_warning_that_names_its_checkpoint(self):
        self.e.damages = [Damage("run/checkpoints/step-1/dense.h5", 5, must_be_reported=True)]
        self.assertEqual(self.kinds(), {"damage unreported"})
        self.e.looks[5].warnings.append("run/checkpoints/step-1 is skipped")
        self.assertEqual(self.kinds(), set())


if __name__ == "__main__":
    BUILD = sys.argv.pop(1)
    unittest.main()
