"""Parse every ``zooscope`` command in the README and the documentation with the real parser."""

import ast
import itertools
import re
import shlex
from collections.abc import Iterator

import click
import pytest

from dashboard.cli.main import zooscope
from tests import ROOT

COMMANDS = set(zooscope.commands)

# Values for the placeholders of a synopsis. Other placeholders are valid as they are.
PLACEHOLDERS = dict.fromkeys(["PATH", "OTHER", "SOURCE", "DESTINATION"], "/a") | {
    "TIME": "2h",
    "ACL": "world:anyone:r",
    "ID": "0x1",
    "N": "1",
    "PORT": "1",
    "NAME": "quorum",
    "COMMAND": "ls",
}

CODE = re.compile(r"^ *```[^\n]*\n(?P<block>.*?)^ *```|`(?P<span>[^`]+)`", re.MULTILINE | re.DOTALL)
# The word where a shell would run it, as opposed to the name of a user, a database or a container.
INVOCATION = re.compile(
    r"(?:^ *|[$;|&:] |\(|bin/|\w=\S+ | -- |exec (?:zooscope )?)zooscope +(?=([^\n]+))", re.MULTILINE
)
# A mention such as `serve --learner plain`.
SHORT_MENTION = re.compile(rf"({'|'.join(COMMANDS)})( [a-z]+)? --")


def list_commands(markdown: str) -> Iterator[tuple[list[str], bool]]:
    """Yield the arguments of each command, and whether it is in a code block, where it must be complete."""
    for code in CODE.finditer(markdown):
        if code["span"]:
            # Of a synopsis, take every optional part, and the first of several choices.
            text = re.sub(r"[][…]|\\?\|\w+", "", code["span"].replace("\n", " "))
            text = f"zooscope {text}" if SHORT_MENTION.match(text) else text
        else:
            text = code["block"].replace("\\\n", " ")
        for line in INVOCATION.findall(text):
            line = re.sub(r" \d\d:\d\d\b", " 00:00", line)  # A time of today must not be in the future.
            lexer = shlex.shlex(line, posix=True, punctuation_chars=True)
            lexer.whitespace_split = True
            words = itertools.takewhile(lambda word: not word.startswith(tuple("();<>|&")), lexer)
            yield [PLACEHOLDERS.get(word, word) for word in words if word not in ("...", "[options]")], not code["span"]


def find_error(words: list[str], is_complete: bool) -> str:
    # Click opens input files while it parses, so read standard input instead.
    arguments = ["-" if previous == "--file" else word for previous, word in itertools.pairwise(["", *words])]
    command = zooscope
    root = click.Context(zooscope, **zooscope.context_settings)
    try:
        while isinstance(command, click.Group) and arguments and not arguments[0].startswith("-"):
            _, command, arguments = command.resolve_command(root, arguments)
        command.make_context(command.name, arguments, root).close()
    except (click.MissingParameter, click.exceptions.NoArgsIsHelpError) as error:
        return str(error) if is_complete else ""
    except click.UsageError as error:
        return str(error)
    except click.exceptions.Exit:
        pass  # It was --help.
    return ""


def test_documented_commands_parse() -> None:
    pages = [ROOT / "README.md", ROOT / "CONTRIBUTING.md", ROOT / "SECURITY.md", *ROOT.glob("docs/**/*.md")]
    commands = [(page, *command) for page in pages for command in list_commands(page.read_text())]
    errors = [
        f"{page.relative_to(ROOT)}: zooscope {shlex.join(words)}: {error}"
        for page, words, is_complete in commands
        if (error := find_error(words, is_complete))
    ]
    assert not errors, "\n".join(errors)
    assert {words[0] for _, words, _ in commands} >= COMMANDS


def test_commands_in_messages_parse() -> None:
    commands = []
    for file in (*ROOT.glob("dashboard/**/*.py"), *ROOT.glob("zkbridge/**/*.py")):
        source = file.read_text()
        if "zooscope " not in source and "CLI_COMMAND" not in source:
            continue
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.Constant | ast.JoinedStr):
                # Values that are only known at run time are left out, together with the rest of the command.
                text = re.sub(r"\{(LOCAL_)?CLI_COMMAND\}", "zooscope", ast.unparse(node)).replace("\\'", "'")
                commands += re.findall(r"(?<= )['`]zooscope ([^'`{]+)['`]", text)
    errors = {command: find_error(shlex.split(command), is_complete=False) for command in commands}
    assert len(errors) > 10, errors
    assert not any(errors.values()), errors


@pytest.mark.parametrize(
    "markdown",
    [
        "`serve --learner`",
        "`zooscope sevre`",
        "`zooscope backup --nope`",
        "`zooscope get PATH [--nope]`",
        "```sh\nzooscope cp /a  # incomplete\n```",
        "  ```sh\n  A=$(.venv/bin/zooscope users list \\\n --nope)\n  ```",
    ],
)
def test_wrong_command_is_detected(markdown: str) -> None:
    (command,) = list_commands(markdown)
    assert find_error(*command)
