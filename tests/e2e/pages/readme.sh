#!/usr/bin/env bash
# Runs the commands of a page as they are printed: readme.sh PAGE (README.md, docs/NAME.md).
# They run in one shell, in the order of the page, in a folder that looks like the top of the
# tree. The first line of a fenced block says how the block is treated:
#
#   ```sh                   Each command must succeed.
#   ```sh background        The command keeps running. The next block waits until it listens.
#   ```sh untested: REASON  For commands that need other machines or root, or that build the
#                           whole tree. They are checked without being run: the syntax, the
#                           program, the files of the tree that they name, and the options and
#                           configuration keys that they give to mtps.
#   ```console              Like sh, for the lines that begin with "$ ". The others are output.
#   ```yaml file=NAME       The block (in any language) is written to NAME before any command runs.
#
# Any other block is only text, and must not contain a command of mtps.
#
# One thing is not as printed: a server takes a free port, and its address stands in for the default
# address in the commands. The default port may belong to any other program on the machine.
#
# A page may have a script pages/PAGE.sh with two functions. before() makes what the page takes
# for granted, such as the reader's own files; it can call the functions under "for before()".
# after() checks the results. The file `printed` has the standard output of all commands.
# shellcheck disable=SC2154,SC2016 # work, out: lib.sh; ./commands is written, not run here
page=${1:?the page, from the top of the tree}

# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
unset MTPS_VERBOSE
if grep -q '^```sh background' "$TOP/$page"; then need_server; fi

# Only the sources are linked. What a reader of the pages has left at the top of the tree, such as my.yaml
# or bundles, is neither read nor overwritten.
ln -s "$TOP"/{*.md,CMakeLists.txt,cli,cmake,common,configs,data,datasets,docs,launch,model,ps,serve,tests,worker} .

# The mtps of a page is the program under test, plus the arguments that shorten has stored.
mkdir -p build/release/bin .shorten
cat >build/release/bin/mtps <<SCRIPT
#!/usr/bin/env bash
extra=()
[ ! -f "$work/.shorten/\${1:-}" ] || mapfile -t extra <"$work/.shorten/\$1"
exec "$MTPS" "\$@" "\${extra[@]}"
SCRIPT
chmod +x build/release/bin/mtps
PATH=$work/build/release/bin:$PATH

# ---- for before() ----

# shorten COMMAND ARGUMENT...: appends the arguments to every `mtps COMMAND` of the page.
shorten() {
    printf '%s\n' "${@:2}" >".shorten/$1"
}

shorten serve --port 0

# shrink OLD NEW: replaces a text in the commands of the page, where appending cannot make them small.
shrink() {
    local text
    text=$(<commands)
    check "the page has the text $1" grep -qF -e "$1" commands
    printf '%s\n' "${text//"$1"/"$2"}" >commands
}

# Leaves every 20th user in KuaiRand-Pure, so that a shipped configuration trains in a moment.
few_rows() {
    local file
    need zstd
    rm datasets
    mkdir -p datasets/kuairand-pure
    for file in "$TOP"/datasets/*; do
        [ -e "datasets/${file##*/}" ] || ln -s "$file" datasets
    done
    for file in "$TOP"/datasets/kuairand-pure/*; do
        case "${file##*/}" in
        log_* | user_*) zstd -dcq "$file" | grep -E '^(user_id|0|[0-9]*[02468]0),' >"datasets/kuairand-pure/${file##*/}" ;;
        *) ln -s "$file" datasets/kuairand-pure ;;
        esac
    done
}

# After few_rows: leaves the active users in the log of events.
few_events() {
    rm datasets/kuairand-pure/events.csv.zst
    active_events | zstd -q -o datasets/kuairand-pure/events.csv.zst
}

# Stands in for the reader's own project: train.csv, test.csv and my.yaml, with tasks click and buy.
own_data() {
    rows 1 4000 | sed '1s/like/buy/' | cut -d, -f1-7 >train.csv
    rows 4001 5000 | sed '1s/like/buy/' | cut -d, -f1-7 >test.csv
    cat >my.yaml <<YAML
version: 1
name: my
data: {train: train.csv, eval: test.csv, valid: {fraction: 10%}}
features:
  - {names: [user, item]}
  - {name: tags, split: " ", pool: mean}
  - {name: price, kind: dense, transform: [log1p, standardize]}
tasks: {click: {label: click}, buy: {label: buy}}
model: {type: mmoe, experts: {count: 2, own: 1, shared: 1, levels: 1, layers: [16]}, bottom: {layers: [16]}, towers: {layers: [8]}}
train: {batch_size: 128}
cluster: {threads: 1}
YAML
}

# A log with times, and a table of its users with the lists of videos that they watched and liked.
log_and_users() {
    awk 'BEGIN {
        print "user_id,video_id,city,time_ms,click,like"
        for (i = 0; i < 2000; i++)
            printf "%d,v%d,c%d,165%010d,%d,%d\n", i % 50, i % 37, i % 5, i * 9000, i % 37 < 15, i % 37 < 5
    }' >log.csv
    awk 'BEGIN {
        print "user_id,city,watched,liked"
        for (u = 0; u < 50; u++) printf "%d,c%d,v%d v%d v%d,v%d\n", u, u % 5, u % 5, 5 + u % 13, 20 + u % 17, u % 5
    }' >users.csv
}

# Makes `mpirun` the one of the program's MPI, which root may use too.
use_plain_mpirun() {
    find_mpirun
    ln -s "$mpirun_path" build/release/bin/mpirun
    export OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1
    [ "$mpi" = mpich ] || return 0
    # MPICH's mpirun looks for its daemon beside the link, and hangs without it.
    ln -s "${mpirun_path%/*}/hydra_pmi_proxy" build/release/bin
    sed -i 's/ --oversubscribe//' commands
}

# For after(): prints which of "table" and "tensor" the hot start of a run has loaded.
loaded_kinds() { # RUN
    grep -B 1 '"action": "loaded"' "$1/hot_start.json" | sed -n 's/.*"kind": "\(.*\)",/\1/p' | sort -u | paste -sd ' '
}

before() { :; }
after() { :; }
name=${page##*/}
# shellcheck source=/dev/null
[ ! -f "$TOP/tests/e2e/pages/${name%.md}.sh" ] || . "$TOP/tests/e2e/pages/${name%.md}.sh"

# ---- commands that are not run ----

# Programs that a page may name although this machine lacks them.
elsewhere='kubectl|micromamba|sbatch|srun|apt-get|ldconfig|pip|python3|cc'

# Prints one line for each thing that is wrong with a command.
faults_of() { # COMMAND
    local words word previous='' help='' program=''
    read -r -d '' -a words < <(sed -E 's/(^| +)#.*//; s/[\\"'\''()]//g' <<<"$1") || true
    for word in "${words[@]}"; do
        if [ -z "$program" ] && [[ ! "$word" =~ ^[A-Z_]+= ]]; then
            program=$word
            [[ "$program" =~ ^(build/|($elsewhere)$) ]] || type "$program" >/dev/null 2>&1 || echo "no program $program"
        fi
        if [[ "$word" =~ ^(\./)?(configs|datasets|launch|tests)/[a-z0-9_./-]+$ ]] && [ ! -e "$word" ]; then
            echo "no file $word"
        fi
        if [[ "$word" =~ ^(\&\&|\||\;)$ ]]; then
            help=''
        elif [ "$word" = launch/slurm.sh ]; then
            help=$("$MTPS" train --help)
        elif [[ "$previous" =~ (^|bin/)mtps$ && "$word" =~ ^[a-z-]+$ ]] || [[ -n "$help" && "$word" =~ ^(re)?train$ ]]; then
            help+=$("$MTPS" "$word" --help 2>/dev/null) || echo "no command mtps $word"
        elif [ -n "$help" ] && [[ "$word" == --?* ]]; then
            grep -qE -e "${word%%=*}([^a-z-]|\$)" <<<"$help" || echo "no option ${word%%=*}"
        elif [ -n "$help" ] && [[ "$previous" =~ ^--(set|vary)$ ]]; then
            [[ $word == vars.* ]] || "$MTPS" config explain "${word%%=*}" >/dev/null 2>&1 || echo "no key ${word%%=*}"
        fi
        previous=$word
    done
}

check_unrun() { # PLACE COMMAND
    local faults
    faults=$(faults_of "$2")
    verdict "${#faults}" "$1 (checked, not run)" "$faults"
}

# ---- from the page to ./commands and the files that it shows ----

command_line() { # PLACE KIND: appends the command in $command to ./commands
    local place first_line=${command%%$'\n'*} command=$command
    printf -v place '%q' "$1 ${first_line%%  #*}"
    if [ "$2" != untested ]; then
        command=${command//"$default_address"/'${address:?}'}
        if [[ $command =~ (localhost|127\.0\.0\.1):[0-9] ]]; then
            verdict 1 "$1 the only address is $default_address" "$command"
            return
        fi
    fi
    case "$2" in
    untested) printf 'check_unrun %s %q\n' "$place" "$command" ;;
    background) printf 'rm -f background.log\n{ exec %s\n} </dev/null >background.log 2>&1 &\nchildren+=($!)\nawait_server\n' "$command" ;;
    *) printf 'code=0\n{ %s\n} </dev/null >"$out" 2>"$err" || code=$?\ncat "$out" >>printed\nverdict "$code" %s "exit $code"\n' "$command" "$place" ;;
    esac >>commands
}

default_address=127.0.0.1:$(ARGP_HELP_FMT=rmargin=4000 "$MTPS" serve --help | sed -nE 's/.*--port=N .*\(default: ([0-9]+)\).*/\1/p')

# shellcheck disable=SC2034 # the commands of the page use it
await_server() { # sets `address` to the one that the background command prints
    until_true grep -qs 'http://' background.log
    address=$(grep -m 1 -oE '127\.0\.0\.1:[0-9]+' background.log) || { cat background.log && exit 1; }
}

# A command may span several lines: it ends where bash finds it complete.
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
        '```sh background') kind=background ;;
        '```sh untested: '?* | '```console untested: '?*) kind=untested ;;
        *' file='*)
            kind=file file=${line##* file=}
            mkdir -p "$(dirname "$file")"
            : >"$file"
            ;;
        '```sh '* | '```console '*)
            kind=wrong
            verdict 1 "$page:$number: a block is marked sh, sh background or sh untested: REASON" "$line"
            ;;
        esac
        ;;
    *:'```')
        [ -z "$command" ] || verdict 1 "$page:$number: the command is complete" "$command"
        kind='' command=''
        ;;
    file:*) printf '%s\n' "$line" >>"$file" ;;
    read:*) [[ ! "$line" =~ ^(\$\ )?(mtps|mpirun|\./launch/[a-z]*\.sh)\  ]] || verdict 1 "$page:$number: commands are in a block that runs" "$line" ;;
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
    esac
done <"$TOP/$page"

before
set +eu
# shellcheck source=/dev/null
. ./commands
set -eu
after
finish
