"""The base class of errors that a form can show at a field."""


class InputError(ValueError):
    """The message is suitable for the user. ``field`` names the parameter that caused the error, if one did."""

    def __init__(self, message: str, *, field: str | None = None) -> None:
        super().__init__(message)
        self.field = field
