"""Read a subtree page by page, and print its values."""

import base64
import json
import sys
from collections.abc import Iterator

import click

from dashboard.cli import options
from dashboard.cli.api import Api, Json
from dashboard.cli.options import Znode
from dashboard.cli.output import decode_values, is_json, note, warn_if_stale, write
from zkbridge.model.text import format_count

# A small compressed value can decode to a megabyte, so only this many decoded values are held at once.
DECODED_VALUES_PER_STEP = 200


class Search:
    """The znodes of a subtree that match ``filters``, which are parameters of ``/api/find``."""

    def __init__(self, znode: Znode, filters: Json) -> None:
        self.api = Api(znode.cluster)
        list_all = options.get_flags().list_all or None
        self._query = filters | {"path": znode.path, "list_all": list_all, "allow_stale": options.allows_stale()}
        self._omitted_count = 0
        self._stale_since = None

    def read_pages(self) -> Iterator[list[Json]]:
        after = ""
        while True:
            page = self.api.get("/find", after=after, **self._query)
            self._omitted_count += page["omitted_count"]
            self._stale_since = page["stale_since"] or self._stale_since
            yield page["znodes"]
            if not (after := page["next"]):
                return

    def finish(self) -> None:
        """Warn of a stale result, and raise an error if some znodes could not be examined."""
        warn_if_stale(self._stale_since)
        if self._omitted_count:
            omitted = format_count(self._omitted_count, "znode")
            verb = "read or date" if self._query.get("older_than_seconds") else "read"
            raise click.ClickException(f"The list may be incomplete, because Zooscope cannot {verb} {omitted}.")


def write_values(znode: Znode, at: int | None, decoder: str) -> None:
    """Print each value of a subtree as soon as it has been read. An empty ``decoder`` leaves the values as they are."""
    search = Search(znode, {"at": at, "with_data": True})
    opening = "["
    for page in search.read_pages():
        for start in range(0, len(page), DECODED_VALUES_PER_STEP):
            values = _decode(search.api, page[start : start + DECODED_VALUES_PER_STEP], decoder)
            if is_json():
                print(opening, ",\n".join(map(json.dumps, values)), sep="\n", end="", flush=True)
                opening = ","
            else:
                write(*(line for value in values for line in _format_value(value)))
    if is_json():
        print("[]" if opening == "[" else "\n]")
    search.finish()


def _decode(api: Api, znodes: list[Json], decoder: str) -> list[Json]:
    values = [(znode["path"], base64.b64decode(znode["data"] or "")) for znode in znodes]
    if not decoder:
        return [{"path": path, "text": data.decode(errors="backslashreplace")} for path, data in values]
    return [
        decoded | {name: znode[name] for name in ("path", "size", "version")}
        for znode, decoded in zip(znodes, decode_values(api, values, decoder), strict=True)
    ]


def _format_value(value: Json) -> list[str]:
    path = value["path"]
    if warning := value.get("warning"):
        note(f"{path}: {warning}")
    text = (value["hex"] or "") if value["text"] is None else value["text"]
    lines = text.removesuffix("\n").split("\n")
    if not sys.stdout.isatty():
        return [f"{path}\t{line}" for line in lines]
    heading = f"{path} (hexadecimal)" if text and value["text"] is None else path
    return [heading, *(f"    {line}" for line in lines if text)]
