#compdef kvorumctl
# Completion of kvorumctl for zsh, after compinit: source <(kvorumctl completion zsh)
_kvorumctl() {
    local line name help typed="${(j: :)words[1,CURRENT-1]} $QIPREFIX$PREFIX"
    local -a answer described
    answer=(${(f)"$(${~words[1]} __complete $typed 2>/dev/null)"})
    if [[ $answer[1] == files ]]; then
        compset -P '--*='
        _files
        return
    fi
    for line in $answer[2,-1]; do
        name=${line%%$'\t'*} help=${line#*$'\t'}
        described+=("${${name//\\/\\\\}//:/\\:}${help:+:$help}")
    done
    _describe kvorumctl described
}
if [[ $funcstack[1] == _kvorumctl ]]; then
    _kvorumctl
else
    compdef _kvorumctl kvorumctl
fi
