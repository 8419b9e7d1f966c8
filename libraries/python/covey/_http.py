"""The HTTP API of a node, for scripts and jobs (`docs/reference/http-api.md`)."""

from __future__ import annotations

import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlsplit

from ._connection import Connection, encode_request
from ._errors import Error, from_api
from ._threads import wait_for

# The node ends each request by its own deadline, and a call takes ten minutes at most. The timeout
# of the socket only guards against a frozen node.
LONGEST_CALL = 600
TIMEOUT_MARGIN = 30
# Sockets for `async` requests. Further requests wait for their turn.
MAX_SOCKETS = 128


class Http(Connection):
    def __init__(self, address: str | None, token: str | None) -> None:
        is_url = address is not None and "://" in address
        if is_url != (token is not None) or (is_url and not str(address).startswith("http://")):
            raise ValueError("give either a data folder, or an http:// URL and its token")

        self._address = address
        self._token = token
        self._pool = ThreadPoolExecutor(MAX_SOCKETS)

    def request(self, command: str, params: dict[str, Any]) -> Any:
        body = encode_request(params)
        url, token = self._endpoint()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        wait_ms = params.get("timeout_ms") or params.get("wait_ms") or LONGEST_CALL * 1_000
        timeout = wait_ms / 1_000 + TIMEOUT_MARGIN

        # With a new connection each time, we can tell whether a failed request may have arrived.
        with closing(HTTPConnection(urlsplit(url).netloc, timeout=timeout)) as connection:
            try:
                connection.connect()
            except OSError as error:
                raise Error(f"Covey doesn't answer at {url}: {error}", "not_connected") from None

            try:
                connection.request("POST", f"/api/command/{quote(command)}", body, headers)
                response = connection.getresponse()
                reply = json.load(response)
            except (OSError, HTTPException, ValueError) as error:
                message = f"Covey gave no answer, but {command} may have run: {error}"
                raise Error(message, "interrupted") from None

        if response.status != 200:
            raise from_api(reply, params)
        return reply

    async def arequest(self, command: str, params: dict[str, Any]) -> Any:
        return await wait_for(self._pool.submit(self.request, command, params))

    def _endpoint(self) -> tuple[str, str]:
        """Returns the node's URL and token, which can change when the node restarts."""
        if self._address and self._token:
            return self._address, self._token

        if not self._address and (endpoint := _program_endpoint()):
            return endpoint

        folder = Path(self._address or _default_folder()).expanduser()
        try:
            control = json.loads((folder / "control.json").read_bytes())
        except OSError as error:
            raise Error(
                f"Covey isn't running in {folder} ({error.strerror}). Start it, or set COVEY_HOME "
                "to its data folder. In the demo, use `covey demo run -- python3 SCRIPT`.",
                "not_connected",
            ) from None
        return control["url"], control["token"]


def _program_endpoint() -> tuple[str, str] | None:
    """Returns the URL and the limited token of an agent or job; `None` if the user is acting."""
    token = os.environ.get("COVEY_ACCESS_TOKEN")
    if file := os.environ.get("COVEY_ADDRESS_FILE"):
        # Covey sets neither variable, so the author of the program has chosen to act as the user.
        if os.environ.get("COVEY_HOME") or os.environ.get("COVEY_PROFILE"):
            return None
        if not token:
            raise Error(
                "An agent or job acts only with its own COVEY_ACCESS_TOKEN. To act as the user who "
                "runs Covey, name Covey's data folder: covey.connect(FOLDER).",
                "not_connected",
            )
    elif not token:
        return None

    path = Path(file) if file else _default_folder().expanduser() / "public/address"
    try:
        return path.read_text(), token
    except OSError as error:
        message = f"Covey's address isn't in {path} ({error.strerror})."
        raise Error(message, "not_connected") from None


def _default_folder() -> Path:
    """Returns the data folder, as `docs/reference/settings.md` describes it."""
    if home := os.environ.get("COVEY_HOME"):
        return Path(home)

    profile = os.environ.get("COVEY_PROFILE", "default")
    if sys.platform == "win32":
        return Path(os.environ["LOCALAPPDATA"], "Covey", profile)
    if sys.platform == "darwin":
        return Path("~/Library/Application Support/Covey", profile)

    own = Path(os.environ.get("XDG_DATA_HOME") or "~/.local/share", "covey", profile).expanduser()
    packaged = Path("/var/lib/covey/.local/share/covey", profile)
    is_packaged = not os.path.exists(own / "control.json") and os.path.exists(packaged)
    return packaged if is_packaged else own
