#!/usr/bin/env bash
# Runs a command on N ranks of this machine: launch/local.sh N command...
#
# Works with every supported MPI, as root (containers), and with more ranks than cores. Signals
# to this script reach every rank. It is `mtps launch --local N command...`, which knows the
# mpirun of its own MPI. That mtps is the one in the command, else $MTPS, else the release
# build of this tree, else the one in PATH.
set -euo pipefail
ranks=${1:?the number of ranks is missing; usage: launch/local.sh N COMMAND...}
shift
program=${MTPS:-$(dirname "$0")/../build/release/bin/mtps}
[ -x "$program" ] || program=mtps
for word in "$@"; do
    if [ "${word##*/}" = mtps ] && [ -x "$(type -P -- "$word")" ]; then
        program=$word
        break
    fi
done
exec "$program" launch --local "$ranks" "$@"
