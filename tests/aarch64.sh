#!/usr/bin/env bash
# Builds mtps for aarch64 on an x86-64 Debian system, and tests it under qemu with pages of 64 KiB:
# the unit tests of the code that differs there, and the golden digests.
#
#   tests/aarch64.sh [NATIVE-MTPS [cmake option...]]
#
# With the path of a native build of the same sources, both also share jobs and resume each other's
# runs. The script needs the packages gcc-aarch64-linux-gnu and qemu-user, but no root: it unpacks
# Debian's libraries for arm64 into build/aarch64/sysroot.
set -euo pipefail
export LC_ALL=C
native=${1:+$(realpath "$1")}
cd "$(dirname "${BASH_SOURCE[0]}")/.."
build=$PWD/build/aarch64
sysroot=$build/sysroot

libraries=(libc6-dev libopenmpi-dev libopenblas-pthread-dev libhdf5-dev libfyaml-dev libjansson-dev
    libarchive-dev zlib1g-dev libxxhash-dev libssl-dev libmicrohttpd-dev libcmocka-dev)
# Tests that limit virtual memory are left out, because qemu ignores that limit.
units=(gemm bf16 layer1 vec activation fmath optim row_init half exact_sum heap table
    threads base_hash base_rng bfloat16 values expr source_lines table_snapshot)

for program in aarch64-linux-gnu-gcc qemu-aarch64 apt-get; do
    command -v "$program" >/dev/null && continue
    echo "error: $program is missing" >&2
    echo "hint: apt-get install gcc-aarch64-linux-gnu qemu-user (on Debian, as root)" >&2
    exit 70
done

# apt keeps its lists and packages in a folder of our own, so the system gains no architecture.
make_sysroot() {
    local state=$build/apt new=$sysroot.new package link
    local apt=(apt-get -qq -o "Dir::State=$state" -o "Dir::State::status=$state/status" -o "Dir::Cache=$state"
        -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o Acquire::Retries=3)
    rm -rf "$new"
    mkdir -p "$state"/{lists,archives}/partial "$new"
    : >"$state/status"
    "${apt[@]}" update
    "${apt[@]}" install -y --download-only --no-install-recommends "${libraries[@]}"
    for package in "$state"/archives/{lib,zlib,nettle,linux-libc}*.deb; do dpkg-deb -x "$package" "$new"; done
    find "$new" -type l -lname '/*' | while read -r link; do ln -sfnr "$new$(readlink "$link")" "$link"; done
    ln -s openblas-pthread/libopenblas.so.0 "$new/usr/lib/aarch64-linux-gnu" # an installation would add it
    mv "$new" "$sysroot"
    rm -rf "$state"
}

[ -d "$sysroot" ] || make_sysroot
cmake -S . -B "$build" -G Ninja --toolchain cmake/aarch64-linux-gnu.cmake "-DCMAKE_SYSROOT=$sysroot" \
    -DMTPS_WERROR=ON "${@:2}" >/dev/null
cmake --build "$build" --target mtps "${units[@]/#/test_unit_}"
ctest --test-dir "$build" -j "$(nproc)" --output-on-failure --no-tests=error \
    -R "^unit\.($(IFS='|' && echo "${units[*]}"))\$"

emulated=$build/mtps-aarch64
printf '#!/usr/bin/env bash\nexec qemu-aarch64 -cpu neoverse-n1 -p 65536 -L %q %q "$@"\n' \
    "$sysroot" "$build/bin/mtps" >"$emulated"
chmod +x "$emulated"
export TOP=$PWD BUILD=$build
MTPS=$emulated bash tests/e2e/model/golden_digests.sh

# Open MPI's shared memory holds locks whose layout depends on the processor. Hosts use TCP anyway.
if [ -n "$native" ]; then
    OMPI_MCA_pml=ob1 OMPI_MCA_btl=tcp,self OMPI_MCA_btl_tcp_if_include=lo PMIX_MCA_gds=hash \
        MTPS=$native bash tests/e2e/model/mixed_processors.sh "$emulated"
fi
