"""Helpers for the pages of the reference that are generated from structs."""

import ast
import inspect
import itertools
import sys
from collections.abc import Iterable
from functools import cache


def read_field_docstrings(struct: type) -> dict[str, str]:
    """Return the docstring below each field as one line, by the field's name. Python does not keep these strings."""
    return {
        ast.unparse(assignment.target): unwrap(ast.literal_eval(following.value))
        for assignment, following in itertools.pairwise(_parse_classes(struct.__module__)[struct.__name__].body)
        if isinstance(assignment, ast.AnnAssign) and isinstance(following, ast.Expr)
    }


@cache
def _parse_classes(module: str) -> dict[str, ast.ClassDef]:
    tree = ast.parse(inspect.getsource(sys.modules[module]))
    return {node.name: node for node in tree.body if isinstance(node, ast.ClassDef)}


def render_table(headers: tuple[str, ...], rows: Iterable[Iterable[str]]) -> str:
    header, *body = (f"| {' | '.join(cells)} |" for cells in (headers, *rows))
    return "\n".join([header, "|---" * len(headers) + "|", *body])


def unwrap(text: str) -> str:
    return " ".join(text.split())
