"""Complete words that contain a colon, such as ``file:NAME`` and ``CLUSTER:/PATH``, in Bash."""

from typing import override

from click.shell_completion import BashComplete, CompletionItem


class ColonAwareBashComplete(BashComplete):
    """Bash passes ``file:na`` as the three words ``file``, ``:`` and ``na``, and replaces only the last."""

    _kept_prefix = ""

    @override
    def get_completion_args(self) -> tuple[list[str], str]:
        arguments, incomplete = super().get_completion_args()
        words: list[str] = []
        previous = ""
        for part in [*arguments, incomplete]:
            if words and ":" in (part, previous):
                words[-1] += part
            else:
                words.append(part)
            previous = part
        self._kept_prefix = words[-1].removesuffix("" if incomplete == ":" else incomplete)
        return words[:-1], words[-1]

    @override
    def format_completion(self, item: CompletionItem) -> str:
        return super().format_completion(CompletionItem(item.value.removeprefix(self._kept_prefix), item.type))
