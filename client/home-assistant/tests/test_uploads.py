"""A clip reaches a node through a proxy that limits the size of a request."""

import runpy
import unittest
from pathlib import Path

from aiohttp import ClientSession, web
from aiohttp.test_utils import TestServer

# By its path, because its package needs Home Assistant.
API = runpy.run_path(str(Path(__file__).parent.parent / "custom_components/jam/api.py"))
NGINX_BODY_BYTES_MAX = 1 << 20


class Uploads(unittest.IsolatedAsyncioTestCase):
    async def test_a_large_clip_passes_the_default_limit_of_nginx(self) -> None:
        clip = bytes(range(251)) * 10_000
        held = bytearray()

        async def receive(request: web.Request) -> web.Response:
            held.extend(await request.read())
            track = {"track": "bell"} if len(held) == len(clip) else {}
            return web.json_response({"held": len(held), **track})

        node = web.Application(client_max_size=NGINX_BODY_BYTES_MAX)
        node.router.add_post("/web/{route:.*}", receive)
        async with TestServer(node) as server, ClientSession() as http:
            client = API["JamClient"](http, str(server.make_url("")), "token")
            self.assertEqual(await client.upload("bell.wav", clip), "bell")
        self.assertEqual(held, clip)
