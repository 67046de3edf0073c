#!/bin/bash
# The page in a real browser: its scripts run to their end. Argument: cairn-bench. Where this machine has no chromium it is skipped.
set -u
browser=$(command -v chromium || command -v google-chrome) || { echo "skipped: there is no chromium here"; exit 77; }
folder=$(mktemp -d)
exec 3< <(exec "$1" echo --port 0 2>&1)
server=$!
trap 'kill "$server"; rm -rf "$folder"' EXIT

read -r -t 30 line <&3 || { echo "the server says nothing"; exit 1; }
"$1" put --endpoints "${line##* }" --total 2000 --warm-up 0 --html "$folder/page.html" >/dev/null || exit 1

# Chromium has no sandbox for root, and says so instead of starting.
[ "$(id -u)" -eq 0 ] && unsafe=--no-sandbox || unsafe=
page=$("$browser" --headless $unsafe --disable-gpu --disable-background-networking --no-first-run --user-data-dir="$folder/browser" --virtual-time-budget=3000 --dump-dom \
  "file://$folder/page.html" 2>"$folder/stderr") || {
  cat "$folder/stderr"
  grep -q 'No usable sandbox' "$folder/stderr" && { echo "skipped: chromium has no usable sandbox here"; exit 77; }
  exit 1
}

failed=0
# want WORDS PATTERN: what the drawn page has to contain, as chromium writes it. The data are in it, too: words of theirs prove nothing.
want() { grep -qE -- "$2" <<<"$page" || { echo "the page lacks $1: $2"; failed=1; }; }
want "its headline" '<h1>put: '
want "the curve" 'class="run run-0" d="M[^"]*L'
want "its table" '>p99\.99</th>'
exit $failed
