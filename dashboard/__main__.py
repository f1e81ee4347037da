"""The ``zooscope`` command, which also runs as ``python -m dashboard``."""

import sys

from dashboard.cli.main import run, zooscope


def main() -> None:
    sys.exit(run(zooscope, sys.argv[1:]))


if __name__ == "__main__":
    main()
