// Classifies the names in a music folder, as proto/shared/files/src/names.rs does. The tests of both read
// proto/shared/files/folder-cases.txt.

const LITTER =
  /^(#recycle|#snapshot|\$recycle\.bin|@eadir|@recently-snapshot|@recycle|__macosx|desktop\.ini|lost\+found|network trash folder|system volume information|temporary items|thumbs\.db)$/i;
/** `...And Then` and `.38 Special` are titles. So are `RECYCLER` and `.download` in any other letter case. */
const HIDDEN = /^\.(?![. ].|\d[^.]* [^.]*$)|^RECYCLE[RD]$|\.download$/;
const COMPANION =
  /\.(accurip|bmp|cue|db|ffp|gif|html?|ini|jpe?g|json|log|lrc|m3u8?|md5|nfo|pdf|pls|png|sfv|tiff?|toc|txt|url|webp|wvc|xml|xspf)$/i;
const AUDIO = /^(aac|aif[cf]?|alac|ape|caf|dsf|flac|m4[ab]|mka|mp[234]|og[ag]|opus|wave?|webm|wma|wv)$/i;
const UNFINISHED = /^(crdownload|download|part|partial|tmp)$/i;
const DISC = /^([([]*(?:cd|disc|disk|disque|lp|диск)[ _.#-]*)(\d+|one|two|three|four|five|six)(?![\p{L}\p{N}])/iu;
const SPELLED = ['one', 'two', 'three', 'four', 'five', 'six'];
const DISCS_MAX = 999;

/**
 * Whether this is a hidden file, a recycle bin, or a file of the operating system.
 * @param {string} name
 */
export const isLitter = (name) => HIDDEN.test(name) || LITTER.test(name);

/** @param {string} word */
export const isAudioExtension = (word) => AUDIO.test(word);

/**
 * Whether this is a picture, list or log beside the songs, or an unfinished download such as `a.mp3.part`.
 * @param {string} name
 */
export function isCompanion(name) {
  const [last = '', before = ''] = name.split('.').slice(1).reverse();
  return COMPANION.test(name) || UNFINISHED.test(last) || (AUDIO.test(before) && !AUDIO.test(last) && /\D/.test(last));
}

/**
 * Returns 0 if the folder is not a disc.
 * @param {string} name
 */
export function discNumber(name) {
  const word = name.match(DISC)?.[2].toLowerCase() ?? '';
  const disc = SPELLED.includes(word) ? SPELLED.indexOf(word) + 1 : Number(word);
  return disc <= DISCS_MAX ? disc : 0;
}

/**
 * Text that sorts as people sort names: numbers by value, and ASCII letters regardless of case.
 * @param {string} name
 */
export function sortKey(name) {
  const disc = discNumber(name);
  const key = (disc ? name.replace(DISC, (_, prefix) => prefix + disc) : name)
    .replace(/[A-Z]/g, (letter) => letter.toLowerCase())
    .replace(/0*(\d+)/g, (_, digits) => `0${String.fromCharCode(digits.length)}${digits}`);
  return `${key}\0${name}\0`;
}
