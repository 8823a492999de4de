#!/usr/bin/env bash
# CTest starts every test through this script. It turns off what slows the start of many short processes, and ends the
# test's output with its CPU time, which tests/summary.py reads. A process that nobody waits for is not counted.
top=${BASH_SOURCE[0]%/tests/lib/*}

# NumPy would start a spinning thread for each core.
export OPENBLAS_NUM_THREADS=1
# Each rank of Open MPI would load the libraries of Omni-Path and TrueScale, which measure the clock when they start.
export OMPI_MCA_mtl=^ofi,psm,psm2
# launch/install.sh makes this Python, which has only the standard library and pyarrow. python_with finds those with modules.
if [ -x "$top/build/python/plain/bin/python3" ]; then PATH=$top/build/python/plain/bin:$PATH; fi

# Syncing, creating and deleting files cost far less in memory. A container's /dev/shm is often tiny, or runs no programs.
has_room_in_memory() {
    local type blocks block_size
    read -r type blocks block_size < <(stat -f -c '%T %a %S' /dev/shm 2>/dev/null) &&
        [[ $type = tmpfs && -w /dev/shm ]] && ((blocks * block_size >= 4 << 30)) &&
        ! grep -q '^[^ ]* /dev/shm .*noexec' /proc/self/mounts
}
if [ -z "${TMPDIR:-}${MTPS_TEST_ON_DISK:-}" ] && has_room_in_memory; then export TMPDIR=/dev/shm; fi

# An argument new+A..B means the seeds from A to B after the first one that tests/thorough.sh has drawn.
words=()
for word; do
    if [[ $word =~ ^new\+([0-9]+)\.\.([0-9]+)$ ]]; then
        first=${MTPS_FIRST_SEED:-10000}
        word=$((first + BASH_REMATCH[1]))..$((first + BASH_REMATCH[2]))
        echo "new seeds: $word"
    fi
    words+=("$word")
done

code=0
"${words[@]}" || code=$?
# shellcheck source=tests/lib/cpu_time.sh
. "$top/tests/lib/cpu_time.sh"
read_cpu_time
printf '\nCPU time: %d.%02d s\n' $((cpu_ticks / 100)) $((cpu_ticks % 100))
exit "$code"
