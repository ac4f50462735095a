//! The token that a call carries.

use tonic::metadata::{Ascii, MetadataMap, MetadataValue};
use tonic::service::Interceptor;
use tonic::{Request, Status};

/// The cluster's token, if its operator set one. As an interceptor it puts the token on every request.
#[derive(Clone, Debug, Default)]
pub struct Bearer(Option<MetadataValue<Ascii>>);

/// No header can hold the token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a token must be one line of visible ASCII characters")]
pub struct NotAscii;

impl Bearer {
    /// From the token as the operator handed it out; blanks around it don't count.
    ///
    /// # Errors
    /// If no header can hold it.
    pub fn new(token: Option<&str>) -> Result<Self, NotAscii> {
        let Some(token) = token else { return Ok(Self(None)) };
        let header = format!("Bearer {}", token.trim());
        let mut header = header.parse::<MetadataValue<Ascii>>().map_err(|_| NotAscii)?;
        header.set_sensitive(true);
        Ok(Self(Some(header)))
    }

    /// Puts it into a call, in place of one that is there.
    pub fn sign(&self, metadata: &mut MetadataMap) {
        if let Some(header) = &self.0 {
            metadata.insert("authorization", header.clone());
        }
    }
}

impl Interceptor for Bearer {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        self.sign(request.metadata_mut());
        Ok(request)
    }
}
