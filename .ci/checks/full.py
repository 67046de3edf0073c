"""`./dev test --full`: runs every stage of stages.toml, also after one has failed, and prints a table of the results."""

import argparse
import fnmatch
import pathlib
import sys

import results
import runner
import stages


def main(arguments: list[str], everything: list[stages.Stage], directory: pathlib.Path) -> int:
    parser = argparse.ArgumentParser(prog="./dev test --full", description=__doc__, allow_abbrev=False)
    parser.add_argument("names", nargs="*", metavar="STAGE", help="run only these; * matches any text")
    parser.add_argument("--resume", action="store_true", help="leave out the stages that have passed, on whichever commit")
    parser.add_argument("--list", action="store_true", help="run nothing, and print the table")
    options = parser.parse_intermixed_args(arguments)
    names = [stage.name for stage in everything]
    for pattern in options.names:
        if not fnmatch.filter(names, pattern):
            parser.error(f"there is no stage '{pattern}'; './dev test --full --list' names them")
    chosen = [stage for stage in everything if any(fnmatch.fnmatch(stage.name, pattern) for pattern in options.names or "*")]
    due = [] if options.list else [
        stage for stage in chosen if not options.resume or results.load(directory, stage.name).verdict != "passed"]
    # Otherwise --resume after an interruption would take an older run's results for this one's.
    for stage in due:
        results.path_of(directory, stage.name).unlink(missing_ok=True)
    interrupted = False
    try:
        for stage in due:
            results.save(directory, stage.name, runner.run(stage, directory))
    except KeyboardInterrupt:
        interrupted = True
    found = {stage.name: results.load(directory, stage.name) for stage in chosen}
    print(f"\n{results.table(found)}")
    if options.list:
        return 0
    failed = any(result.verdict == "failed" for result in found.values())
    if failed or interrupted:
        print("To run those that have not passed: ./dev test --full --resume")
    print(results.test_totals(list(found.values())))
    return 130 if interrupted else int(failed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:], stages.load(), stages.ROOT / "build/full"))
