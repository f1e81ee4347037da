"""Send one notification through Apprise. This runs in a separate process because Apprise uses 45 MB of memory.

The process reads a JSON object with the keys ``addresses``, ``title``, ``body`` and ``type`` from stdin. ``addresses``
is a list of Apprise URLs. If there is no title, the process only validates the URLs. It prints an object with
``failed``, the indexes of the URLs that failed or are unsupported, and ``status``, the last HTTP status or 0. It never
prints the URLs themselves, because they contain credentials.
"""

import json
import logging
import sys
from typing import Any

import apprise
import requests


def main() -> None:
    logging.disable()
    request = json.load(sys.stdin)
    statuses = [0]
    send = requests.Session.send

    def send_and_record_status(session: requests.Session, *arguments: Any, **options: Any) -> requests.Response:
        response = send(session, *arguments, **options)
        statuses.append(response.status_code)
        return response

    # Apprise does not report why a delivery failed, but a rejected message must not be retried forever.
    requests.Session.send = send_and_record_status  # type: ignore[method-assign,assignment]
    failed_indexes = []
    for index, url in enumerate(request["addresses"]):
        service = apprise.Apprise()
        succeeded = service.add(url)
        if succeeded and request.get("title"):
            succeeded = bool(service.notify(request["body"], request["title"], request["type"], body_format="text"))
        if not succeeded:
            failed_indexes.append(index)
    json.dump({"failed": failed_indexes, "status": statuses[-1]}, sys.stdout)


if __name__ == "__main__":
    main()
