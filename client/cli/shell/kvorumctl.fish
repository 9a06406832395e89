# Completion of kvorumctl for fish: kvorumctl completion fish | source
function __kvorumctl_complete
    set -l program (string replace -r '^~/' $HOME/ -- (commandline -opc)[1])
    set -l answer ($program __complete (commandline -pc | string collect) 2>/dev/null)
    if test "$answer[1]" = files
        set -l word (commandline -tc)
        set -l flag (string match -r -- '^--[^=]*=' "$word")
        printf '%s\n' "$flag"(__fish_complete_path (string replace -r -- '^--[^=]*=' '' "$word"))
    else
        string join \n -- $answer[2..]
    end
end
complete -c kvorumctl -f -a '(__kvorumctl_complete)'
