"""Authentication, authorization and user management.

- Signing in: `login` (password), `access_links` and `viewers` (links), `sso` and `oidc` (single sign-on),
  `api_tokens` and `token_auth` (API tokens), `rate_limit` and `password_attempts`.
- Authorization: `permissions` decides what a user may do. `revision` and `open_sockets` make permission changes take
  effect immediately.
- User management: `users` manages accounts. `administration` adds the checks that apply when accounts are managed
  through the web interface.
"""
