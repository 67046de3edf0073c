// cairn-torture: injects faults into a cluster, and checks what its clients saw (docs/internals/torture.md).

#include "cmd/cairn-torture/verbs.h"

int main(int argc, char** argv) { return cairn::torture::Main(argc, argv); }
