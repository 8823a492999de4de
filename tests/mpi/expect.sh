#!/bin/sh
# expect.sh CODES LINE COMMAND...: run the command; it must exit with one of CODES
# (separated by |), and when LINE is not empty its output must match it.
codes=$1
line=$2
shift 2
# Jobs that run at the same time would race to create and remove one session folder.
OMPI_MCA_orte_tmpdir_base=$(mktemp -d)
export OMPI_MCA_orte_tmpdir_base
# launch/local.sh says why a crowded machine needs this.
export OMPI_MCA_orte_allowed_exit_without_sync=1
trap 'rm -rf "$OMPI_MCA_orte_tmpdir_base"' EXIT
out=$("$@" 2>&1)
code=$?
printf '%s\n' "$out"
case "|$codes|" in
*"|$code|"*) ;;
*)
    echo "exit code $code, expected $codes"
    exit 1
    ;;
esac
[ -z "$line" ] || printf '%s\n' "$out" | grep -q "$line" || {
    echo "no line matches: $line"
    exit 1
}
