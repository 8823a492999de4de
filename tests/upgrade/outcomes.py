"""Judges whether the new program leaves a user worse off. Only a price of intended.py excuses that.

The judge knows each log's true probabilities, and which nights have broken input. It knows none of mtps's rules.
"""

from dataclasses import dataclass, field

MOST_AUC_LOSS, AUC_OF_GUESSING = 0.01, 0.5
N_OTHER_SEEDS, LEAST_REPEATS = 3, 2
REFUSED, PUBLISHED = "a sound night is now refused", "a broken night is now published"


@dataclass(frozen=True)
class Harm:
    """A worse outcome. Two harms are equal if they are of one step and one name, whatever their sizes."""

    step: str
    name: str  # REFUSED, PUBLISHED, or a fact such as "predict: true AUC.like"
    aucs: tuple = field(default=(), compare=False)  # the old and the new one

    @property
    def auc_loss(self):
        return self.aucs[0] - self.aucs[1] if self.aucs else 0

    def __str__(self):
        return f"{self.step}: {self.name}" + (" falls from {:.3f} to {:.3f}".format(*self.aucs) if self.aucs else "")


def true_aucs(record):
    return {name: auc for name, auc in record.facts.items() if ": true AUC." in name}


def harms_of(step, old, new):
    if old.is_published != new.is_published and old.is_published == old.has_sound_input:
        yield Harm(step, REFUSED if old.has_sound_input else PUBLISHED)
    for name, before in true_aucs(old).items():
        after = new.facts.get(name, AUC_OF_GUESSING)
        if not before - after <= MOST_AUC_LOSS:  # also true for NaN
            yield Harm(step, name, (before, after))


class Judge:
    """Judges one seed. `faults` then has a line for each worse outcome, and `remarks` one for each that is let pass.

    replay(training_seed, own_chains) takes both programs through the seed again, and yields (step, old, new).
    Training seed 0 is the scenario's own. With own_chains, the new program never takes over the old one's files."""

    def __init__(self, replay, prices):
        self.replay, self.prices = replay, prices
        self.faults, self.remarks = [], []

    def harms_without_price(self, steps, label):
        for step, old, new in steps:
            for harm in harms_of(step, old, new):
                if price := next((price for price in self.prices if price.covers(harm, old, new)), None):
                    self.remarks.append(f"{harm}{label}, which is a price: {price.reason}")
                else:
                    yield harm

    def harms_until(self, last_step, training_seed, own_chains):
        for step, old, new in self.replay(training_seed, own_chains):
            yield from harms_of(step, old, new)
            if step == last_step:
                return

    def fail_if_repeated(self, harms, own_chains, label):
        repeats = dict.fromkeys(harms, 0)
        for tried in range(N_OTHER_SEEDS):
            undecided = [harm for harm, n in repeats.items() if n < LEAST_REPEATS <= n + N_OTHER_SEEDS - tried]
            if not undecided:
                break
            for harm in repeats.keys() & set(self.harms_until(undecided[-1].step, tried + 1, own_chains)):
                repeats[harm] += 1
        for harm, n in repeats.items():
            if n >= LEAST_REPEATS:
                self.faults.append(f"{harm}{label}, and that repeats on {n} other training seeds")
            else:
                self.remarks.append(f"{harm}{label}, but not on most other training seeds")

    def judge(self, steps):
        """Takes the list of (step, old, new) in which each step began with equal models."""
        harms = list(self.harms_without_price(steps, ""))
        self.faults += [str(harm) for harm in harms if not harm.aucs]
        self.fail_if_repeated([harm for harm in harms if harm.aucs], False, "")
        # Those steps hide small losses that add up, and the later effects of a difference.
        if not self.faults and any(true_aucs(old) != true_aucs(new) for _, old, new in steps[:-1]):
            label = " in the new program's own chain"
            self.fail_if_repeated(list(self.harms_without_price(self.replay(0, True), label)), True, label)
