"""Read the descriptions of a struct's fields, for the OpenAPI document and the generated reference pages."""

import ast
import inspect
import itertools
import re
import sys
from functools import cache

# An entry in the "Attributes" section of a docstring, with its continuation lines.
_ATTRIBUTE_PATTERN = re.compile(r"^    (\w+): (.*(?:\n {8}.*)*)", re.MULTILINE)


def read_field_docstrings(struct: type) -> dict[str, str]:
    """Return the description of each field that has one, including inherited fields, as one line by the field's name.

    A description is the docstring below the field, or its entry under "Attributes" in the docstring of the class.
    Python does not keep the former, so they are parsed from the source.
    """
    descriptions: dict[str, str] = {}
    for cls in reversed(struct.__mro__):
        if inspect.get_annotations(cls):
            descriptions |= _ATTRIBUTE_PATTERN.findall(split_class_docstring(cls)[1])
            for assignment, following in itertools.pairwise(_parse_classes(cls.__module__)[cls.__name__].body):
                if isinstance(assignment, ast.AnnAssign) and isinstance(following, ast.Expr):
                    descriptions[ast.unparse(assignment.target)] = ast.literal_eval(following.value)
    return {name: unwrap(text) for name, text in descriptions.items()}


def split_class_docstring(cls: type) -> tuple[str, str]:
    """Return the text before the "Attributes" section, and that section."""
    summary, _, attributes = inspect.cleandoc(cls.__doc__ or "").partition("\n\nAttributes:\n")
    return summary, attributes


def unwrap(text: str) -> str:
    return " ".join(text.split())


@cache
def _parse_classes(module: str) -> dict[str, ast.ClassDef]:
    tree = ast.parse(inspect.getsource(sys.modules[module]))
    return {node.name: node for node in tree.body if isinstance(node, ast.ClassDef)}
