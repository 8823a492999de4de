#!/usr/bin/env python3
"""shell.py runs shellcheck again after every change that can alter its findings, and after no other."""
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCES = {
    "a/greet.sh": '. "${TOP:?}/a/outer.sh"\necho "$name"\n',
    "a/outer.sh": '# shellcheck source=b/inner.sh\n. "$1"\n',
    "b/inner.sh": "name=world\n",
    "a/unused.sh": "",
}


class Passes(unittest.TestCase):
    def setUp(self):
        self.folder = Path(tempfile.mkdtemp()).resolve()
        self.addCleanup(shutil.rmtree, self.folder)
        self.calls = self.folder / "calls"
        program = self.folder / "shellcheck"
        real = shutil.which("shellcheck")
        program.write_text(f'#!/bin/sh\n[ "$1" = --version ] || : >"{self.calls}"\nexec "{real}" "$@"\n')
        program.chmod(0o755)
        self.assertEqual(self.lint(), "passed")

    def lint(self, changes=None):
        """Checks greet.sh in a new checkout."""
        top = Path(tempfile.mkdtemp(dir=self.folder))
        for name, text in (SOURCES | (changes or {})).items():
            (top / name).parent.mkdir(exist_ok=True)
            (top / name).write_text(text)
        self.calls.unlink(missing_ok=True)
        env = dict(os.environ, XDG_CACHE_HOME=str(self.folder), PATH=f"{self.folder}:{os.environ['PATH']}")
        script = [sys.executable, Path(__file__).resolve().with_name("shell.py"), "a/greet.sh"]
        done = subprocess.run(script, cwd=top, env=env, capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, done.stderr), (int("not assigned" in done.stdout), ""))
        return "failed" if done.returncode else "passed" if self.calls.exists() else "remembered"

    def test_a_pass_counts_in_another_checkout(self):
        self.assertEqual(self.lint({"a/unused.sh": "other=1\n"}), "remembered")

    def test_a_fault_in_any_sourced_file_is_found_every_time(self):
        for file in "b/inner.sh", "b/inner.sh", "a/outer.sh":
            self.assertEqual(self.lint({file: "other=1\n"}), "failed")

    def test_a_function_that_the_script_does_not_name_causes_no_finding(self):
        self.assertEqual(self.lint({"b/inner.sh": "choose() {\n    name=world\n}\n"}), "passed")


if __name__ == "__main__":
    if not shutil.which("shellcheck"):
        print("skipped: shellcheck is not installed")
        sys.exit(77)
    unittest.main()
