// What this browser's media elements play.

/** Whether a media element plays Opus in Ogg. */
export const playsOpus = () => new Audio().canPlayType('audio/ogg; codecs=opus') !== '';
