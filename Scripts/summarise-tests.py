#!/usr/bin/env python3
"""Read Swift Testing's report and say how many tests passed and failed.

Says nothing about numbers where there is no report: a run that was cut short has none.

usage: Scripts/summarise-tests.py REPORT.xml [EVENTS.jsonl]
  EVENTS.jsonl  Swift Testing's event stream, from which suites that failed in their set-up are named
"""

import json
import sys
import xml.etree.ElementTree as ElementTree


# How many of the slowest tests are named.
SLOWEST: int = 20
# How much of a failure's message is repeated.
CAUSE_LENGTH: int = 600


def suite_failures(events: str) -> list[str]:
    """The issues that suites had outside their tests, which the report omits."""
    failures: list[str] = []
    with open(events, encoding="utf-8") as lines:
        for line in lines:
            event = json.loads(line)["payload"]
            suite = event.get("testID", "")
            if event.get("kind") == "issueRecorded" and "(" not in suite:
                cause = " ".join(message["text"] for message in event["messages"])
                failures.append(f"{suite} {cause[:CAUSE_LENGTH]}")
    return failures


def main(path: str, events: str | None = None) -> int:
    try:
        cases = list(ElementTree.parse(path).getroot().iter("testcase"))
    except (OSError, ElementTree.ParseError):
        print("error: the tests wrote no report; they stopped before their end", file=sys.stderr)
        return 1
    failed = [case for case in cases if case.find("failure") is not None]
    skipped = [case for case in cases if case.find("skipped") is not None]
    for case in failed:
        print(f"failed: {case.get('classname')} {case.get('name')}")
        for failure in case.findall("failure")[:3]:
            print("  " + " ".join(failure.get("message", "").split())[:CAUSE_LENGTH])
    for failure in suite_failures(events) if events else []:
        print(f"failed: {failure}")
    slowest = sorted(cases, key=lambda case: -float(case.get("time") or 0))[:SLOWEST]
    for case in slowest:
        if float(case.get("time") or 0) >= 1:
            print(f"slow: {float(case.get('time')):.1f} s  {case.get('classname')} {case.get('name')}")
    passed = len(cases) - len(failed) - len(skipped)
    print(f"{passed} passed, {len(failed)} failed, {len(skipped)} skipped")
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
