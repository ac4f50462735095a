//! Keeps the replaced rules of `apply` out of the features.
//!
//! A stored log must replay by the rules under which it was written. So where a rule has been
//! replaced, a feature does not call its function directly, but through a table: `cx.rules` in the
//! shard, and `self.rules` among people. The tables are chosen when the feature level is set. At
//! the current level, each entry only calls the feature's function of the same name. At a lower
//! level, it is the old rule from `shard/replay/` or `people/replay.rs`.
//!
//! To replace a rule at a new level:
//!
//! 1. Give the part that changes a function of its own, and write the new rule there.
//! 2. Add an entry to the table of its area, and move the old code next to it.
//! 3. Make `apply` call the function through the table.
//!
//! An entry must cover everything that its old rule does differently, because old rules also call
//! today's code. A query may bypass the table if the rule has not changed since
//! [`FLOOR`](crate::level::FeatureLevel::FLOOR), and so may an operation that is newer than the
//! change.

/// Declares a table of rules, with a method for each and a constructor `at(level)`.
///
/// The body of a rule reads like a match on the feature level. An arm `..LEVEL` applies below that
/// level, the lowest comes first, and `_` is today's rule. The comment describes the old ones.
macro_rules! rules {
    (
        $vis:vis struct $table:ident;
        $(
            $(#[$doc:meta])*
            fn $name:ident $(<$life:lifetime>)? ($($params:tt)*) $(-> $output:ty)? { $($arms:tt)* }
        )*
    ) => {
        #[allow(clippy::type_complexity, reason = "each type is the signature of a method")]
        $vis struct $table {
            $($name: $crate::replay::rules!(@type [$($life)?] ($($params)*) $($output)?),)*
        }

        impl $table {
            #[allow(unused_variables, reason = "an old rule may not need every parameter")]
            $vis fn at(level: $crate::level::FeatureLevel) -> Self {
                Self { $($name: $crate::replay::rules!(@choose level ($($params)*) $($arms)*),)* }
            }

            $($crate::replay::rules! {
                @method $(#[$doc])* $vis fn $name [$($life)?] ($($params)*) $($output)?
            })*
        }
    };

    (@type [$($life:lifetime)?] ($($arg:ident: $type:ty),* $(,)?) $($output:ty)?) => {
        for<$($life)?> fn($($type),*) $(-> $output)?
    };

    (@choose $level:ident ($($arg:ident: $type:ty),* $(,)?) _ => $today:expr,) => {
        |$($arg),*| $today
    };
    (@choose $level:ident $params:tt ..$end:ident => $old:expr, $($later:tt)+) => {
        if $level < $crate::level::FeatureLevel::$end {
            $crate::replay::rules!(@choose $level $params _ => $old,)
        } else {
            $crate::replay::rules!(@choose $level $params $($later)+)
        }
    };

    (
        @method $(#[$doc:meta])* $vis:vis fn $name:ident [$($life:lifetime)?]
        ($($arg:ident: $type:ty),* $(,)?) $($output:ty)?
    ) => {
        $(#[$doc])*
        $vis fn $name<$($life)?>(&self, $($arg: $type),*) $(-> $output)? {
            (self.$name)($($arg),*)
        }
    };
}

pub(crate) use rules;
