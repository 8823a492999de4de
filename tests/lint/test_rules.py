#!/usr/bin/env python3
"""The rules of this folder refuse what they should and nothing else, and the helpers that they recommend can fail."""
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent

# Each of these succeeds although the commands a and b fail.
BLIND = [
    "cmp <(a) <(b)",
    "check 'equal' diff -u <(a | sort) \\\n    <(b $(seq 3) | awk '{ print int($1) }')",
    "for v in $(seq 2); do check 'equal' cmp -s /dev/null <(b); done",
    '[ "$(a)" = "$(b)" ]',
    '[[ $(a | sort) == "$(b "$(seq 1)")" ]]',
    'check "equal" test "$(a | wc -l)" -eq "$(b | wc -l)"',
    'check "not equal" test "$(a)" != "$(seq 3)"',
    'same "equal" "$(a | wc -l)" "$(b | grep -c x)"',
    'same "equal" "$(a | cksum)" "$(b | cksum)"',
    'same "equal" 0 "$(comm -3 <(a) <(b) | wc -l)"',
]
SOUND = [
    'same "equal" "$(a)" "$(b)"',
    'same "equal" "$(a) $(a)" "$(b) $(b)"',
    'same "equal" "$(a | checksum)" "$(b | checksum)"',
    'same "equal" 3 "$(b | wc -l)"',
    'same_count "equal" "$(a | wc -l)" "$(b | wc -l)"',
    'same_bytes "equal" <(a) <(b)',
]


def findings(rule, name, text):
    """Returns the lines of a file that the rule refuses."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, name)
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        done = subprocess.run([HERE / rule, path], capture_output=True, text=True, check=False)
    lines = [int(line.split(":")[1]) for line in done.stdout.splitlines()]
    assert (done.returncode, done.stderr) == (int(bool(lines)), ""), done
    return lines


def passes(case, a, b):
    """Runs a case as an end-to-end script, in which a and b are these commands."""
    script = f'. "$TOP/tests/e2e/lib.sh"\na() {{ {a}; }}\nb() {{ {b}; }}\n{case}\nverdict 0 end\nfinish'
    env = dict(os.environ, TOP=str(HERE.parent.parent), MTPS="unused")
    return subprocess.run(["bash", "-c", script], env=env, capture_output=True, check=False).returncode == 0


class Comparisons(unittest.TestCase):
    def test_those_that_pass_when_both_sides_fail_are_refused(self):
        for case in BLIND:
            with self.subTest(case):
                self.assertTrue(passes(case, "false", "false"))
                self.assertEqual(findings("comparisons.py", "t.sh", f"true \\\n true\n{case}\n"), [3])

    def test_the_helpers_pass_only_equal_output(self):
        for case in SOUND:
            with self.subTest(case):
                self.assertTrue(passes(case, "seq 3", "seq 3"))
                self.assertFalse(passes(case, "seq 3", "seq 4"))
                self.assertFalse(passes(case, "false", "false"))

    def test_a_reader_that_ends_before_its_writer_is_refused(self):
        for early, whole in ("grep -q 1", "contains 1"), ("head -n 1", "sed -n 1p"):
            with self.subTest(early):
                self.assertFalse(passes(f"a | {early}", "seq 1000000", "false"))
                self.assertTrue(passes(f"a | {whole}", "seq 1000000", "false"))
                self.assertEqual(findings("comparisons.py", "e2e/t.sh", f"a | {whole}\na | {early}\n"), [2])
        self.assertFalse(passes("a | contains x", "seq 3", "false"))

    def test_draws_without_a_fixed_seed_are_refused(self):
        draws = [f"awk 'BEGIN {{ {seed}\n    print rand() }}' >a.csv\n" for seed in ("srand(1)", "", "srand()")]
        self.assertEqual(findings("comparisons.py", "t.sh", "".join(draws)), [3, 5])

    def test_helpers_comments_and_files_are_allowed(self):
        others = ["# cmp <(a) <(b)", "cmp a.csv b.csv", "paste <(a) <(b)", '[ "$(a)" = 3 ]', "a || sha256sum -c sums"]
        self.assertEqual(findings("comparisons.py", "t.sh", "\n".join(SOUND + others)), [])


class Scraps(unittest.TestCase):
    WHOLE = '    "the checkpoint was trained with other settings, and so it cannot "\n'

    def test_a_few_words_inside_a_message_are_refused(self):
        self.assertEqual(findings("scraps.py", "t.c", f'{self.WHOLE}    "replace the "\n    "newer one");\n'), [2])

    def test_whole_lines_and_short_ends_are_allowed(self):
        text = f'{self.WHOLE}{self.WHOLE}    "be used");\n    "a: 1\\n"\n    "b: 2\\n";\n'
        self.assertEqual(findings("scraps.py", "t.c", text), [])


if __name__ == "__main__":
    unittest.main()
