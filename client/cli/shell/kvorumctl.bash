# shellcheck shell=bash
# Completion of kvorumctl for bash: source <(kvorumctl completion bash)
_kvorumctl() {
    local answer line
    COMPREPLY=()
    mapfile -t answer < <("${1/#\~\//$HOME/}" __complete "${COMP_LINE:0:COMP_POINT}" "$2" 2>/dev/null)
    if [[ ${answer[0]-} == files ]]; then
        compopt -o default
    fi
    for line in "${answer[@]:1}"; do
        line=${line%%$'\t'*}
        [[ ${answer[0]} == quoted* ]] || printf -v line %q "$line"
        COMPREPLY+=("$line")
    done
}
complete -F _kvorumctl kvorumctl
