// Wraps Opus packets in a WebM file (RFC 8794, RFC 9559). Pure.

import { OPUS_HEAD } from './ogg.js';
import { concatenated, mergedPacket } from './packets.js';

/** @import {Packet} from './packets.js' */

const ID = {
  ebml: 0x1a45dfa3,
  docType: 0x4282,
  docTypeVersion: 0x4287,
  docTypeReadVersion: 0x4285,
  segment: 0x18538067,
  info: 0x1549a966,
  timestampScale: 0x2ad7b1,
  duration: 0x4489,
  muxingApp: 0x4d80,
  writingApp: 0x5741,
  tracks: 0x1654ae6b,
  trackEntry: 0xae,
  trackNumber: 0xd7,
  trackUid: 0x73c5,
  trackType: 0x83,
  codecId: 0x86,
  codecPrivate: 0x63a2,
  audio: 0xe1,
  samplingFrequency: 0xb5,
  channels: 0x9f,
  cluster: 0x1f43b675,
  timestamp: 0xe7,
  simpleBlock: 0xa3,
};
const RATE = 48_000;
const TRACK = 1;
const AUDIO_TRACK_TYPE = 2;
const KEYFRAME = 0x80;
/** These bits say that a variable-length integer has one byte, or four. */
const LENGTH_MARK = { one: 0x80, four: 0x10000000 };
/** A block's time in its cluster has 16 bits, with a sign. This many of the longest packets take 30 s. */
const CLUSTER_PACKETS = 250;

/**
 * A file that decodes to exactly the frames of these packets. It has no `CodecDelay` and no `DiscardPadding`, which are
 * all that WebKit trims by.
 * @param {Packet[]} packets
 * @returns {ArrayBuffer}
 */
export function webmFile(packets) {
  const msAt = (/** @type {number} */ frame) => (1e3 * (frame - packets[0].first)) / RATE;
  const header = element(
    ID.ebml,
    text(ID.docType, 'webm'),
    integer(ID.docTypeVersion, 4),
    integer(ID.docTypeReadVersion, 2),
  );
  const info = element(
    ID.info,
    integer(ID.timestampScale, 1e6),
    float(ID.duration, msAt(packets[packets.length - 1].end)),
    text(ID.muxingApp, 'Jam'),
    text(ID.writingApp, 'Jam'),
  );

  const clusters = [];
  for (let at = 0; at < packets.length; at += CLUSTER_PACKETS) {
    const startMs = Math.round(msAt(packets[at].first));
    const own = packets.slice(at, at + CLUSTER_PACKETS);
    const blocks = own.map(({ data, first }) => block(data, Math.round(msAt(first)) - startMs));
    clusters.push(element(ID.cluster, integer(ID.timestamp, startMs), ...blocks));
  }
  return concatenated([header, element(ID.segment, info, element(ID.tracks, track()), ...clusters)]).buffer;
}

function track() {
  return element(
    ID.trackEntry,
    integer(ID.trackNumber, TRACK),
    // WebKit finds a track's samples by this.
    integer(ID.trackUid, TRACK),
    integer(ID.trackType, AUDIO_TRACK_TYPE),
    text(ID.codecId, 'A_OPUS'),
    element(ID.codecPrivate, OPUS_HEAD),
    element(ID.audio, float(ID.samplingFrequency, RATE), integer(ID.channels, 2)),
  );
}

/**
 * @param {Uint8Array} packet
 * @param {number} ms From the start of its cluster.
 */
function block(packet, ms) {
  // WebKit skips a packet of one byte, which is an empty frame. With a count of frames it has two.
  const data = packet.length === 1 ? mergedPacket([packet]) : packet;
  return element(ID.simpleBlock, [LENGTH_MARK.one | TRACK, ms >> 8, ms & 0xff, KEYFRAME], data);
}

/**
 * @param {number} id
 * @param {...ArrayLike<number>} content
 */
function element(id, ...content) {
  const size = content.reduce((sum, part) => sum + part.length, 0);
  return concatenated([bigEndian(id), bigEndian(LENGTH_MARK.four | size), ...content]);
}

/**
 * @param {number} id
 * @param {number} value
 */
function integer(id, value) {
  return element(id, bigEndian(value));
}

/**
 * @param {number} id
 * @param {number} value
 */
function float(id, value) {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setFloat64(0, value);
  return element(id, bytes);
}

/**
 * @param {number} id
 * @param {string} value
 */
function text(id, value) {
  return element(id, new TextEncoder().encode(value));
}

/**
 * As few bytes as hold a value of up to 32 bits.
 * @param {number} value
 * @returns {number[]}
 */
function bigEndian(value) {
  return value < 256 ? [value] : [...bigEndian(value >>> 8), value & 0xff];
}
