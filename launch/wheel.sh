#!/usr/bin/env bash
# Makes a wheel that holds the program, the scoring library and the libraries that they need:
#
#   launch/wheel.sh [DIR]       writes it to DIR (default: build/wheel) and prints its path
#
# The wheel needs the glibc that it was compiled for, or a newer one. It is compiled with the
# system's libraries. If launch/install.sh takes them from conda-forge, or with MTPS_USE_CONDA=1, it
# is compiled for glibc 2.28 in an environment of its own. CMAKE_ARGS is passed to CMake.
set -euo pipefail
export LC_ALL=C
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
# shellcheck source=launch/conda.sh
. "$top/launch/conda.sh"
folder=$(realpath -m "${1:-$top/build/wheel}")
tools=(auditwheel==6.8.2 patchelf==0.19.3.0 wheel)

# The usual libarchive links to a library under the GPL. The usual libcurl and libxml2, which
# HDF5 and libarchive link to, need a newer libstdc++ than systems with glibc 2.28 have.
portable_packages() {
    conda_packages 'libarchive=libarchive=*=lgpl*' 'hdf5=hdf5=1.14.*=nompi*' |
        grep -vE '^(openmpi|openblas|cmocka)'
    printf '%s\n' 'libcurl<8.19' 'python>=3.10'
    case $(uname -m) in
    x86_64) printf '%s\n' sysroot_linux-64=2.28 'libxml2-16=2.15.4=hbdfff7e_*' ;;
    aarch64) echo sysroot_linux-aarch64=2.28 ;;
    esac
}

quietly() { # WHAT command...: its output is shown when it fails
    "${@:2}" >"$scratch/log" 2>&1 </dev/null && return
    tail -n 40 "$scratch/log" >&2
    printf 'error: wheel: %s failed\nhint: the messages above say why\n' "$1" >&2
    exit 70
}

conda_is_asked_for || conda_is_made "$top/build/env" || "$top/launch/install.sh" >&2
if conda_is_asked_for || conda_is_made "$top/build/env"; then
    mapfile -t packages < <(portable_packages)
    conda_make "$top/build/wheel-env" "${packages[@]}" >&2
    conda_use "$top/build/wheel-env"
fi

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
mkdir -p "$folder"
quietly "making a virtual environment" python3 -m venv "$scratch/tools"
PATH=$scratch/tools/bin:$PATH
quietly "installing ${tools[*]}" pip install --no-compile "${tools[@]}"
quietly compiling pip wheel --no-deps --wheel-dir "$scratch/plain" \
    --config-settings cmake.define.MTPS_SERVER=ON "$top"
python "$top/cmake/bundle_wheel.py" "$scratch"/plain/*.whl "$folder"
