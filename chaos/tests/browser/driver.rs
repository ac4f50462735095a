//! Puppeteer in a Node.js process. `driver.js` lists the actions.

use std::cell::RefCell;
use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, anyhow};
use jam_chaos::harness::cluster::binaries;
use serde_json::{Value, json};

/// The process is killed when this is dropped.
pub struct Driver {
    node: Child,
    replies: RefCell<Lines<BufReader<ChildStdout>>>,
}

impl Driver {
    /// Opens an empty page in the browser that has this DevTools URL.
    pub fn connect(url: &str) -> Result<Self> {
        let mut node = Command::new("node");
        node.args([concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/driver.js"), url]);
        if std::env::var_os("NODE_PATH").is_none() {
            node.env("NODE_PATH", binaries()?.join("../node/node_modules"));
        }
        node.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut node = node.spawn().context("can't start Node.js; install version 26")?;
        let replies = BufReader::new(node.stdout.take().context("a pipe")?).lines();
        Ok(Self { node, replies: RefCell::new(replies) })
    }

    /// Runs an action and returns its result.
    pub fn call(&self, action: &str, values: &[&str]) -> Result<Value> {
        let request = format!("{}\n", json!([action, values]));
        self.node.stdin.as_ref().context("a pipe")?.write_all(request.as_bytes())?;
        let reply = self.replies.borrow_mut().next();
        let reply =
            reply.context("the driver exited; scripts/test installs Puppeteer for it")??;
        let result: Result<Value, String> = serde_json::from_str(&reply)?;
        result.map_err(|error| anyhow!("{action} {values:?}: {error}"))
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.node.kill();
        let _ = self.node.wait();
    }
}
