"""Sends one notice through Apprise, in a process of its own, for its services take 45 MB of memory. Run by `notices`.

Reads ``{"addresses", "title", "body", "type"}`` from its input; without a title it only looks at the addresses. Prints
the places of those that did not take it, or that Apprise does not know. Nothing else is printed: addresses are secrets.
"""

import json
import logging
import sys

import apprise


def main() -> None:
    logging.disable()
    asked = json.load(sys.stdin)
    failed = []
    for place, address in enumerate(asked["addresses"]):
        service = apprise.Apprise()
        done = service.add(address)
        if done and asked.get("title"):
            done = bool(service.notify(asked["body"], asked["title"], asked["type"], body_format="text"))
        if not done:
            failed.append(place)
    json.dump(failed, sys.stdout)


if __name__ == "__main__":
    main()
