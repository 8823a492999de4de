#compdef mtps
# zsh completion for mtps: commands and options are those that the program prints.
local -a found
if ((CURRENT == 2)) || [[ $CURRENT == 3 && $words[2] == help ]]; then
    found=(${(f)"$($words[1] --help 2>/dev/null | sed -n 's/^  \([a-z][a-z-]*\)  *\(.*\)/\1:\2/p')"})
    _describe command found
elif [[ $words[CURRENT] == -* ]]; then
    found=(${(f)"$(ARGP_HELP_FMT=rmargin=4000,opt-doc-col=80 $words[1] $words[2] --help 2>/dev/null |
        sed -nE 's/^ +(-., )?(--[a-z-]+)(=[^ ]*)? +(.*)/\2:\4/p')"})
    _describe option found
else
    _files
fi
