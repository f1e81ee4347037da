"""The ``zooscope`` commands. See docs/reference/cli.md.

`main` imports only the module of the command that runs. No module imports Django at the top, because the configuration
must be validated first, and help and completion must work without one. The clients of the REST API must start quickly,
so they do not import the bridge either.

Standard output receives only a command's result. Dry runs, prompts, progress and warnings go to standard error.
"""

import sys

if sys.platform == "win32":
    sys.exit("Zooscope does not run on Windows. Run it in WSL 2 (wsl --install), or in its container image.")
