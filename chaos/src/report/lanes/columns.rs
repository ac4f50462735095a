//! A value over time, reduced to one column per few pixels, so that the picture stays small however
//! long the run was.

use super::{Axis, PLOT};
use crate::report::text::number;

/// Pixels of a column.
const COLUMN: f64 = 2.0;

/// The largest value within each column.
pub(super) struct Columns {
    axis: Axis,
    largest: Vec<Option<f64>>,
}

impl Columns {
    pub(super) fn new(axis: Axis) -> Self {
        Self { axis, largest: vec![None; (PLOT / COLUMN).ceil() as usize] }
    }

    /// Records that the value was `value(t)` between two times. It must not decrease in between.
    pub(super) fn hold(&mut self, from_ns: i64, until_ns: i64, value: impl Fn(i64) -> f64) {
        let first = self.index(from_ns);
        let last = self.index(until_ns);
        for index in first..=last {
            let end_ns = self.begin_ns(index + 1).min(until_ns);
            let value = value(end_ns);
            let column = &mut self.largest[index];
            *column = Some(column.map_or(value, |known| known.max(value)));
        }
    }

    /// All values.
    pub(super) fn values(&self) -> impl Iterator<Item = f64> {
        self.largest.iter().flatten().copied()
    }

    /// An SVG path that fills the area between the values and `base`. `y` maps a value to its
    /// position.
    pub(super) fn area(&self, base: f64, class: &str, y: impl Fn(f64) -> f64) -> String {
        let mut path = String::new();
        let mut height = None;
        for (index, value) in self.largest.iter().enumerate() {
            let now = value.map(|value| number(y(value)));
            if now == height {
                continue;
            }

            let x = number(self.axis.ms(self.begin_ns(index)));
            match (&height, &now) {
                (None, Some(now)) => path.push_str(&format!("M{x} {base}V{now}")),
                (Some(_), Some(now)) => path.push_str(&format!("H{x}V{now}")),
                (Some(_), None) => path.push_str(&format!("H{x}V{base}Z")),
                (None, None) => {}
            }
            height = now;
        }

        if height.is_some() {
            path.push_str(&format!("H{}V{base}Z", number(self.axis.ms(self.axis.end_ns))));
        }
        if path.is_empty() { path } else { format!("<path class=\"{class}\" d=\"{path}\"/>") }
    }

    fn index(&self, at_ns: i64) -> usize {
        ((self.axis.px(at_ns) / COLUMN).max(0.0) as usize).min(self.largest.len() - 1)
    }

    fn begin_ns(&self, index: usize) -> i64 {
        (index as f64 * COLUMN / PLOT * self.axis.end_ns as f64) as i64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_keeps_its_largest_value() {
        let axis = Axis { end_ns: 1_000_000_000 };
        let mut columns = Columns::new(axis);
        assert_eq!(columns.area(10.0, "a", |value| value), "");
        columns.hold(0, 500_000_000, |_| 1.0);
        columns.hold(0, 1, |_| 3.0);
        assert_eq!(columns.largest[0], Some(3.0));
        assert_eq!(columns.largest[1], Some(1.0));
        assert_eq!(columns.largest.last(), Some(&None));
        let area = columns.area(10.0, "a", |value| value);
        assert!(
            area.starts_with("<path class=\"a\" d=\"M0 10V3H") && area.ends_with("V10Z\"/>"),
            "{area}"
        );
    }
}
