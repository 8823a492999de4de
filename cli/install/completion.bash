# shellcheck shell=bash
# bash completion for mtps: commands, options and keys are those that the program prints.
_mtps() {
    local mtps=${COMP_WORDS[0]} command=${COMP_WORDS[1]} word=${COMP_WORDS[COMP_CWORD]}
    local before=${COMP_WORDS[COMP_CWORD - 1]} group='' examples
    COMPREPLY=()
    if ((COMP_CWORD == 1)) || { ((COMP_CWORD == 2)) && [ "$command" = help ]; }; then
        mapfile -t COMPREPLY < <(compgen -W "$("$mtps" --help 2>/dev/null | sed -n 's/^  \([a-z][a-z-]*\) .*/\1/p')" -- "$word")
    elif [ "$before" = --set ]; then
        compopt -o nospace
        [[ $word != *.* ]] || group=${word%.*}
        mapfile -t COMPREPLY < <(compgen -W "$("$mtps" config explain ${group:+"$group"} 2>/dev/null |
            sed -n "s/^    \([a-z_]*\) .*/${group:+$group.}\1/p")" -- "$word")
    elif [[ $word == -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W "$("$mtps" "$command" --help 2>/dev/null | grep -oE -- '^ +(-., )?--[a-z-]+' | grep -oE -- '--.*')" -- "$word")
    elif [[ $before == -c || $before == --config ]]; then
        examples=$(dirname "$(dirname "$(readlink -f "$(type -P "$mtps")")")")/share/mtps/configs
        mapfile -t COMPREPLY < <(compgen -f -- "$word"; cd "$examples" 2>/dev/null && compgen -f -- "$word")
    fi
}
complete -o default -F _mtps mtps
