// Wraps Opus packets in an Ogg file (RFC 3533, RFC 7845). Pure.

import { concatenated } from './packets.js';

/** @import {Packet} from './packets.js' */

const PAGE_HEADER_BYTES = 27;
const FIRST_PAGE = 2;
const LAST_PAGE = 4;
/** A packet of 20 ms needs six lacing values at most, and a page has 255. */
const PAGE_PACKETS = 40;
/** Version 1, stereo, no pre-skip, 48 kHz, no gain, no channel mapping. */
export const OPUS_HEAD = Uint8Array.of(...ascii('OpusHead'), 1, 2, 0, 0, 0x80, 0xbb, 0, 0, 0, 0, 0);
const TAGS = Uint8Array.of(...ascii('OpusTags'), ...new Uint8Array(8));
const CRC_TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 24;
  for (let bit = 0; bit < 8; bit += 1) crc = (crc << 1) ^ (crc < 0 ? 0x04c11db7 : 0);
  return crc;
});

/**
 * A file that decodes to exactly the frames of these packets.
 * @param {Packet[]} packets
 * @returns {ArrayBuffer}
 */
export function oggFile(packets) {
  const pages = [page([OPUS_HEAD], 0, 0, FIRST_PAGE), page([TAGS], 1, 0, 0)];
  for (let at = 0; at < packets.length; at += PAGE_PACKETS) {
    const own = packets.slice(at, at + PAGE_PACKETS);
    const data = own.map((packet) => packet.data);
    const frames = own[own.length - 1].end - packets[0].first;
    pages.push(page(data, pages.length, frames, at + PAGE_PACKETS >= packets.length ? LAST_PAGE : 0));
  }
  return concatenated(pages).buffer;
}

/**
 * One Ogg page.
 * @param {Uint8Array[]} packets
 * @param {number} number The page's sequence number.
 * @param {number} frames The granule position.
 * @param {number} flags
 */
function page(packets, number, frames, flags) {
  const lacing = packets.flatMap(({ length }) => [...Array(Math.floor(length / 255)).fill(255), length % 255]);
  const bytes = concatenated([new Uint8Array(PAGE_HEADER_BYTES), lacing, ...packets]);

  // The offsets are those of the page header in RFC 3533, section 6.
  const view = new DataView(bytes.buffer);
  bytes.set([...ascii('OggS'), 0, flags]);
  view.setUint32(6, frames, true);
  view.setUint32(18, number, true);
  view.setUint8(26, lacing.length);

  const checksum = bytes.reduce((crc, byte) => (crc << 8) ^ CRC_TABLE[(crc >>> 24) ^ byte], 0);
  view.setInt32(22, checksum, true);
  return bytes;
}

/** @param {string} text */
function ascii(text) {
  return new TextEncoder().encode(text);
}
