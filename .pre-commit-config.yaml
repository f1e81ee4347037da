# The hooks use the tools in .venv and static/node_modules, so their versions match "make check".
# Enable them with "pre-commit install".
repos:
  - repo: local
    hooks:
      - id: ruff-check
        name: ruff check
        entry: .venv/bin/ruff check --fix --force-exclude
        language: system
        types: [python]
      - id: ruff-format
        name: ruff format
        entry: .venv/bin/ruff format --force-exclude
        language: system
        types: [python]
      - id: mypy
        name: mypy
        entry: .venv/bin/python -m mypy
        language: system
        files: ^(dashboard|zkbridge|tests)/.*\.py$
        pass_filenames: false
      - id: prettier
        name: prettier
        entry: npm --prefix static run --silent format
        language: system
        files: ^static/
        pass_filenames: false
      - id: oxlint
        name: oxlint
        entry: npm --prefix static run --silent lint
        language: system
        files: ^static/.*\.(ts|js)$
        pass_filenames: false
