# Shared by the tests of packages; sourced after tests/e2e/lib.sh.
# shellcheck shell=bash disable=SC2154 # work: lib.sh
unset LD_LIBRARY_PATH PYTHONPATH MTPS_PROGRAM MTPS_INFER_LIBRARY MTPS_PYTHON

# CMake options that compile quickly. The trained model must not depend on them.
export unoptimised='-DCMAKE_BUILD_TYPE=Debug -DCMAKE_C_FLAGS_DEBUG=-O0'

# needed SENTENCE command...: like expect_exit 0, for a step without which the rest cannot run.
needed() {
    expect_exit 0 "$@"
    [ "$code" = 0 ] || finish
}

# copy_sources FOLDER: the tree as a clone would have it, with uncommitted changes.
copy_sources() {
    mkdir "$1"
    git -C "$TOP" ls-files -z --cached --others --exclude-standard |
        tar -C "$TOP" -c --null --ignore-failed-read -T - | tar -C "$1" -x
}

# conda_program NAME: installs a program from conda-forge unless it is in PATH.
conda_program() {
    command -v "$1" >/dev/null && return
    command -v micromamba >/dev/null || skip "neither $1 nor micromamba is installed"
    needed "$1 is installed" micromamba create -y -q -p "$work/tools" -c conda-forge "$1"
    PATH=$PATH:$work/tools/bin
}

# bare_debian FOLDER: a root file system that has Python and none of the libraries of mtps.
# MTPS_BARE_ROOT can name one that was made earlier.
bare_debian() {
    [ "$(id -u)" = 0 ] || skip "a root file system is made by root"
    if [ -n "${MTPS_BARE_ROOT:-}" ]; then
        cp -a "$MTPS_BARE_ROOT" "$1"
    else
        command -v debootstrap >/dev/null || skip "debootstrap is not installed"
        needed "a minimal Debian is installed" debootstrap --variant=minbase --include=python3-venv bookworm "$1"
    fi
    cp -r /etc/apt/apt.conf.d "$1/etc/apt" # this machine's way to reach the packages
}

# The folder of small_data, and the run `whole` that the build under test has trained in it.
reference_run() {
    small_data
    needed "the build under test trains the reference" "$MTPS" train -c small.yaml --set run_dir=whole
}

# page.py, the example of docs/start/python.md, with the log.csv that it reads and use_python.py, which runs it.
python_example() {
    rows 1 4000 | sed '1s/like/buy/' | cut -d, -f2-7 >log.csv
    rows 4001 4500 | sed '1s/like/buy/' | cut -d, -f2-7 >later.csv
    awk '/^```/ && inside { exit } inside; /^```python/ { inside = 1 }' "$TOP/docs/start/python.md" >page.py
    cp "$TOP/tests/e2e/packages/use_python.py" .
}
