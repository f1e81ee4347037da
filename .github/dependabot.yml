# The Python packages are not listed, because "make pin" writes their versions to .constraints.txt.
version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]

  - package-ecosystem: npm
    directories: [/static, /tests/long/release/oidc_provider]
    schedule:
      interval: monthly
    groups:
      npm:
        update-types: [minor, patch]
