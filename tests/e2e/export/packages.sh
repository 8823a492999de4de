#!/usr/bin/env bash
# What gets installed, by packages and into a prefix: it works from any folder, without the
# source tree and without LD_LIBRARY_PATH.
. "${TOP:?}/tests/e2e/lib.sh"
: "${BUILD:?the build folder}"
if nm -D "$MTPS" | contains -E '__(asan|tsan)_init'; then skip "packages are made of builds without sanitizers"; fi
for tool in cpack dpkg-deb dpkg-shlibdeps; do
    command -v "$tool" >/dev/null || skip "$tool is not installed"
done
unset LD_LIBRARY_PATH MTPS_INFER_LIBRARY

expect_exit 0 "cpack makes packages" cpack -G DEB --config "$BUILD/CPackConfig.cmake" -B "$work/deb"
field() { dpkg-deb -f deb/"$1"_*.deb "$2"; }
for package in mtps libmtps-infer libmtps-infer-dev; do
    check "$package is there" test -s deb/${package}_*.deb
    same "with the version of the program" "$("$MTPS" --version)" "mtps $(field $package Version)"
    mkdir $package
    dpkg-deb -x deb/${package}_*.deb $package
    check "and a licence" test -s $package/usr/share/doc/$package/copyright
    check "and a changelog" gzip -t $package/usr/share/doc/$package/changelog.gz
done
for library in libopenmpi libhdf5 libopenblas libfyaml libjansson libarchive; do
    check "mtps depends on $library" grep -q "$library" <<<"$(field mtps Depends)"
done
check "libmtps-infer needs the C library alone" grep -qE '^libc6 [^,]*$' <<<"$(field libmtps-infer Depends)"
check "its development files need it in their version" grep -q 'libmtps-infer (= ' <<<"$(field libmtps-infer-dev Depends)"
check "and have the header" test -s libmtps-infer-dev/usr/include/mtps.h

# ---- the program, as the only one of its name
PATH=$work/mtps/usr/bin:$PATH
page=$(gzip -dc mtps/usr/share/man/man1/mtps.1.gz | sed 's/\\//g')
for command in $(mtps --help | sed -n 's/^  \([a-z-]*\) .*/\1/p'); do
    mtps "$command" --help | grep -oE -- '^ +(-., )?--[a-z-]+' | grep -oE -- '--[a-z-]+' |
        grep -vxE -- '--(help|usage)' >options || true
    missing=$(while read -r option; do grep -qF -- "$option" <<<"$page" || echo "$option"; done <options)
    same "mtps(1) has mtps $command and its options" "mtps $command:" "$(grep -oxF "mtps $command" <<<"${page//.SS /}" | sed -n 1p):$missing"
done
# shellcheck disable=SC2016 # the inner shell expands it
check "bash completes commands, options and keys" bash -c '
    . mtps/usr/share/bash-completion/completions/mtps
    compopt() { :; }
    complete_it() { COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); _mtps; echo "${COMPREPLY[*]}"; }
    [ "$(complete_it mtps ver)" = "verify-export version" ] && [ "$(complete_it mtps train --res)" = --resume ] &&
        [ "$(complete_it mtps train --set train.epo)" = train.epochs ] &&
        [ "$(complete_it mtps train -c census-b)" = census-best.yaml ]'

small_data
mkdir data && mv train.csv eval.csv data
expect_exit 0 "it drafts a configuration for one's own data" mtps init --data data/train.csv --eval data/eval.csv --label click like -o my.yaml
expect_exit 0 "and trains" mtps train -c my.yaml
check "leaving its run in the current folder" test -d runs/my/checkpoints
mkdir elsewhere && cd elsewhere
expect_exit 0 "an example trains by its name alone, from any folder" \
    mtps train kuairand-mmoe.yaml --set train.max_steps=2 --set data.eval=null
expect_exit 0 "or as the pages write it" mtps config check -c configs/census-mmoe.yaml
check "its data are found" grep -q ', 0 warnings' "$out"
cd ..
check "nothing was written beside the examples" test -z "$(find mtps -newer my.yaml -type f)"

# ---- into a prefix that moves afterwards
expect_exit 0 "it installs into a prefix" cmake --install "$BUILD" --prefix "$work/prefix"
mv prefix moved
PATH=$work/moved/bin:$PATH
hash -r
same "the program of that prefix runs" "$work/moved/bin/mtps" "$(type -P mtps)"
expect_exit 0 "and finds its examples" mtps config check kuairand-best.yaml
check "with their data" grep -q ', 0 warnings' "$out"
finish
