"""lrclib_client.py URL TITLE ARTIST ALBUM SECONDS: prints as JSON what the package lrclibapi makes of the answer."""

import dataclasses
import json
import sys

from lrclib import LrcLibAPI
from lrclib.exceptions import NotFoundError

url, title, artist, album, secs = sys.argv[1:]
api = LrcLibAPI(user_agent="jam-tests", base_url=url)
# A proxy of the environment must not get the request.
api.session.trust_env = False
try:
    print(json.dumps(dataclasses.asdict(api.get_lyrics(title, artist, album, int(secs)))))
except NotFoundError:
    print("null")
