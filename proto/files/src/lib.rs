//! Music folders and song lists as people keep them, read the same way by the client and the scanner.
