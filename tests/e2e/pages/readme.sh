#!/usr/bin/env bash
# The commands of a page, as they are printed: readme.sh PAGE (README.md, docs/NAME.md).
# All run in one shell and in the order of the page, in a folder that looks like the top
# of the tree. What a fenced block begins with says what happens to it:
#
#   ```sh                each command must succeed
#   ```sh background     its command goes on beside the rest of the page; the next block
#                        waits until it listens
#   ```sh untested       takes another machine, or builds the whole tree: each command's
#                        program must be there, no more (one below build/ need not)
#   ```console           as sh, of the lines that begin with "$ "; the others are output
#   ```yaml file=NAME    (or any other language) is written to NAME first
#
# Other blocks are read only: one that holds a command of mtps is an error. What a page
# takes for granted, such as files of one's own, is made by before() in pages/PAGE.sh;
# after() looks at what came out.
# shellcheck disable=SC2154,SC2016 # work, out: lib.sh; ./commands is written, not run here
page=${1:?the page, from the top of the tree}

# A server of the page has the port that is printed: a network of its own keeps it free.
if [ -z "${PAGE_ALONE:-}" ] && grep -q '^```[a-z]* background' "${TOP:?}/$page" &&
    unshare -rn ip link set lo up 2>/dev/null; then
    PAGE_ALONE=1 exec unshare -rn bash -c 'ip link set lo up && exec bash "$@"' page "$0" "$@"
fi
# shellcheck source=tests/e2e/lib.sh
. "$TOP/tests/e2e/lib.sh"

for entry in "$TOP"/*; do
    case "${entry##*/}" in
    build | runs) ;;
    *) ln -s "$entry" . ;;
    esac
done
mkdir -p build/release/bin bin
ln -s "$MTPS" build/release/bin/mtps
ln -s "$MTPS" bin/mtps
PATH=$work/bin:$PATH

# For before(): the shipped configurations read every 20th row of the logs, so that a page
# that trains takes seconds.
few_rows() {
    local file
    rm datasets
    mkdir -p datasets/kuairand-pure
    for file in "$TOP"/datasets/kuairand-pure/*; do
        case "${file##*/}" in
        log_*) zstd -dcq "$file" | awk 'NR == 1 || NR % 20 == 0' >"datasets/kuairand-pure/${file##*/}" ;;
        *) ln -s "$file" datasets/kuairand-pure ;;
        esac
    done
}
before() { :; }
after() { :; }
name=${page##*/}
# shellcheck source=/dev/null
[ ! -f "$TOP/tests/e2e/pages/${name%.md}.sh" ] || . "$TOP/tests/e2e/pages/${name%.md}.sh"

command_line() { # PLACE KIND: a command in $command becomes a line or more of ./commands
    local place
    printf -v place '%q' "$1 $(sed -E 's/ +#.*//; q' <<<"$command")"
    case "$2" in
    untested)
        local program
        program=$(sed -E 's/^([A-Z_]+=[^ ]* )*//; s/ .*//; q' <<<"$command")
        [[ "$program" == build/* ]] || printf 'check %s type %q\n' "$place" "$program"
        ;;
    background) printf '{ exec %s\n} </dev/null >background.log 2>&1 &\nchildren+=($!)\nuntil_true listens\n' "$command" ;;
    *) printf 'code=0\n{ %s\n} </dev/null >"$out" 2>"$err" || code=$?\nverdict "$code" %s "exit $code"\n' "$command" "$place" ;;
    esac >>commands
}

listens() { # the command has said its address
    grep -q 'http://' background.log
}

# From the page to ./commands and the files that it shows. A command ends where bash says
# that it is complete, so that it may go over several lines.
: >commands
kind='' prompt='' number=0 command=''
while IFS= read -r line || [ -n "$line" ]; do
    number=$((number + 1))
    case "$kind:$line" in
    :'```'*)
        kind=read prompt=''
        case "$line" in
        '```console'*) prompt='$ ' ;;&
        '```sh' | '```console') kind=run ;;
        '```sh '* | '```console '*) kind=${line#* } ;;
        *' file='*)
            kind=file file=${line##* file=}
            mkdir -p "$(dirname "$file")"
            : >"$file"
            ;;
        esac
        ;;
    *:'```')
        [ -z "$command" ] || verdict 1 "$page:$number: the command is complete" "$command"
        kind='' command=''
        ;;
    file:*) printf '%s\n' "$line" >>"$file" ;;
    read:*) [[ ! "$line" =~ ^(\$\ )?(mtps|mpirun|\./launch/[a-z]*\.sh)\  ]] || verdict 1 "$page:$number: commands stand in a block that runs" "$line" ;;
    run:* | background:* | untested:*)
        [ -n "$command" ] || first=$number
        [ -n "$command" ] || [[ "$line" == "$prompt"* ]] || continue
        [ -n "$command" ] || line=${line#"$prompt"}
        command+=${command:+$'\n'}$line
        if [[ -z "$line" || "$line" == '#'* ]] && [ "$first" = "$number" ]; then
            command=''
        elif [[ "$line" != *\\ ]] && [ -z "$(bash -n <<<"$command" 2>&1)" ]; then
            command_line "$page:$first:" "$kind"
            command=''
        fi
        ;;
    :*) ;;
    *) verdict 1 "$page:$number: a block is sh, sh background or sh untested" "$kind" ;;
    esac
done <"$TOP/$page"

before
set +eu
# shellcheck source=/dev/null
. ./commands
set -eu
after
finish
