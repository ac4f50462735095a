//! The parameters of a request, from its query and its form body.

use std::str::FromStr;

use crate::{Code, Error, Format};

/// The maximum size of a form body.
pub const REQUEST_BYTES_MAX: usize = 1 << 20;
/// Enough to remove 10,000 songs from a playlist and add as many.
const PARAMETERS_MAX: usize = 25_000;

/// Names and values in their order. It has no `Debug`, since it holds the password.
#[derive(Default)]
pub struct Parameters(Vec<(String, String)>);

/// The credentials of a request.
#[derive(PartialEq, Eq)]
pub enum Login<'a> {
    /// The user, and the password as it was sent: plain, or `enc:` and hex digits.
    Password(&'a str, &'a str),
    /// The user, the token and the salt.
    Token(&'a str, &'a str, &'a str),
    /// A key that also identifies the user.
    ApiKey(&'a str),
}

impl Parameters {
    /// Adds the parameters of a query or a form body. Bytes that are not UTF-8 become U+FFFD.
    ///
    /// # Errors
    /// The request has too many parameters.
    pub fn read(&mut self, encoded: &[u8]) -> Result<(), Error> {
        let encoded = encoded.strip_prefix("\u{feff}".as_bytes()).unwrap_or(encoded);
        for pair in form_urlencoded::parse(encoded.trim_ascii()).into_owned() {
            if self.0.len() == PARAMETERS_MAX {
                let message = format!("a request may have {PARAMETERS_MAX} parameters; split it");
                return Err(Error::new(Code::Generic, message));
            }
            self.0.push(pair);
        }
        Ok(())
    }

    /// The first value of a name, even if it is empty.
    pub fn raw(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// All values of a name. Apps send an empty value for an absent one, so those are left out.
    pub fn all(&self, name: &str) -> Vec<&str> {
        let named = self.0.iter().filter(|(key, value)| key == name && !value.is_empty());
        named.map(|(_, value)| value.as_str()).collect()
    }

    /// The first value of a name that is not empty.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.all(name).first().copied()
    }

    /// Like [`Self::get`], but fails if there is no value.
    pub fn required(&self, name: &str) -> Result<&str, Error> {
        self.get(name).ok_or_else(|| Error::missing(name))
    }

    /// All values of a name, or an error if one is not a number of this type.
    pub fn numbers<T: FromStr>(&self, name: &str) -> Result<Vec<T>, Error> {
        let invalid = |_| Error::invalid(name, "a number that is neither negative nor too large");
        self.all(name).iter().map(|value| value.trim().parse().map_err(invalid)).collect()
    }

    /// The first value of a name, as [`Self::numbers`] parses it.
    pub fn number<T: FromStr>(&self, name: &str) -> Result<Option<T>, Error> {
        Ok(self.numbers(name)?.into_iter().next())
    }

    /// A finite number that is not negative. Apps send times with and without a fraction.
    pub fn decimal(&self, name: &str) -> Result<Option<f64>, Error> {
        match self.number::<f64>(name)? {
            Some(value) if !value.is_finite() || value < 0.0 => {
                Err(Error::invalid(name, "a number that is not negative"))
            }
            value => Ok(value),
        }
    }

    /// A boolean in any letter case, or 0 or 1.
    pub fn flag(&self, name: &str) -> Result<Option<bool>, Error> {
        match self.get(name).map(str::to_ascii_lowercase).as_deref() {
            None => Ok(None),
            Some("true" | "1") => Ok(Some(true)),
            Some("false" | "0") => Ok(Some(false)),
            Some(_) => Err(Error::invalid(name, "true or false")),
        }
    }

    /// The format in which the answer is requested.
    pub fn format(&self) -> Result<Format, Error> {
        match self.get("f").map(str::to_ascii_lowercase).as_deref() {
            None | Some("xml") => Ok(Format::Xml),
            Some("json") => Ok(Format::Json),
            Some(_) => Err(Error::invalid("f", "xml or json")),
        }
    }

    /// The request's credentials. It must have exactly one kind.
    pub fn login(&self) -> Result<Login<'_>, Error> {
        match ["apiKey", "u", "p", "t", "s"].map(|name| self.get(name)) {
            [Some(key), None, None, None, None] => Ok(Login::ApiKey(key)),
            [Some(_), ..] | [_, _, Some(_), Some(_), _] => Err(Error::new(
                Code::ConflictingLogins,
                "log in with only one of: `apiKey`; `u` and `p`; `u`, `t` and `s`",
            )),
            [_, None, ..] => Err(Error::missing("u")),
            [_, Some(user), _, Some(token), _] => {
                Ok(Login::Token(user, token, self.required("s")?))
            }
            [_, Some(user), ..] => Ok(Login::Password(user, self.required("p")?)),
        }
    }
}
