#!/bin/sh
# Makes the manual page from what --help prints: man.sh PROGRAM VERSION >mtps.1
set -eu
export LC_ALL=C
records=$("$(dirname "$0")/help_records.sh" "$1")

cat <<ROFF
.\\" Made by cli/install/man.sh
.TH MTPS 1 "" "mtps $2" "User Commands"
.SH NAME
mtps \\- train, compare and serve multi-task recommendation models
.SH SYNOPSIS
.B mtps
.I COMMAND
.RI [ OPTION ]...
.SH DESCRIPTION
Trains multi-task recommendation models from raw log files and one YAML file, with embedding tables on MPI parameter
servers or in one process.
.PP
.nf
mtps init \\-\\-data 'train*.csv' \\-\\-label click buy \\-o my.yaml
mtps train my.yaml
mtps predict runs/my new.csv \\-o scores.csv
.fi
.PP
Set a configuration key with
.BR "\\-\\-set KEY=VALUE" ;
.B mtps config explain
describes all of them.
.SH COMMANDS
ROFF

printf '%s\n' "$records" | awk -F '\t' '
    function roff(text) {
        gsub(/\\/, "\\e", text); gsub(/-/, "\\-", text); gsub(/\047/, "\\(aq", text)
        return (text ~ /^\./ ? "\\&" : "") text
    }
    function item() { return ".TP\n.B " roff($2) "\n" roff($3) "\n" }
    $1 == "command" { print ".SS mtps " $2 }
    $1 == "example" && previous != $1 { print ".PP\nExample:" }
    $1 == "usage" || $1 == "example" { print ".nf\n" roff($2) "\n.fi" }
    $1 == "text" { print ".PP\n" roff($2) }
    $1 == "option" || $1 == "subcommand" { printf "%s", item() }
    $1 == "common" && !seen[$2]++ { common = common item() }
    $1 == "exit" { exits = exits item() }
    { previous = $1 }
    END {
        printf ".SH COMMON OPTIONS\nEvery command takes \\-q and \\-v, and most take \\-\\-json. The remaining options apply only to commands that read a configuration.\n%s", common
        printf ".SH EXIT STATUS\n%s", exits
    }'
cat <<'ROFF'
.SH FILES
.TP
.I PREFIX/share/mtps/configs
Example configurations:
.B mtps train kuairand\-mmoe.yaml
finds an example and its data by name, from any folder.
.TP
.I runs/NAME
The run directory, in the current folder: the configuration, metrics and checkpoints of a training run.
.TP
.I .cache/mtps
Prepared data, in the current folder
.RB ( data.cache ).
.SH SEE ALSO
.BR mtps_infer (3),
.BR mpirun (1)
ROFF
