#!/usr/bin/env python3
"""Prints the ten slowest test fixtures.

usage: slowest-fixtures.py LANE.trx ...

A lane runs its tests one by one, so a test is charged the time since the previous one ended. Unlike the duration in
the file, this includes the fixture's set-up.
"""
import collections
import datetime
import pathlib
import re
import sys
import xml.etree.ElementTree as xml


def timestamp(text: str) -> float:
    """Whole seconds: older Pythons cannot parse .NET's seven decimals."""
    return datetime.datetime.fromisoformat(re.sub(r"\.\d+", "", text)).timestamp()


def main() -> None:
    """Reads the files that the arguments name."""
    seconds = collections.Counter()
    for path in map(pathlib.Path, sys.argv[1:]):
        run = xml.parse(path)
        fixtures = {test.get("id"): test.find("{*}TestMethod").get("className") for test in run.iterfind(".//{*}UnitTest")}
        results = [result for result in run.iterfind(".//{*}UnitTestResult") if result.get("outcome") != "NotExecuted"]
        previous = timestamp(run.find("{*}Times").get("start"))
        for result in sorted(results, key=lambda result: result.get("endTime")):
            end = timestamp(result.get("endTime"))
            seconds[f"{fixtures[result.get('testId')].removeprefix('Orchestrator.Tests.')} ({path.stem})"] += end - previous
            previous = end
    for fixture, took in seconds.most_common(10):
        print(f"{took:6.0f} s  {fixture}")


main()
