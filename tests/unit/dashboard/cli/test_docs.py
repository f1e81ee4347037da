"""Test ``zooscope docs``, and that messages refer to the documentation only through that command."""

import ast
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import click
import pytest

from dashboard.cli.docs import read_page
from tests import ROOT

CLONE_PATH = re.compile(r"(?<![\w/])docs/\w")
COMMAND = re.compile(r"zooscope docs ([a-z][\w.@-]*)(?: ([a-z][\w-]*))?")
# This script runs only in a clone, where it writes a page of the documentation.
GENERATOR = ROOT / "dashboard/cli/config_reference.py"


def read_python_strings(source: str) -> Iterator[str]:
    """Yield the strings, and the docstrings of decorated functions, which become --help and OpenAPI descriptions."""
    nodes = list(ast.walk(ast.parse(source)))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    for node in nodes:
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in docstrings:
            yield node.value
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.decorator_list:
            yield ast.get_docstring(node) or ""


def read_visible_text() -> Iterator[tuple[Path, str]]:
    """Yield the text that users can see, from the files that mention the documentation."""
    for pattern in ("zkbridge/**/*.py", "dashboard/**/*.py", "templates/**/*.html", "static/src/**/*.ts"):
        for file in ROOT.glob(pattern):
            source = file.read_text("utf-8")
            if file == GENERATOR or not ("docs/" in source or re.search("zooscope (docs|help)", source)):
                continue
            if file.suffix == ".py":
                yield from ((file, text) for text in read_python_strings(source))
            else:
                yield file, re.sub(r"/\*.*?\*/|(?<!:)//[^\n]*", "", source, flags=re.DOTALL)
    # These hold the docstrings of the structs, which the OpenAPI document includes.
    for file in ROOT.glob("static/src/*/*.schema.json"):
        yield file, file.read_text("utf-8").replace("\\n", " ")


def test_messages_refer_only_to_pages_that_an_installation_has() -> None:
    texts = list(read_visible_text())
    assert [file for file, text in texts if CLONE_PATH.search(text)] == []
    references = {reference for _, text in texts for reference in COMMAND.findall(text)}
    assert {("alerts", ""), ("export-format", ""), ("history", "recorded-values")} <= references
    for page, section in references:
        assert read_page(page, section)


@pytest.mark.parametrize("source", ["operations/health.md", "guide/applications.md", "teaching/self-study.md"])
def test_links_of_a_served_page_can_be_followed(source: str) -> None:
    links = re.findall(r"([\w-]+)\.md#?([\w-]*)\)", (ROOT / "docs" / source).read_text("utf-8"))
    assert links
    for page, section in links:
        assert read_page(page, section)


def test_every_health_check_has_the_section_that_doctor_names() -> None:
    sources = [file.read_text("utf-8") for file in ROOT.glob("zkbridge/**/*.py")]
    checks = {check for source in sources for check in re.findall(r'\bCheck\(\s*(?:id=)?"([\w-]+)"', source)}
    assert {"ensemble-unavailable", "damaged-files"} <= checks
    checks.remove("internal-error")  # A placeholder that is only ever skipped.
    for check in {*checks, "rules"}:
        assert read_page("health", check)


def test_section_includes_subsections_and_comments_in_code() -> None:
    lines = read_page("clusters", "authenticate-to-zookeeper").splitlines()
    assert [line for line in lines if line.startswith("## ")] == [lines[0]] == ["## Authenticate to ZooKeeper"]
    assert "### TLS" in lines
    assert any(line.startswith("# ") for line in lines)


@pytest.mark.parametrize(("page", "section"), [("../README", ""), ("*", ""), ("clusters", "nothing")])
def test_unknown_page_or_section_is_an_error(page: str, section: str) -> None:
    with pytest.raises(click.ClickException):
        read_page(page, section)


def test_command_prints_an_example_file_unchanged() -> None:
    result = subprocess.run([sys.executable, "-m", "dashboard", "docs", "nginx.conf"], capture_output=True, check=True)
    assert result.stdout == (ROOT / "deploy/nginx.conf").read_bytes()
