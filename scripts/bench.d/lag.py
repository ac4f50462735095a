"""lag.py PATH FROM=TO …: connections to port FROM of 127.0.0.1 are carried to port TO over a poor path. PATH says how long each piece of
data takes:

  jitter    20 ± 10 ms each way, evenly drawn. One piece in a hundred takes 200 ms more, as if TCP had to send it again.
  wifi      2 to 3 ms each way. For three seconds in every eight, 2 to 80 ms.
  unequal   5 ms to the server, and 40 ms back.

Order is kept, so what follows a late piece is late too.
"""
import argparse, asyncio, random, selectors, signal

PIECE_BYTES = 16384
# What the path holds of one connection in one direction before it takes no more.
PIECES_MAX = 256
# The delay in ms, by whether a piece goes to the server and by the time in seconds.
PATHS = {
    "jitter": lambda is_up, secs: random.uniform(10, 30) + (200 if random.random() < 0.01 else 0),
    "wifi": lambda is_up, secs: random.uniform(2, 80 if secs % 8 < 3 else 3),
    "unequal": lambda is_up, secs: 5 if is_up else 40,
}


async def take(reader, pieces, path, is_up):
    loop, due = asyncio.get_running_loop(), 0.0
    while True:
        piece = await reader.read(PIECE_BYTES)
        delay_ms = path(is_up, loop.time())
        due = max(due, loop.time() + delay_ms / 1000)
        await pieces.put((due, piece))
        if not piece:
            return


async def give(pieces, writer):
    loop = asyncio.get_running_loop()
    while True:
        due, piece = await pieces.get()
        await asyncio.sleep(max(0.0, due - loop.time()))
        if not piece:
            return writer.write_eof()
        writer.write(piece)
        await writer.drain()


async def carry(near, target, path):
    try:
        far = await asyncio.open_connection("127.0.0.1", target)
    except OSError:
        return near[1].close()
    lanes = []
    for (reader, _), (_, writer) in ((near, far), (far, near)):
        pieces = asyncio.Queue(PIECES_MAX)
        lanes += [asyncio.create_task(take(reader, pieces, path, reader is near[0])), asyncio.create_task(give(pieces, writer))]
    try:
        await asyncio.gather(*lanes)
    except OSError:
        pass  # an end has reset its connection
    finally:
        for lane in lanes:
            lane.cancel()
        for _, writer in (near, far):
            writer.close()


async def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("path", choices=PATHS)
    parser.add_argument("ways", nargs="+", metavar="FROM=TO")
    options = parser.parse_args()
    path = PATHS[options.path]
    for way in options.ways:
        port, target = map(int, way.split("="))
        await asyncio.start_server(lambda reader, writer, target=target: carry((reader, writer), target, path), "127.0.0.1", port)
    end = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, end.set)
    await end.wait()


# select(2) waits to the microsecond. The usual epoll(7) rounds up to a millisecond, which would add to each delay.
asyncio.SelectorEventLoop(selectors.SelectSelector()).run_until_complete(main())
