//! Logins through an OpenID Connect provider.
