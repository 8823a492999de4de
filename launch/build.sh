#!/usr/bin/env bash
# Configures (when needed) and builds: launch/build.sh DIR [cmake option...] [-- target...]
# Prints the compiler's messages only when the build fails. Uses the environment that
# launch/install.sh has made in build/env, if there is one; MTPS_ENV names another folder.
# Uses ccache if it is installed; an empty CMAKE_C_COMPILER_LAUNCHER turns that off.
set -euo pipefail
# The compiler's messages must be English. The locale is part of ccache's keys, so it is set in the usual way.
unset "${!LC_@}" LANGUAGE
export LANG=C.UTF-8
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
# shellcheck source=launch/conda.sh
. "$top/launch/conda.sh"
dir=${1:?directory to build in}
shift
case "$dir" in /*) ;; *) dir=$top/$dir ;; esac
options=()
while (($#)) && [ "$1" != -- ]; do options+=("$1") && shift; done
(($# == 0)) || set -- --target "${@:2}"

environment=${MTPS_ENV:-$top/build/env}
conda_use "$environment"
mkdir -p "$dir"
# CMake remembers the compiler and the libraries that it found first, even if it failed then.
packages=$(cat "$environment/mtps-packages" 2>/dev/null || true)
if [ ! -f "$dir/cmake_install.cmake" ] || [ "$packages" != "$(cat "$dir/mtps-packages" 2>/dev/null)" ]; then
    rm -rf "$dir"/{CMakeCache.txt,CMakeFiles,cmake_install.cmake}
    echo "$packages" >"$dir/mtps-packages"
    if command -v ninja >/dev/null; then options+=(-G Ninja); fi
fi

# With relative paths in its keys, ccache also serves other checkouts. The lists of headers then have
# relative paths too, which CMake's makefiles can misread. ccache fails if it cannot write to its folder.
launcher=''
if command -v ninja >/dev/null && cache=$(ccache --get-config cache_dir 2>/dev/null) &&
    mkdir -p "$cache" 2>/dev/null && [ -w "$cache" ]; then
    launcher=ccache
    export CCACHE_BASEDIR=$top CCACHE_NOHASHDIR=1
fi

log=$dir/build.log
{
    cmake -S "$top" -B "$dir" "-DCMAKE_C_COMPILER_LAUNCHER=${CMAKE_C_COMPILER_LAUNCHER-$launcher}" "${options[@]}" &&
        cmake --build "$dir" --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" "$@"
} >"$log" 2>&1 </dev/null || {
    grep -E -A 12 'error:|warning:|FAILED|CMake Error' "$log" | head -n 60 >&2 || tail -n 40 "$log" >&2
    printf 'error: build: %s: failed\nhint: the whole log is %s\n' "$dir" "$log" >&2
    exit 70
}
