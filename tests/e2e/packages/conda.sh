#!/usr/bin/env bash
# The conda recipe builds, and its packages work in a new environment: conda.sh [MPI].
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/packages/common.sh"
mpi=${1:-openmpi}
command -v micromamba >/dev/null || skip "micromamba is not installed"
conda_program rattler-build

needed "rattler-build builds and tests the packages" env CMAKE_OPTIONS="$unoptimised" \
    rattler-build build --recipe "$TOP/launch/conda" --variant mpi="$mpi" --output-dir channel --package-format conda:1
needed "they install into a new environment" \
    micromamba create -y -q -p "$work/env" --override-channels -c "$work/channel" -c conda-forge mtps-python
reference_run

user() { PATH=$work/env/bin:/usr/bin:/bin "$@"; }
expect_exit 0 "the program runs" user mtps --version
same "and has the version of the sources" "$("$MTPS" --version)" "$(cat "$out")"
same "only glibc is loaded from outside the environment" none \
    "$(ldd env/bin/mtps | grep -vE "=> $work/env/|vdso|ld-linux|lib(c|m|dl|rt|pthread|resolv|util)\.so" || echo none)"
if [ "$mpi" = nompi ]; then
    expect_exit 0 "it trains" user mtps train -c small.yaml
else
    expect_exit 0 "it trains on three ranks" user mtps launch --local 3 mtps train -c small.yaml
fi
same "to the digest of the build under test" "$(digest whole)" "$(digest runs/small)"
python_example
expect_exit 0 "docs/start/python.md trains; Python, the library, the command and the server give the same scores" \
    user python use_python.py
finish
