//! The Subsonic protocol: its requests, its answers in XML and JSON, and a client.
