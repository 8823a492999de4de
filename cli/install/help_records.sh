#!/bin/sh
# Prints the program's help as records with tabs between their fields, from which man.sh and
# commands_page.sh make their pages: help_records.sh PROGRAM
#
#   group TITLE            the commands that follow belong to this group
#   command NAME           the records that follow describe this command
#   usage LINE             a way to call it
#   text TEXT              a paragraph
#   option FLAGS TEXT      an option of its own
#   common FLAGS TEXT      an option that many commands share
#   subcommand NAME TEXT
#   example LINE
#   exit CODE TEXT         an exit code of the program
set -eu
export LC_ALL=C ASAN_OPTIONS=detect_leaks=0
export ARGP_HELP_FMT=rmargin=4000,opt-doc-col=80 # one line for each option
program=$1

describe() { # COMMAND [SUBCOMMAND]
    printf 'command\t%s\n' "$*"
    help=$("$program" "$@" --help)
    printf '%s\n' "$help" | awk -v OFS='\t' '
        function split_at(kind, gap,    first) {
            sub(/^ +/, "")
            match($0, gap)
            first = substr($0, 1, RSTART - 1)
            print kind, first, substr($0, RSTART + RLENGTH)
        }
        sub(/^(Usage: |  or:  )/, "") { print "usage", $0; next }
        /^ *-.*(Give this help list|Give a short usage message)$/ || /^Mandatory or optional/ { next }
        /^ Common options:/ { section = "common"; next }
        /^Examples?:$/ { section = "example"; next }
        /^ *$/ { section = ""; next }
        section == "example" { sub(/^ +/, ""); print "example", $0; next }
        /^ +-/ { split_at(section ? section : "option", "   +"); next }
        /^[a-z]+(, [a-z]+)?  +/ { split_at("subcommand", "  +"); next }
        { sub(/^ +/, ""); print "text", $0 }'
}

overview=$("$program" --help)
printf '%s\n' "$overview" | while read -r first rest; do
    case "$first $rest" in
    "Exit codes:") ;;
    *:) printf 'group\t%s\n' "$first ${rest%:}" ;;
    [0-9]*) printf 'exit\t%s\t%s\n' "$first" "$rest" ;;
    "data "*) describe data; describe data cache; describe data synth ;; # subcommands with options of their own
    [a-z]*) describe "$first" ;;
    esac
done
