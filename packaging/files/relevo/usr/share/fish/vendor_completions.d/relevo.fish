# Completes the words and options of each program from the program's own tables. Each program's name links to this file.
function __relevo_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l found (relevo complete (string replace -r '.*/' '' -- $words[1]) $words[2..] "$current" 2>/dev/null)
    if test (count $found) -gt 0
        string join \n -- $found
    else
        __fish_complete_path "$current"
    end
end
complete -c (string replace -r '\.fish$' '' -- (status basename)) -f -a '(__relevo_complete)'
