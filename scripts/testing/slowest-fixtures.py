#!/usr/bin/env python3
"""Prints the ten slowest test fixtures, with their set-up time included.

usage: slowest-fixtures.py LANE/NUNIT-RESULT.xml ...
"""
import pathlib
import sys
import xml.etree.ElementTree as xml


def main() -> None:
    """Reads the files that the arguments name."""
    fixtures = [
        (float(suite.get("duration", "0")), suite.attrib["fullname"], path.parent.name)
        for path in map(pathlib.Path, sys.argv[1:])
        if path.exists()
        for suite in xml.parse(path).iterfind(".//test-suite[@type='TestFixture']")
    ]
    for seconds, name, lane in sorted(fixtures, reverse=True)[:10]:
        print(f"{seconds:6.0f} s  {name.removeprefix('Orchestrator.Tests.')} ({lane})")


main()
