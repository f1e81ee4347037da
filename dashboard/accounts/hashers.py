"""A password hasher that doesn't hold a database connection while it hashes."""

from django.contrib.auth import hashers
from django.db import connection


class PBKDF2PasswordHasher(hashers.PBKDF2PasswordHasher):
    """Django's default hasher, extended to return the thread's PostgreSQL connection to the pool before hashing.

    A sign-in loads the user from the database and then spends a fraction of a second hashing the password. If it kept
    its connection during that time, concurrent sign-ins could exhaust the pool.
    """

    def encode(self, password: str, salt: str, iterations: int | None = None) -> str:
        if not connection.in_atomic_block:
            connection.close_if_unusable_or_obsolete()
        return super().encode(password, salt, iterations)
