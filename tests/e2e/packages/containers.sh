#!/usr/bin/env bash
# The steps of launch/apptainer.def give a system that trains. They run in chroots here, which
# needs neither a container engine nor a registry. launch/Dockerfile builds with the same commands.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/packages/common.sh"

# section N HEADING: the lines under a heading in the Nth stage of the definition.
section() {
    awk -v wanted="$1" -v heading="$2" '/^Bootstrap:/ { stage++ } /^[^ ]/ { inside = $0 == heading; next }
        inside && stage == wanted && NF' "$TOP/launch/apptainer.def"
}

# inside ROOT command...: runs it in that system, which sees the current folder as /mnt.
inside() {
    # shellcheck disable=SC2016 # the inner shell expands it
    unshare -m sh -c 'mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" && mount --bind . "$0/mnt" &&
        exec chroot "$0" env -i -C /mnt PATH=/usr/sbin:/usr/bin "$@"' "$@"
}

bare_debian build
bare_debian final
while read -r source destination; do
    mkdir -p "build$destination" && cp -r "$TOP/$source" "build$destination"
done < <(section 1 %files)
needed "the first stage builds the package" inside build sh -ec "$(section 1 %post | sed "s|{{ CMAKE_OPTIONS }}|$unoptimised|")"
while read -r file; do cp "build$file" "final$file"; done < <(section 2 '%files from build')
cp /etc/ssl/certs/ca-certificates.crt final/trusted.crt # this machine's way to reach PyPI
index=${PIP_INDEX_URL:-$("$(python_with pip)" -m pip config get global.index-url 2>/dev/null || true)}
printf '[global]\ncert = /trusted.crt\n%s\n' "${index:+index-url = $index}" >final/etc/pip.conf
needed "the second stage installs it" inside final sh -ec "$(section 2 %post)"
expect_exit 0 "its own test passes" inside final sh -ec "$(section 2 %test)"
check "it has no compiler" test ! -e final/usr/bin/gcc

reference_run
expect_exit 0 "it trains on three ranks" \
    inside final sh -c "$(section 2 %runscript)" run launch --hosts localhost --ranks-per-host 3 train -c small.yaml
same "to the digest of the build under test" "$(digest whole)" "$(digest runs/small)"
needed "its Python writes Parquet" inside final python3 -c \
    'from pyarrow import csv, parquet; parquet.write_table(csv.read_csv("train.csv"), "train.parquet")'
expect_exit 0 "and it trains on that" \
    inside final sh -c "$(section 2 %runscript)" run train -c small.yaml --set data.train=train.parquet --run-dir runs/parquet

same "the Dockerfile builds with the same commands" \
    "$(section 1 %post | sed 's/^ *//; s/ {{.*//' | grep -E '^(launch/|cpack)')" \
    "$(sed -nE 's/ -DCMAKE_BUILD_TYPE=Release//; s/^RUN (launch\/|cpack)/\1/p' "$TOP/launch/Dockerfile")"
finish
