"""Wire types that the bridge, the web process and the browser exchange: frames, commands and topic values.

This is the only part of `zkbridge` that the web process imports.
"""

import sys

# The command that error messages suggest. In a source checkout, it is inside the virtual environment.
CLI_COMMAND = ".venv/bin/zooscope" if sys.prefix.endswith("/.venv") else "zooscope"
