"""Forms for signing in and for changing a password."""

from typing import Any

from django import forms
from django.contrib.auth import forms as auth_forms
from django.core.exceptions import ValidationError

MAX_PASSWORD_LENGTH = 4_096


class PasswordField(forms.CharField):
    """A password field. ``autocomplete`` tells password managers whether to offer the current password or a new one."""

    def __init__(self, autocomplete: str, **kwargs: Any) -> None:
        widget = forms.PasswordInput({"autocomplete": autocomplete})
        super().__init__(strip=False, max_length=MAX_PASSWORD_LENGTH, widget=widget, **kwargs)


class LoginForm(auth_forms.AuthenticationForm):
    password = PasswordField("current-password")

    def clean_username(self) -> str:
        """Reject control characters and lone surrogates, which a database query cannot encode."""
        username: str = self.cleaned_data["username"]
        if not username.isprintable():
            raise self.get_invalid_login_error()
        return username

    def get_username(self) -> str:
        """Return the normalized username, or "" if the username is invalid. The password is not checked.

        Rate limits must use the normalized name. Otherwise, each Unicode variant of a name would be limited separately.
        """
        try:
            return str(self.fields["username"].clean(self["username"].data))
        except ValidationError:
            return ""


class PasteLinkForm(forms.Form):
    """A form that accepts a login link, an invite link, or just the token from either link."""

    link = forms.CharField()


class PasswordChangeForm(auth_forms.PasswordChangeForm):
    error_messages = {
        "password_incorrect": "The current password is incorrect.",
        "password_mismatch": "The new passwords do not match.",
    }

    old_password = PasswordField("current-password", error_messages={"required": "Enter your current password."})
    new_password1 = PasswordField(
        "new-password",
        error_messages={"required": "Enter a new password.", "max_length": "The new password is too long."},
        help_text=(
            "At least 10 characters. It cannot be a common password, entirely numeric, or similar to your username."
        ),
    )
    new_password2 = PasswordField(
        "new-password",
        error_messages={"required": "Confirm the new password.", "max_length": "The confirmation is too long."},
    )
    tokens = forms.ChoiceField(choices={"revoke": "Revoke", "keep": "Keep"}, required=False)

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        # minlength is only a hint for the browser. AUTH_PASSWORD_VALIDATORS enforces the length.
        self.fields["new_password1"].widget.attrs["minlength"] = 10

    def clean_new_password1(self) -> str:
        password: str = self.cleaned_data["new_password1"]
        if password == self.cleaned_data.get("old_password"):
            raise ValidationError("The new password must differ from the current one.", code="password_unchanged")
        return password
