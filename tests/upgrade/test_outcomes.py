#!/usr/bin/env python3
"""Tests the judge of outcomes.py on written records, without any program."""

import math
import unittest
from types import SimpleNamespace

from intended import Price
from outcomes import PUBLISHED, REFUSED, Judge

LIKE = "predict: true AUC.like"


def record(auc=0.8, is_published=True, has_sound_input=True):
    facts = {"predict: true AUC.click": 0.7} | ({} if auc is None else {LIKE: auc})
    return SimpleNamespace(facts=facts, drawn={}, is_published=is_published, has_sound_input=has_sound_input)


def nights(*new_aucs):
    """The release has an AUC of 0.8 in each night."""
    return [(f"night {n}", record(), record(auc)) for n, auc in enumerate(new_aucs, 1)]


def faults(seeds, chains=(), prices=()):
    """Both lists have the steps of each training seed. A replay beyond their ends fails the test."""
    judge = Judge(lambda seed, own_chains: (chains if own_chains else seeds)[seed], prices)
    judge.judge(seeds[0])
    return judge.faults


def always(*_):
    return True


class Outcomes(unittest.TestCase):
    def test_a_loss_fails_if_it_is_large_and_repeats(self):
        for aucs_by_seed, n_faults in [
            ([0.8], 0), ([0.9], 0), ([0.791], 0), ([0.789] * 3, 1), ([0.6, 0.8, 0.8], 0),
            ([0.6, 0.6, 0.8, 0.8], 0), ([0.6, 0.8, 0.7, 0.7], 1), ([None] * 3, 1), ([math.nan] * 3, 1),
        ]:
            with self.subTest(aucs_by_seed):
                self.assertEqual(len(faults([nights(auc) for auc in aucs_by_seed])), n_faults)

    def test_a_loss_in_another_night_is_no_repeat(self):
        self.assertEqual(faults([nights(0.8, 0.6), nights(0.6, 0.8), nights(0.6, 0.8)]), [])

    def test_small_losses_fail_if_they_add_up(self):
        steps = nights(0.794, 0.794)
        self.assertEqual(faults([steps], [steps]), [])
        (fault,) = faults([steps], [nights(0.794, 0.788)] * 3)
        self.assertIn(f"night 2: {LIKE} falls from 0.800 to 0.788", fault)

    def test_only_a_verdict_that_became_wrong_fails(self):
        for is_sound, before, after, expected in [
            (True, True, False, [REFUSED]), (True, False, True, []), (True, False, False, []),
            (False, False, True, [PUBLISHED]), (False, True, False, []), (False, True, True, []),
        ]:
            with self.subTest((is_sound, before, after)):
                step = "night 1", record(0.8, before, is_sound), record(0.8, after, is_sound)
                self.assertEqual(faults([[step]]), [f"night 1: {name}" for name in expected])

    def test_a_price_covers_only_its_step_task_cause_and_size(self):
        for price, n_faults in [
            (Price("covers it", "night 1", LIKE, always, 0.03), 0),
            (Price("another step", "night 2", LIKE, always, 0.03), 1),
            (Price("another task", "night 1", ".*click", always, 0.03), 1),
            (Price("another cause", "night 1", LIKE, lambda *_: False, 0.03), 1),
            (Price("too small", "night 1", LIKE, always, 0.015), 1),
            (Price("no size", ".*", ".*", always), 1),
        ]:
            with self.subTest(price.reason):
                self.assertEqual(len(faults([nights(0.78)] * 3, prices=[price])), n_faults)

    def test_a_price_can_be_a_verdict(self):
        seeds = [[("night 1", record(), record(is_published=False))]]
        self.assertFalse(faults(seeds, prices=[Price("", "night 1", REFUSED, always)]))
        self.assertTrue(faults(seeds, prices=[Price("", "night 1", PUBLISHED, always)]))


if __name__ == "__main__":
    unittest.main()
