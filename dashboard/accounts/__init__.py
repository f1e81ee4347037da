"""Authentication, authorization and the audit log.

- Signing in: `login` (password), `invitations` and `viewers` (links), `sign_on` and `openid` (single sign-on),
  `api_tokens` and `token_auth` (API tokens), `rate_limit`.
- Authorization: `permissions`, with `revision` and `open_sockets` to apply changes immediately.
- User management: `users`, and `administration` for the checks that apply in the web interface.
- Audit log: `audit_log`, `audit_search`, `audit_triggers`.
"""
