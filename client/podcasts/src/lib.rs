//! Podcast feeds and OPML files, and fetching them within limits.
