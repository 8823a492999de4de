#!/usr/bin/env bash
# Provides what mtps needs, and installs nothing when it is there.
#
#   launch/install.sh            what it takes to build and run mtps
#   launch/install.sh test       also the tools of tests/run.sh
#   launch/install.sh extended   also those of tests/extended.sh: Slurm, Chromium, an S3 server, valgrind, NVRTC, linters
#   launch/install.sh thorough   also those of tests/thorough.sh: debootstrap, and PyTorch and the other oracles from conda-forge
#   launch/install.sh ccache     only the compiler cache, and only as root on Debian
#   launch/install.sh lint       only the tools of `tests/lint.sh --quick`, and only as root on Debian
#
# It takes the first of these that works, and otherwise says what is missing:
#
#   1. what CMake finds: the system's libraries, loaded modules, an active environment
#   2. Debian's packages, if it runs as root
#   3. an environment from conda-forge in build/env, if micromamba, mamba or conda is installed
#
# MTPS_USE_CONDA=1 goes straight to the third. Once build/env exists, it is used until you remove it.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=launch/conda.sh
. launch/conda.sh

debian_build=(
    gcc libc6-dev cmake ninja-build pkg-config
    libopenmpi-dev openmpi-bin
    libopenblas-pthread-dev
    libhdf5-dev
    libfyaml-dev libjansson-dev libarchive-dev zlib1g-dev
    libxxhash-dev libssl-dev libmicrohttpd-dev
    libcmocka-dev
    dpkg-dev file # cpack
)
debian_test=(
    hdf5-tools zstd lz4 xz-utils bzip2 procps strace curl jq iproute2 g++ make git
    python3 python3-numpy python3-pandas python3-zstandard python3-pip python3-setuptools python3-wheel
    python3-h5py python3-matplotlib python3-venv pipx
)
debian_lint=(clang-format mypy git pipx)
debian_extended=(
    dpkg-dev file chromium-headless-shell openssh-client openssl
    slurmctld slurmd slurm-client munge # without a configuration they start nothing
    "${debian_lint[@]}" clang-tidy shellcheck valgrind
)
# Elsewhere the tests' tools go into an environment of their own, build/tools, so that they cannot
# change the libraries of a build.
test_programs=(zstd lz4 xz bzip2 pgrep strace curl jq python3)
test_modules=(numpy pandas zstandard h5py matplotlib pyarrow)
conda_test=(
    zstd lz4-c xz bzip2 procps-ng strace curl jq
    python numpy pandas zstandard h5py matplotlib-base pyarrow pip setuptools
)
# An S3 server and its client. Debian has no SeaweedFS, and its rclone is too old.
conda_store=(rclone=1.73.3 seaweedfs=4.18)
# What the thorough tests compare mtps with. PyPI's PyTorch would bring gigabytes of CUDA.
conda_oracles=(
    python=3.12 pytorch-cpu=2.13 'libblas=*=*openblas' scikit-learn=1.9 python-duckdb=1.5
    scipy pandas pyarrow h5py pyyaml
)
ruff=0.17.5        # a linter
pyarrow=26.0.1     # reads Parquet
old_pyarrow=21.0.0 # works also with Debian's NumPy 1
onnxruntime=1.32.0 # scores exported ONNX models
tensorboard=2.22.0 # reads event files
openapi=0.9.0      # validates docs/openapi.yaml
kubernetes=1.37.0  # kubernetes-validate, for the manifests
nvrtc=12.9.86      # compiles the kernels of the card
mkdocs=1.6.1       # builds the manual as a site
mkdocs_theme=9.8.3 # Material for MkDocs
# What Python users combine mtps with. They have an environment of their own, build/python-ml, so that their many
# dependencies change no version for other tests. This SHAP is the last that works with Debian's NumPy 1.
python_ml=(scikit_learn==1.9.1 joblib==1.6.0 mlflow_skinny==3.17.2 shap==0.49.1 polars==2.1.0)

fail() { # what, hint
    printf 'error: install: %s\nhint: %s\n' "$1" "$2" >&2
    exit "${3:-70}"
}

# ---- Debian

debian_missing() { # PACKAGE...: prints those that are not installed
    comm -23 <(printf '%s\n' "$@" | sort -u) \
        <(dpkg-query -W -f '${db:Status-Abbrev} ${Package}\n' "$@" 2>/dev/null | sed -n 's/^ii  *//p' | sort -u)
}

debian_has() { [ -z "$(debian_missing "$@")" ]; }

is_debian() { command -v dpkg-query >/dev/null && command -v apt-get >/dev/null; }

may_install() { is_debian && [ "$(id -u)" = 0 ]; }

apt_get() { # its output is shown when it fails
    DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=120 -o Acquire::Retries=3 "$@" \
        >"$scratch/apt.log" 2>&1 </dev/null || {
        tail -n 20 "$scratch/apt.log" >&2
        fail "apt-get $1 failed" "the messages above say why, or try MTPS_USE_CONDA=1"
    }
}

debian_install() { # PACKAGE...
    local missing
    mapfile -t missing < <(debian_missing "$@")
    ((${#missing[@]})) || return 0
    echo "installing ${missing[*]}"
    apt_get update
    apt_get install -y --no-install-recommends "${missing[@]}"
}

# ---- compiler and libraries

# lacks [CMAKE-OPTION...]: prints what stands in the way of a build, one thing on each line.
lacks() {
    local log=$scratch/probe.log
    rm -rf "$scratch/probe"
    {
        command -v cmake >/dev/null || echo "cmake 3.25 or newer is missing"
        command -v ninja >/dev/null || command -v make >/dev/null || echo "ninja or make is missing"
        [ -n "${CC:-}" ] || [ -n "$(type -P cc gcc clang)" ] || echo "a C compiler is missing (gcc 11, clang 14 or newer)"
    } | grep . && {
        echo "without that, these were not looked for: pkg-config, MPI, HDF5, OpenBLAS, libfyaml," \
            "jansson, libarchive, zlib, libcrypto, xxHash"
        return
    }
    if command -v ninja >/dev/null; then set -- -G Ninja "$@"; fi
    cmake -S cmake/probe -B "$scratch/probe" "$@" >"$log" 2>&1 </dev/null ||
        sed -n 's/^  *- //p' "$log" | grep . ||
        sed -n '/^CMake Error/,/^\(--\|Call Stack\)/s/^  *//p' "$log" | xargs -d '\n' echo "CMake fails:"
}

provide_libraries() {
    local options=(-DMTPS_TESTS=OFF) missing packages hint
    [ -z "$group" ] || options=(-DMTPS_TESTS=ON)
    if ! conda_is_asked_for && [ ! -f build/env/mtps-packages ]; then
        if may_install && ! debian_has "${debian_build[@]}" && [ -n "$(lacks "${options[@]}" -DMTPS_SERVER=ON)" ]; then
            debian_install "${debian_build[@]}"
        fi
        conda_offer build/cmocka
        missing=$(lacks "${options[@]}")
        [ -n "$missing" ] || return 0
        # The tests' own library is no reason to give up the system's compiler and MPI.
        if [ -n "$group" ] && conda_program >/dev/null && [ -z "$(lacks -DMTPS_TESTS=OFF)" ]; then
            conda_make build/cmocka cmocka
            return
        fi
        printf 'mtps cannot be built with what is installed:\n  %s\n' "${missing//$'\n'/$'\n'  }" >&2
        hint="load modules that provide it, or put micromamba, mamba or conda on the PATH and run this again"
        if is_debian && ! debian_has "${debian_build[@]}"; then
            hint+="; or, as root: apt-get install $(debian_missing "${debian_build[@]}" | xargs)"
        fi
        conda_program >/dev/null || fail "something is missing (see above)" "$hint"
        if command -v mpicc >/dev/null; then
            echo "warning: mtps will use the Open MPI of conda-forge, not the MPI of $(command -v mpicc);" \
                "docs/start/install.md says how to keep that one" >&2
        fi
    fi
    mapfile -t packages < <(conda_packages)
    conda_make build/env "${packages[@]}"
}

# ---- the tools of the tests. A test whose tool is missing is skipped.

# Installing Debian's package would start a Prometheus server, so only this program is taken from it.
debian_promtool() {
    if command -v promtool >/dev/null || ! may_install; then return; fi
    apt_get update
    (cd "$scratch" && apt_get download prometheus)
    dpkg-deb --extract "$scratch"/prometheus_*.deb "$scratch/prometheus"
    install -D "$scratch/prometheus/usr/bin/promtool" /usr/local/bin/promtool
}

pypi_program() { # PROGRAM PACKAGE==VERSION [a module for the same environment]
    if command -v "$1" >/dev/null; then return; fi
    if [ "$(id -u)" = 0 ]; then export PIPX_HOME=/opt/pipx PIPX_BIN_DIR=/usr/local/bin; fi
    {
        pipx install --pip-args='--retries 1' "$2" &&
            { (($# == 2)) || pipx inject --pip-args='--retries 1' "${2%%=*}" "$3"; }
    } >/dev/null 2>&1 </dev/null ||
        echo "warning: ${*:2} could not be installed from PyPI; the tests that need it will be skipped"
}

# Installs into a virtual environment that also sees the modules of $python.
pypi_modules() { # FOLDER PACKAGE==VERSION...
    local package missing=0
    for package in "${@:2}"; do
        compgen -G "$1/lib/*/site-packages/${package/==/-}.dist-info" >/dev/null || missing=1
    done
    ((missing)) || return 0
    {
        "$python" -m venv --system-site-packages --without-pip "$1" &&
            "$1/bin/python" -m pip install --retries 1 --no-compile "${@:2}"
    } >/dev/null 2>&1 </dev/null ||
        echo "warning: ${*:2} could not be installed from PyPI; the tests that need it will be skipped"
}

pypi_module() { pypi_modules build/python "$1"; } # PACKAGE==VERSION

# mtps reads Parquet with the pyarrow of python3. Debian has no package of it.
provide_pyarrow() { # PYTHON VERSION
    if "$1" -c 'import pyarrow.parquet' 2>/dev/null; then return; fi
    PIP_BREAK_SYSTEM_PACKAGES=1 "$python" -m pip --python "$("$1" -c 'import sys; print(sys.executable)')" \
        install --retries 1 --only-binary :all: "pyarrow==$2" >/dev/null 2>&1 </dev/null ||
        echo "warning: pyarrow $2 could not be installed from PyPI for $1, so mtps cannot read Parquet with that Python"
}

# The tests write no bytecode, so they would compile these modules at each import. pip would compile far more.
compile_imports() {
    local module
    for module in pyarrow.{parquet,compute,pandas_compat} onnxruntime; do
        env -u PYTHONDONTWRITEBYTECODE build/python/bin/python -c "import $module" 2>/dev/null || true
    done
}

# tests/lib/store.py looks for them in this environment, and then on the PATH.
provide_store() {
    if conda_program >/dev/null; then
        conda_make build/store-tools "${conda_store[@]}" && return
    elif conda_is_made build/store-tools || { command -v rclone && command -v weed; } >/dev/null; then
        return
    fi
    echo "warning: rclone and SeaweedFS could not be installed from conda-forge; the tests that need them will be skipped"
}

missing_tools() {
    local name
    for name in "${test_programs[@]}"; do command -v "$name" >/dev/null || echo "$name"; done
    for name in "${test_modules[@]}"; do python3 -c "import $name" 2>/dev/null || echo "$name (for Python)"; done
}

provide_tools() {
    local wanted=("${debian_test[@]}") python=python3 missing
    [ "$group" = test ] || wanted+=("${debian_extended[@]}")
    [ "$group" != thorough ] || wanted+=(debootstrap) # makes the bare systems on which the packages are tested
    if conda_is_asked_for || [ -f build/tools/mtps-packages ]; then
        conda_make build/tools "${conda_test[@]}"
    elif may_install || debian_has "${debian_test[@]}"; then
        if may_install; then debian_install "${wanted[@]}"; fi
        python=/usr/bin/python3 # which Debian's modules are for
        pypi_module "pyarrow==$old_pyarrow"
        # The tests' python3. The user's own may have other modules, and hooks that slow every start.
        [ -x build/python/plain/bin/python3 ] || "$python" -m venv --without-pip build/python/plain
        provide_pyarrow build/python/plain/bin/python3 "$pyarrow"
        provide_pyarrow python3 "$old_pyarrow"
    elif missing=$(missing_tools) && [ -n "$missing" ]; then
        if conda_program >/dev/null; then
            conda_make build/tools "${conda_test[@]}"
        else
            echo "warning: the tests that need these will be skipped: ${missing//$'\n'/, }"
        fi
    fi
    if [ "$group" != test ]; then
        if conda_is_made build/tools; then python=build/tools/bin/python3; fi
        debian_promtool
        provide_store
        pypi_program ruff "ruff==$ruff"
        pypi_program mkdocs "mkdocs==$mkdocs" "mkdocs-material==$mkdocs_theme"
        pypi_module "onnxruntime==$onnxruntime"
        pypi_module "tensorboard==$tensorboard"
        pypi_module "openapi_spec_validator==$openapi"
        pypi_module "kubernetes_validate==$kubernetes"
        pypi_module "nvidia_cuda_nvrtc_cu12==$nvrtc"
        pypi_modules build/python-ml "${python_ml[@]}"
    fi
    if [ "$group" = thorough ]; then
        conda_make build/oracles "${conda_oracles[@]}" ||
            echo "warning: PyTorch could not be installed from conda-forge; the tests that need it will be skipped"
    fi
    compile_imports
}

group=${1:-}
[[ $group =~ ^(test|extended|thorough|ccache|lint)?$ ]] ||
    fail "$group: unknown package group" "launch/install.sh [test | extended | thorough | ccache | lint]" 64
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# It is in no other group, because a build that gains ccache compiles everything again.
if [ "$group" = ccache ]; then
    if may_install; then debian_install ccache; fi
    exit
fi
if [ "$group" = lint ]; then
    may_install || exit 0
    debian_install "${debian_lint[@]}"
    pypi_program ruff "ruff==$ruff"
    exit
fi
provide_libraries
[ -z "$group" ] || provide_tools
