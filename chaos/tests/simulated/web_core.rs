//! Runs the page's pure modules in Node.js with injected time, and compares them with the Rust code
//! on the same input.

mod clocks;
mod rooms;

use std::io::Write;
use std::process::{Command, Stdio};

use serde_json::Value;

/// Calls a function of `stage.js` with one argument. The argument and the result are passed as
/// JSON.
fn call(function: &str, argument: &Value) -> Value {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/simulated/web_core/call.js");
    let mut node = Command::new("node");
    node.args([script, function]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut node = node.spawn().expect("Node.js 26 is installed");
    let input = node.stdin.as_mut().expect("a pipe");
    input.write_all(argument.to_string().as_bytes()).expect("it reads the argument");
    let output = node.wait_with_output().expect("it exits");
    assert!(output.status.success(), "{function} failed");
    serde_json::from_slice(&output.stdout).expect("JSON")
}

fn numbers(list: &Value) -> Vec<f64> {
    list.as_array()
        .expect("a list")
        .iter()
        .map(|number| number.as_f64().expect("a number"))
        .collect()
}
