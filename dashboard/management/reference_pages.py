"""The Markdown of the generated reference pages."""

from collections.abc import Iterable


def render_table(headers: tuple[str, ...], rows: Iterable[Iterable[str]]) -> str:
    header, *body = (f"| {' | '.join(cells)} |" for cells in (headers, *rows))
    return "\n".join([header, "|---" * len(headers) + "|", *body])
