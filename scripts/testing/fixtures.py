#!/usr/bin/env python3
"""Balances the integration fixtures between lanes, by the times in fixture-times.txt.

usage: fixtures.py lanes GROUP COUNT   print one test filter per lane; every test matches exactly one
       fixtures.py slowest             print the ten slowest fixtures of the last run
       fixtures.py record              update fixture-times.txt from the last run
       fixtures.py check               fail if a fixture of --all ran without a recorded time
"""
import collections
import pathlib
import sys
import xml.etree.ElementTree as xml

ROOT = pathlib.Path(__file__).resolve().parents[2]
TIMES = ROOT / "scripts/testing/fixture-times.txt"
ALL_TIER = ("component", "cluster", "quiet")
GROUPS = (*ALL_TIER, "long")

# Seconds, set-up included, by group and fixture class.
Times = dict[tuple[str, str], float]


def sources() -> dict[str, pathlib.Path]:
    """The files of the integration fixtures, by class name."""
    return {path.stem: path for path in sorted(ROOT.glob("Orchestrator.Tests/Integration/**/*Tests.cs"))}


def recorded() -> Times:
    """The committed times of the fixtures that still exist."""
    existing = sources()
    rows = [line.split() for line in TIMES.read_text(encoding="utf-8").splitlines()]
    return {(group, name): float(seconds) for group, name, seconds in rows if name in existing}


def measured() -> Times:
    """The times of the last run. A lane is named GROUP or GROUP-NUMBER."""
    times: Times = collections.defaultdict(float)
    for path in ROOT.glob("artifacts/test-results/*/Orchestrator.Tests.*.xml"):
        group = path.parent.name.rstrip("-0123456789")
        for suite in xml.parse(path).iterfind(".//test-suite[@type='TestFixture']"):
            times[group, suite.attrib["classname"].rpartition(".")[2]] += float(suite.get("duration", "0"))
    return times


def unrecorded(group: str, times: Times) -> list[str]:
    """The fixtures without a time that may have tests in the group. A wrong guess affects only the balance."""
    is_long = group == "long"
    known = {name for other, name in times if (other == "long") == is_long}
    return [
        name
        for name, path in sources().items()
        if name not in known and (not is_long or b'"Long"' in path.read_bytes())
    ]


def balance(group: str, count: int) -> list[list[str]]:
    """Gives each fixture, slowest first, to the shortest lane. Fixtures without a time are distributed round-robin."""
    times = recorded()
    own = {name: seconds for (other, name), seconds in times.items() if other == group}
    lanes: list[list[str]] = [[] for _ in range(count)]
    for name in sorted(own, key=lambda name: -own[name]):
        min(lanes, key=lambda lane: sum(own[member] for member in lane)).append(name)
    for index, name in enumerate(unrecorded(group, times)):
        lanes[index % count].append(name)
    return lanes


def print_filters(lanes: list[list[str]]) -> None:
    """Each lane excludes the earlier ones, and the last takes all remaining tests, whatever the recorded times say."""
    if not all(lanes):
        sys.exit(f"fixtures.py: too few fixtures for {len(lanes)} lanes")
    excluded: list[str] = []
    for lane in lanes[:-1]:
        included = "|".join(f"FullyQualifiedName~.{name}" for name in lane)
        print("&".join([f"({included})", *excluded]))
        excluded += [f"FullyQualifiedName!~.{name}" for name in lane]
    print("&".join(excluded))


def record() -> None:
    """Replaces the groups of --all that ran. The long lanes run in parts, so their other fixtures keep their times."""
    fresh = {key: seconds for key, seconds in measured().items() if key[0] in GROUPS}
    replaced = {group for group, _ in fresh if group in ALL_TIER}
    kept = {key: seconds for key, seconds in recorded().items() if key[0] not in replaced}
    lines = [f"{group} {name} {seconds:.0f}\n" for (group, name), seconds in sorted((kept | fresh).items())]
    TIMES.write_text("".join(lines), encoding="utf-8")


def check() -> None:
    """A fixture without a time would unbalance the lanes, and hide how much it adds to every run."""
    missing = [f"{group} {name}" for group, name in sorted(measured().keys() - recorded().keys()) if group in ALL_TIER]
    if missing:
        sys.exit(f"no recorded time: {', '.join(missing)}\nRun `scripts/testing/fixtures.py record`, and commit it.")


def main() -> None:
    """Runs the command in the arguments."""
    match sys.argv[1:]:
        case ["lanes", group, count] if group in GROUPS and int(count) > 1:
            print_filters(balance(group, int(count)))
        case ["slowest"]:
            for (group, name), seconds in sorted(measured().items(), key=lambda item: -item[1])[:10]:
                print(f"{seconds:6.0f} s  {name} ({group})")
        case ["record"]:
            record()
        case ["check"]:
            check()
        case _:
            sys.exit(__doc__)


main()
