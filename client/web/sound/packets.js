// The Opus packets of a segment. Pure.

/** A packet holds 120 ms at most (RFC 6716, 3.2.5). */
const JOINED_FRAMES_MAX = 5_760;
/** The lowest two bits of a packet's first byte: 0 says that it holds one Opus frame, 3 that a count follows. */
const CODE = 3;
/** With the count: the frames differ in length. */
const VBR = 0x80;
/** From this length on, a length takes two bytes. */
const LONG = 252;

/** `first` and `end` are frames of the song. @typedef {{data: Uint8Array, first: number, end: number}} Packet */

/** The format is described in proto/shared/media/src/segments.rs. @param {Uint8Array} bytes @param {number} first */
export function packetsOf(bytes, first) {
  let at = 1;
  const number = () => {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      value += (bytes[at] & 127) * scale;
      if (!(bytes[at++] & 128)) return value;
    }
  };
  /** @type {Packet[]} */
  const packets = [];
  for (let frames = 0; at < bytes.length; first += frames) {
    const head = number();
    if (head % 2 === 0) frames = number();
    packets.push({ data: bytes.subarray(at, (at += head >> 1)), first, end: first + frames });
  }
  return packets;
}

/** The same sound in fewer packets. @param {Packet[]} packets */
export function joined(packets) {
  /** @type {Packet[][]} */
  const runs = [];
  for (const packet of packets) {
    const [run, toc] = [runs.at(-1), packet.data[0]];
    const fits = run && (toc & CODE) === 0 && toc === run[0].data[0] && packet.end - run[0].first <= JOINED_FRAMES_MAX;
    if (fits) run.push(packet);
    else runs.push([packet]);
  }
  return runs.map((run) => {
    const data = run.length === 1 ? run[0].data : mergedPacket(run.map((packet) => packet.data));
    return { data, first: run[0].first, end: run[run.length - 1].end };
  });
}

/** One packet for several that have the same first byte, and one Opus frame each. @param {Uint8Array[]} packets */
export function mergedPacket(packets) {
  const frames = packets.map((packet) => packet.subarray(1));
  const lengths = frames.slice(0, -1).flatMap(({ length }) => (length < LONG ? [length] : [LONG + (length & 3), (length - LONG) >> 2]));
  return concatenated([[packets[0][0] | CODE, VBR | frames.length, ...lengths], ...frames]);
}

/** @param {ArrayLike<number>[]} parts */
export function concatenated(parts) {
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
