#!/bin/sh
# Prints the program's help as records with tabs between their fields, from which man.sh and
# commands_page.sh make their pages: help_records.sh PROGRAM
#
#   summary NAME TEXT      a line of the list of commands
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
        /^[a-z]+  +/ { split_at("subcommand", "  +"); next }
        { sub(/^ +/, ""); print "text", $0 }'
}

overview=$("$program" --help)
listed() { # KIND PATTERN: the indented lines of the overview whose first word matches
    printf '%s\n' "$overview" | awk -v OFS='\t' -v kind="$1" -v pattern="$2" '
        /^  / && $1 ~ pattern { name = $1; sub(/^ +[^ ]+ +/, ""); print kind, name, $0 }'
}

listed summary '^[a-z-]+$'
for command in $(listed summary '^[a-z-]+$' | cut -f2); do
    describe "$command"
    # The only subcommands with options of their own.
    [ "$command" != data ] || describe data cache
    [ "$command" != data ] || describe data synth
done
listed exit '^[0-9]+$'
