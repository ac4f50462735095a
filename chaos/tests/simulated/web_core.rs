//! The page's pure modules, run by QuickJS with time injected, against what the Rust code says of the same input.

mod clocks;
mod rooms;

use rquickjs::loader::{FileResolver, ScriptLoader};
use rquickjs::promise::MaybePromise;
use rquickjs::{CatchResultExt, Context, Function, Module, Object, Runtime};
use serde_json::Value;

/// Calls a function of `stage.js` with one argument. Both that and the result go by JSON.
fn call(function: &str, argument: &Value) -> Value {
    // The resolver takes paths from the working directory, which is that of this package.
    let stage = "tests/simulated/web_core/stage.js";
    let runtime = Runtime::new().expect("an engine");
    runtime.set_loader(FileResolver::default().with_path("."), ScriptLoader::default());
    let text = Context::full(&runtime).expect("a context").with(|ctx| {
        let run = || {
            let module: Object = Module::import(&ctx, stage)?.finish()?;
            let function: Function = module.get(function)?;
            let result: MaybePromise = function.call((ctx.json_parse(argument.to_string())?,))?;
            ctx.json_stringify(result.finish::<rquickjs::Value>()?)?
                .map(|text| text.to_string())
                .transpose()
        };
        run().catch(&ctx).map_err(|error| error.to_string())
    });
    serde_json::from_str(&text.expect("it runs").expect("a result")).expect("JSON")
}

fn numbers(list: &Value) -> Vec<f64> {
    list.as_array()
        .expect("a list")
        .iter()
        .map(|number| number.as_f64().expect("a number"))
        .collect()
}
