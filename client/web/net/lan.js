// Distinguishes addresses on a home network from those on the internet. Pure.

/** The private and link-local ranges of RFC 1918, 3927, 4193 and 4291, as a URL spells them. */
const LAN_IP = /^((10|172\.(1[6-9]|2\d|3[01])|192\.168|169\.254)(\.\d+)+$|\[(f[cd]..|fe[89ab].):)/;
/** A name without a dot, or with a suffix of mDNS or of home routers. */
const LAN_NAME = /^[\w-]+$|\.(local|lan|home\.arpa|internal)$/;

/**
 * Whether a phone has to be on the same network to open it.
 * @param {string} url
 */
export function isOnLan(url) {
  const { hostname } = new URL(url);
  return LAN_IP.test(hostname) || LAN_NAME.test(hostname);
}
