#!/bin/bash
# The page in a real browser: its scripts run to their end. Arguments: cairn-bench, cairnd. It is skipped without chromium.
set -u
browser=$(command -v chromium || command -v google-chrome) || { echo "skipped: there is no chromium here"; exit 77; }
folder=$(mktemp -d)
# Socket files need no free port.
(cd "$folder" && exec "$2" --name=n --data-dir=data --listen-client-urls=unix://client:0 --advertise-client-urls=unix://client:0 \
  --listen-peer-urls=unix://peer:0 --initial-advertise-peer-urls=unix://peer:0 --initial-cluster=n=unix://peer:0 >log 2>&1) &
server=$!
trap 'kill "$server"; wait "$server"; rm -rf "$folder"' EXIT

# The load fails until the member listens and leads.
until "$1" put --endpoints "unix://$folder/client:0" --total 2000 --warm-up 0 --html "$folder/page.html" >"$folder/text" 2>&1; do
  [ "$SECONDS" -lt 30 ] || { cat "$folder/text" "$folder/log"; exit 1; }
  sleep 0.2
done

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
want "the curve" 'class="run" d="M[^"]*L'
want "its table" '>p99\.99</th>'
exit $failed
