"""Send one notification through Apprise. This runs in a separate process because Apprise uses 45 MB of memory.

The process reads a JSON object with the keys ``addresses``, ``title``, ``body`` and ``type`` from stdin. ``addresses``
is a list of Apprise URLs. If there is no title, the process only validates the URLs. It prints the indexes of the URLs
that failed or are unsupported. It never prints the URLs themselves, because they contain credentials.
"""

import json
import logging
import sys

import apprise


def main() -> None:
    logging.disable()
    request = json.load(sys.stdin)
    failed_indexes = []
    for index, url in enumerate(request["addresses"]):
        service = apprise.Apprise()
        succeeded = service.add(url)
        if succeeded and request.get("title"):
            succeeded = bool(service.notify(request["body"], request["title"], request["type"], body_format="text"))
        if not succeeded:
            failed_indexes.append(index)
    json.dump(failed_indexes, sys.stdout)


if __name__ == "__main__":
    main()
