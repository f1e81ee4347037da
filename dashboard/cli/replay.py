"""``zooscope replay FILE``: serve a saved recording."""

import contextlib
import signal
from pathlib import Path

import click

from dashboard import recording_file
from dashboard.cli import flags
from dashboard.core.assets import NotBuiltError
from dashboard.paths import STATIC_DIR
from dashboard.replay import InvalidRecordingError, create_server, read_data


@flags.command("zooscope replay incident.html", "zooscope replay incident.html --port 9000", errors=(NotBuiltError,))
@click.argument("file", type=flags.PATH)
@click.option("--port", type=flags.Port(), help="Port to listen on, instead of any free one.")
def replay(file: Path, port: int | None) -> None:
    """Serve a saved recording on 127.0.0.1 until Ctrl-C.

    Only the file's data is used, never its HTML or scripts, so this is the safe way to open a recording from an
    untrusted source.
    """
    try:
        page_start, page_end = recording_file.read_viewer_html(STATIC_DIR)
        server = create_server((page_start + read_data(file) + page_end).encode(), port or 0)
    except InvalidRecordingError as error:
        raise click.ClickException(f"{file}: {error}") from None
    except OSError as error:
        subject = error.filename or f"Port {port}"
        raise click.ClickException(f"{subject}: {error.strerror}.") from None
    # Restore the default SIGINT handler, because a shell may start a background job with SIGINT ignored.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    with server:
        click.echo(f"http://127.0.0.1:{server.port}/")
        with contextlib.suppress(KeyboardInterrupt):
            server.serve_forever()
