"""Runs the stages of stages.toml, also after one has failed, and prints a table of the results."""

import argparse
import fnmatch
import pathlib
import re
import sys

import results
import runner
import stages


def shard_of(text: str) -> tuple[int, int]:
    match = re.fullmatch(r"(\d{1,3})/(\d{1,3})", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(f"'{text}' is not K/N with K from 1 to N, such as 2/6")
    return int(match[1]), int(match[2])


def result_on(commit: str | None, directory: pathlib.Path, name: str) -> results.Result:
    """A result from another commit says nothing about this one. None accepts any commit."""
    result = results.load(directory, name)
    if commit is not None and result.commit not in ("", commit):
        return results.Result("not run", f"{result.verdict} on {result.commit}")
    return result


def main(arguments: list[str], everything: list[stages.Stage], directory: pathlib.Path, release: bool = False) -> int:
    """In a `release` check, whatever is skipped counts as failed."""
    command = "./dev test --release" if release else "./dev test --full"
    parser = argparse.ArgumentParser(prog=command, description=__doc__, allow_abbrev=False)
    parser.add_argument("names", nargs="*", metavar="STAGE", help="run only these; * matches any text")
    parser.add_argument("--resume", action="store_true", help="leave out the stages that have passed on this commit")
    parser.add_argument("--any-commit", action="store_true", help="with --resume or --list, accept results of other commits")
    parser.add_argument("--shard", type=shard_of, default=(1, 1), metavar="K/N", help="only part K of N parts of equal time")
    parser.add_argument("--list", action="store_true", help="run nothing, and print the table")
    options = parser.parse_intermixed_args(arguments)
    names = [stage.name for stage in everything]
    for pattern in options.names:
        if not fnmatch.filter(names, pattern):
            parser.error(f"there is no stage '{pattern}'; '{command} --list' names them")
    chosen = [stage for stage in everything if any(fnmatch.fnmatch(stage.name, pattern) for pattern in options.names or "*")]
    chosen = stages.shards(chosen, options.shard[1])[options.shard[0] - 1]

    def has_passed(result: results.Result) -> bool:
        return result.verdict == "passed" and not (release and result.skips)

    commit = None if options.any_commit else runner.describe_commit()
    found = {stage.name: result_on(commit, directory, stage.name) for stage in chosen}
    due = [] if options.list else [stage for stage in chosen if not options.resume or not has_passed(found[stage.name])]
    # Otherwise --resume after an interruption would take an older run's results for this one's.
    for stage in due:
        results.path_of(directory, stage.name).unlink(missing_ok=True)
    interrupted = False
    try:
        for stage in due:
            results.save(directory, stage.name, runner.run(stage, directory))
    except KeyboardInterrupt:
        interrupted = True
    found |= {stage.name: results.load(directory, stage.name) for stage in due}
    print(f"\n{results.table(found)}")
    if options.list:
        return 0
    failed = any(not has_passed(result) if release else result.verdict == "failed" for result in found.values())
    if failed or interrupted:
        print(f"To run those that have not passed: {command} --resume")
    print(results.test_totals(list(found.values())))
    return 130 if interrupted else int(failed)


if __name__ == "__main__":
    is_release = sys.argv[1] == "--release"
    sys.exit(main(sys.argv[2:], [stage for stage in stages.load() if not is_release or stage.name in stages.TABLE["release"]],
                  stages.ROOT / "build/full", is_release))
