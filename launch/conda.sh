# Environments from conda-forge, for the scripts that install, build and test. Sourced.
# shellcheck shell=bash

# Prints the first of micromamba, mamba and conda that is installed; fails if there is none. A
# shell that they have set up knows them as functions, and has their paths in these variables.
conda_program() {
    local name
    for name in micromamba mamba "${MAMBA_EXE:-}" conda "${CONDA_EXE:-}"; do
        if type -P "$name"; then return; fi
    done
    return 1
}

# conda_packages [NAME=OTHER]...: prints the packages of launch/environment.yml, one on each line,
# with OTHER in the place of NAME.
conda_packages() {
    local package change
    sed -n 's/^  - //p' "$(dirname "${BASH_SOURCE[0]}")/environment.yml" | while read -r package; do
        for change in "$@"; do
            if [ "${package%%[<=>]*}" = "${change%%=*}" ]; then package=${change#*=}; fi
        done
        echo "$package"
    done
}

# conda_is_made DIR: an environment was completed in this very place. One that was moved does not
# work, because its files contain their own paths.
conda_is_made() {
    [ -f "$1/mtps-packages" ] && [ "$(head -n 1 "$1/mtps-packages")" = "$(realpath "$1")" ]
}

# conda_make DIR PACKAGE...: makes an environment, unless it is there with these packages.
conda_make() {
    local dir program record
    dir=$(realpath -m "$1")
    shift
    record=$(printf '%s\n' "$dir" "$@")
    if conda_is_made "$dir" && [ "$(cat "$dir/mtps-packages")" = "$record" ]; then return; fi
    program=$(conda_program) || {
        printf 'error: install: %s cannot be made without micromamba, mamba or conda\n' "$dir" >&2
        printf 'hint: put one of them on the PATH\n' >&2
        return 70
    }
    echo "installing from conda-forge into $dir: $*"
    rm -rf "$dir"
    mkdir -p "${dir%/*}"
    "$program" create --yes --prefix "$dir" --override-channels --channel conda-forge "$@" \
        >"$dir.log" 2>&1 </dev/null || {
        tail -n 20 "$dir.log" >&2
        printf 'error: install: %s failed\nhint: the whole log is %s\n' "${program##*/}" "$dir.log" >&2
        return 70
    }
    echo "$record" >"$dir/mtps-packages"
}

# conda_use DIR: from here on, programs, compiler and libraries come from this environment, even
# if modules have named others. Does nothing if there is no such environment.
conda_use() {
    conda_is_made "$1" || return 0
    local dir
    dir=$(realpath "$1")
    export PATH=$dir/bin:$PATH CMAKE_PREFIX_PATH=$dir PKG_CONFIG_PATH=$dir/lib/pkgconfig
    export CC=$dir/bin/gcc
    [ -x "$CC" ] || CC=$dir/bin/clang
    unset CFLAGS CPPFLAGS LDFLAGS CPATH C_INCLUDE_PATH LIBRARY_PATH LD_LIBRARY_PATH
    unset HDF5_ROOT HDF5_DIR MPI_HOME MPI_ROOT I_MPI_ROOT
}

# conda_offer DIR: pkg-config also finds the libraries of this environment, after all others. Does
# nothing if there is no such environment.
conda_offer() {
    conda_is_made "$1" || return 0
    PKG_CONFIG_PATH=${PKG_CONFIG_PATH:+$PKG_CONFIG_PATH:}$(realpath "$1")/lib/pkgconfig
    export PKG_CONFIG_PATH
}

conda_is_asked_for() { [ "${MTPS_USE_CONDA:-0}" != 0 ]; }
