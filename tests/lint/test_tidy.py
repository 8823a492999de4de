#!/usr/bin/env python3
"""tidy.py runs clang-tidy again after every change that can alter its findings, and after no other."""
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCES = {
    ".clang-tidy": "Checks: -*,clang-analyzer-core.DivideZero\nWarningsAsErrors: '*'\n",
    "tests/lint.h": "",
    "a/share.c": '#include "a/outer.h"\nint share(int n) { return n / (PARTS - SPARE); }\n',
    "a/outer.h": '#include "inner.h"\n',
    "a/inner.h": "#define PARTS 2\n",
    "a/unused.h": "",
}


class Passes(unittest.TestCase):
    def setUp(self):
        self.folder = Path(tempfile.mkdtemp()).resolve()
        self.addCleanup(shutil.rmtree, self.folder)
        self.calls = self.folder / "calls"
        program = self.folder / "clang-tidy"
        real = shutil.which("clang-tidy")
        program.write_text(f'#!/bin/sh\n[ "$1" = --version ] || : >"{self.calls}"\nexec "{real}" "$@"\n')
        program.chmod(0o755)
        self.assertEqual(self.lint(), "passed")

    def lint(self, changes=None, spare=0, nodes=100):
        """Checks share.c in a new checkout."""
        top = Path(tempfile.mkdtemp(dir=self.folder))
        command = f"cc -I{top} -DSPARE={spare} -o share.o -c {top}/a/share.c"
        entries = [{"directory": f"{top}/build", "command": command, "file": f"{top}/a/share.c"}]
        for name, text in (SOURCES | {"build/compile_commands.json": json.dumps(entries)} | (changes or {})).items():
            (top / name).parent.mkdir(exist_ok=True)
            (top / name).write_text(text)
        self.calls.unlink(missing_ok=True)
        env = dict(os.environ, XDG_CACHE_HOME=str(self.folder), PATH=f"{self.folder}:{os.environ['PATH']}")
        script = [sys.executable, Path(__file__).resolve().with_name("tidy.py"), "build", str(nodes), "a/share.c"]
        done = subprocess.run(script, cwd=top, env=env, capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, done.stderr), (int("Division by zero" in done.stdout), ""))
        return "failed" if done.returncode else "passed" if self.calls.exists() else "remembered"

    def test_a_pass_counts_in_another_checkout(self):
        self.assertEqual(self.lint({"a/unused.h": "int other;\n"}), "remembered")

    def test_a_fault_from_a_header_or_a_flag_is_found_every_time(self):
        for _ in range(2):
            self.assertEqual(self.lint({"a/inner.h": "#define PARTS 0\n"}), "failed")
        self.assertEqual(self.lint(spare=2), "failed")

    def test_other_checks_need_another_pass(self):
        self.assertEqual(self.lint(nodes=200), "passed")
        self.assertEqual(self.lint({".clang-tidy": "Checks: -*,bugprone-*\n"}), "passed")
        self.assertEqual(self.lint({"tests/lint.h": "int other;\n"}), "passed")


if __name__ == "__main__":
    if not shutil.which("clang-tidy"):
        print("skipped: clang-tidy is not installed")
        sys.exit(77)
    unittest.main()
