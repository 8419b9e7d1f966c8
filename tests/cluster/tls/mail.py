"""Runs mail servers of aiosmtpd that demand a login, and prints each email after its port.

Arguments: user, password. The certificates are in the working folder.
"""

import asyncio
import ssl
import sys

from aiosmtpd.smtp import SMTP, AuthResult

# Port, certificate, and whether the connection begins with TLS.
SERVERS = [
    (465, "valid", True),
    (587, "valid", False),
    (8465, "unknown", True),
    (8587, "misnamed", False),
    (25, None, False),
]


def authenticate(server, session, envelope, mechanism, login):
    given = [login.login.decode(), login.password.decode()]
    return AuthResult(success=given == sys.argv[1:], handled=False)


class Printer:
    def __init__(self, port):
        self.port = port

    async def handle_DATA(self, server, session, envelope):
        print(f"port {self.port} from {envelope.mail_from} to {envelope.rcpt_tos[0]}")
        print(envelope.content.decode(), flush=True)
        return "250 OK"


async def listen(port, certificate, is_implicit):
    context = None
    if certificate:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{certificate}.pem", f"{certificate}.key")
    starttls = None if is_implicit else context

    def connection():
        return SMTP(
            Printer(port),
            hostname="mail.example",
            tls_context=starttls,
            authenticator=authenticate,
            auth_required=True,
            auth_require_tls=starttls is not None,
        )

    loop = asyncio.get_running_loop()
    return await loop.create_server(connection, port=port, ssl=context if is_implicit else None)


async def main():
    servers = [await listen(*server) for server in SERVERS]
    await asyncio.gather(*(server.serve_forever() for server in servers))


asyncio.run(main())
