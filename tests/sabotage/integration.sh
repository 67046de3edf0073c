#!/bin/sh
# integration.sh FILE TEST: one test of tests/integration against the sabotage build's server.
root=$(cd "$(dirname "$0")/../.." && pwd)
export GRPC_ENABLE_FORK_SUPPORT=0 CAIRND="$root/build/sabotage/bin/cairnd" CAIRNCTL="$root/build/release/bin/cairnctl"
export PYTHONPATH="$root/tests/integration"
exec /usr/bin/python3 -B "$(find "$PYTHONPATH" -name "$1_test.py")" -k "$2"
