#!/usr/bin/env python3
"""A mail server for tests (aiosmtpd): takes mail from one account, at three ports, and prints it.

usage: mail.py FOLDER [NAME [MECHANISM...]]
FOLDER gets the server's certificate, server.pem. The first line on stdout has the ports: one that
speaks TLS from the first byte, one that goes over to it (STARTTLS), one that has none, and an OAuth
token endpoint for XOAUTH2. Then comes one line for each mail, as JSON: sender, receivers and lines.

NAME is the certificate's subject alternative name (DNS:localhost). The MECHANISMs of AUTH are not
offered. While FOLDER/busy exists, every receiver is refused, with its address in the reply.
"""
import asyncio
import json
import os
import ssl
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl

from aiosmtpd.smtp import SMTP, AuthResult, LoginPassword

folder = sys.argv[1]
name, *excluded = sys.argv[2:] or ["DNS:localhost"]
certificate, key = f"{folder}/server.pem", f"{folder}/server.key"
subprocess.run(
    ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
     "-subj", "/CN=localhost", "-addext", f"subjectAltName={name}", "-days", "2",
     "-keyout", key, "-out", certificate],
    check=True, capture_output=True)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(certificate, key)


class Tokens(BaseHTTPRequestHandler):
    def do_POST(self):
        form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        known = form == {
            "grant_type": "client_credentials", "client_id": "app", "client_secret": "s+c&r=t",
            "scope": "https://outlook.office365.com/.default"}
        self.send_response(200 if known else 401)
        self.end_headers()
        answer = {"access_token": "t0ken", "expires_in": 3599} if known else {"error": "invalid_client"}
        self.wfile.write(json.dumps(answer).encode())


class Printer:
    async def auth_XOAUTH2(self, server, arguments):
        response = await server.challenge_auth("")
        return AuthResult(success=response == b"user=cairn\1auth=Bearer t0ken\1\1", handled=False)

    async def handle_RCPT(self, server, session, envelope, address, options):
        if os.path.exists(f"{folder}/busy"):
            return f"451 <{address}> try again later"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        print(json.dumps({
            "sender": envelope.mail_from, "receivers": envelope.rcpt_tos,
            "lines": envelope.content.decode("ascii").splitlines()}), flush=True)
        return "250 taken"


def check(server, session, envelope, mechanism, login):
    return AuthResult(success=login == LoginPassword(b"cairn", b"secret"), handled=False)


async def main():
    ports = []
    for first, later in ((context, None), (None, context), (None, None)):
        def talk(later=later):
            # TLS from the first byte is none to aiosmtpd, which would take no account there.
            return SMTP(
                Printer(), hostname="localhost", tls_context=later,
                require_starttls=later is not None, authenticator=check, auth_required=True,
                auth_require_tls=later is not None, auth_exclude_mechanism=excluded)
        server = await asyncio.get_running_loop().create_server(talk, "127.0.0.1", 0, ssl=first)
        ports.append(server.sockets[0].getsockname()[1])
    tokens = HTTPServer(("127.0.0.1", 0), Tokens)
    threading.Thread(target=tokens.serve_forever, daemon=True).start()
    print(*ports, tokens.server_port, flush=True)
    await asyncio.Event().wait()


asyncio.run(main())
