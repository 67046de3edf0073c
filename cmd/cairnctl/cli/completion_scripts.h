#pragma once

#include <string_view>
#include <utility>

namespace cairn::ctl {

// Each script passes the unquoted words up to the cursor to `cairnctl completion offer`, and quotes the lines
// that it prints. Keys are other users' text, so no script evaluates an offer. Without one, files are
// offered.

// bash splits COMP_WORDS inside host:port and leaves quotes in, so the script splits the line itself. `kept`
// is the length of the part of the last word that readline does not replace.
inline constexpr std::string_view kBashCompletion =
    R"sh(# bash completion for cairnctl; made by `cairnctl completion bash`
__cairnctl() {
  local line=${COMP_LINE:0:COMP_POINT} words=() word='' started='' quote='' kept=0 opened=0 i c offer
  for (( i = 0; i < ${#line}; i++ )); do
    c=${line:i:1}
    if [[ -z $quote && $c == [[:space:]] ]]; then
      [[ -z $started ]] || words+=("$word")
      word='' started='' kept=0
      continue
    fi
    started=1
    if [[ $c == "$quote" ]]; then quote=''
    elif [[ -z $quote && $c == [\"\'] ]]; then quote=$c opened=${#word}
    elif [[ $c == \\ && $quote != \' ]]; then i=$((i + 1)); word+=${line:i:1}
    else
      word+=$c
      if [[ -z $quote && $COMP_WORDBREAKS == *"$c"* ]]; then
        kept=${#word}
        [[ $c != @ ]] || kept=$((kept - 1))
      fi
    fi
  done
  COMPREPLY=()
  while IFS= read -r offer; do
    [[ $offer != */ ]] || compopt -o nospace 2>/dev/null
    case $quote in
      # readline would merge a leading quote with the typed one.
      \') offer=${offer:opened}; [[ $offer != \'* ]] || continue; offer=${offer//\'/\'\\\'\'} ;;
      \") offer=${offer:opened}; [[ $offer != *[\"\$\`\\!]* ]] || continue ;;
      *) offer=${offer:kept}; [[ -z $offer ]] || printf -v offer %q "$offer" ;;
    esac
    COMPREPLY+=("$offer")
  done < <(eval "${COMP_WORDS[0]}"' completion offer -- "${words[@]:1}" "$word"' 2>/dev/null)
}
complete -o default -F __cairnctl cairnctl
)sh";

inline constexpr std::string_view kZshCompletion = R"sh(#compdef cairnctl
# zsh completion for cairnctl; made by `cairnctl completion zsh`
_cairnctl() {
  local -a typed offers
  typed=("${(@Q)words[2,CURRENT-1]}" "${(Q)PREFIX}")
  offers=(${(f)"$(eval "$words[1]"' completion offer -- "${typed[@]}"' 2>/dev/null)"})
  if (( ! $#offers )); then
    compset -P '--*='
    _files
    return
  fi
  compadd -S '' -- ${(M)offers:#*/}
  compadd -- ${offers:#*/}
  return 0
}
if [[ $funcstack[1] == _cairnctl ]]; then _cairnctl; else compdef _cairnctl cairnctl; fi
)sh";

inline constexpr std::string_view kFishCompletion =
    R"sh(# fish completion for cairnctl; made by `cairnctl completion fish`
function __cairnctl
    set -l words (commandline -opc)
    set -l word (commandline -ct | string unescape)
    set -l program (string replace -r '^~/' ~/ -- $words[1])
    set -e words[1]
    $program completion offer -- $words "$word" 2>/dev/null | string match -r '.+'
    or __fish_complete_path "$word"
end
complete -c cairnctl -f -a '(__cairnctl)'
)sh";

inline constexpr std::pair<std::string_view, std::string_view> kCompletionScripts[] = {
    {"bash", kBashCompletion}, {"zsh", kZshCompletion}, {"fish", kFishCompletion}};

}  // namespace cairn::ctl
