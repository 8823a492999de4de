#!/usr/bin/env bash
# launch/install.sh on systems that lack something. Its PATH has a few programs and no apt-get, and
# its conda is a script that records how it was called, so nothing is installed.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
need cmake ninja pkg-config
mkdir tree bin
cp -r "$TOP/launch" "$TOP/cmake" tree

offer() { # PROGRAM...: puts those that this machine has on the PATH of install
    local program
    for program in "$@"; do
        if type -P "$program" >/dev/null; then ln -s "$(type -P "$program")" bin; fi
    done
}

# shellcheck disable=SC2317 # called through expect_exit
install() { # [VARIABLE=VALUE...]
    env -u MAMBA_EXE -u CONDA_EXE -u MTPS_USE_CONDA PATH="$work/bin" "$@" tree/launch/install.sh
}

offer bash cat comm dirname grep head id mkdir mktemp realpath rm sed sh sort tail uname xargs echo
expect_error 70 'something is missing' "without a compiler and without conda, nothing can be done" install CC=
check "it names CMake" grep -q 'cmake 3.25 or newer is missing' "$err"
check "and the compiler" grep -q 'a C compiler is missing' "$err"
check "and says what to do" grep -q '^hint: .*micromamba, mamba or conda' "$err"

offer ninja as ld
ln -s "$(sed -n 's/^CMAKE_COMMAND:INTERNAL=//p' "$BUILD/CMakeCache.txt")" bin/cmake
compiler=$(sed -n 's/^set(CMAKE_C_COMPILER "\(.*\)")$/\1/p' "$BUILD"/CMakeFiles/*/CMakeCCompiler.cmake | tail -n 1)
cat >bin/pkg-config <<SCRIPT
#!/bin/sh
case "\$*" in *libfyaml* | *libxxhash* | *libmicrohttpd*) exit 1 ;; esac
PATH='$PATH' exec pkg-config "\$@"
SCRIPT
chmod +x bin/pkg-config
expect_error 70 'something is missing' "CMake looks for the libraries" \
    install CC="$compiler" PKG_CONFIG="$work/bin/pkg-config" CFLAGS=-ffast-math
same "it names all that are missing, but not the optional one" "libfyaml libxxhash" \
    "$(grep -oE 'lib(fyaml|xxhash|microhttpd|archive)' "$err" | xargs)"
check "and refuses a flag that changes results" grep -q 'the flag -ffast-math changes' "$err"

cat >bin/mamba <<SCRIPT
#!/bin/sh
echo "\$*" >>"$work/calls"
mkdir -p "\$4"
[ ! -e "$work/offline" ] || { echo 'no network' && exit 1; }
SCRIPT
chmod +x bin/mamba
# This copy of the tree sees the whole PATH, but for a user who is not root. Its tools come from conda.
cp -r tree modules
mkdir -p modules/build/tools user && touch modules/build/tools/mtps-packages
ln -s ../bin/mamba user/micromamba
printf '#!/bin/sh\necho 1000\n' >user/id && chmod +x user/id
sed -i 's/[*]libfyaml[*] | [*]libxxhash[*] | [*]libmicrohttpd[*]/*cmocka*/' bin/pkg-config
expect_exit 0 "a system that lacks only cmocka" env MTPS_USE_CONDA=0 PATH="$work/user:$PATH" \
    PKG_CONFIG="$work/bin/pkg-config" CC="$compiler" modules/launch/install.sh test
check "keeps its compiler and its MPI" test ! -e modules/build/env
check "and gets cmocka alone" grep -q 'build/cmocka .* cmocka$' calls

rm bin/cmake calls
touch offline
expect_error 70 'mamba failed' "a conda program that fails" install
check "has its messages shown" grep -q 'no network' "$err"
rm offline calls
expect_exit 0 "what it left behind is not taken for an environment" install
check "conda-forge is the only channel" grep -q -e '--prefix .*/tree/build/env --override-channels --channel conda-forge gcc ' calls
check "patterns reach it as they are written" grep -qF ' hdf5=*=nompi* ' calls
expect_exit 0 "a second run" install
same "installs nothing" 1 "$(wc -l <calls)"
echo '  - another' >>tree/launch/environment.yml
expect_exit 0 "a new dependency" install
check "is installed" grep -q ' another$' calls
mv tree moved && ln -s moved tree
expect_exit 0 "a tree that was moved" install
check "gets a new environment" grep -q '/moved/build/env' calls
finish
