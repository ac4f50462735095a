use super::*;

/// An emulated terminal of unlimited height. When its width changes, it either reflows long lines,
/// as most terminals do, or leaves them as they are.
struct Terminal {
    width: usize,
    reflows: bool,
    rows: Vec<Row>,
    row: usize,
    column: usize,
    wraps: bool,
}

#[derive(Clone, Default)]
struct Row {
    text: Vec<char>,
    /// Whether the next row belongs to the same line.
    is_wrapped: bool,
}

impl Terminal {
    fn new(width: usize, reflows: bool) -> Self {
        let rows = vec![Row::default()];
        Self { width, reflows, rows, row: 0, column: 0, wraps: true }
    }

    fn feed(&mut self, bytes: &[u8]) {
        let mut symbols = std::str::from_utf8(bytes).expect("UTF-8").chars();
        while let Some(symbol) = symbols.next() {
            match symbol {
                '\r' => self.column = 0,
                '\n' => self.go_down(),
                '\x1b' => {
                    assert_eq!(symbols.next(), Some('['));
                    let mut number = String::new();
                    let end = symbols.by_ref().find(|symbol| {
                        number.push(*symbol);
                        symbol.is_ascii_alphabetic()
                    });
                    number.pop();
                    self.execute(&number, end.expect("it ends"));
                }
                symbol => self.put(symbol),
            }
        }
    }

    /// Executes a control sequence, given its parameter and its final character.
    fn execute(&mut self, number: &str, command: char) {
        let count = number.parse().unwrap_or(1);
        match (number, command) {
            (_, 'J') => {
                self.rows.truncate(self.row + 1);
                self.rows[self.row].text.truncate(self.column);
                self.rows[self.row].is_wrapped = false;
            }
            (_, 'G') => self.column = count - 1,
            (_, 'A') => self.row -= count,
            ("?7", _) => self.wraps = command == 'h',
            (_, 'h' | 'l' | 'm') => {}
            other => panic!("it does not know {other:?}"),
        }
    }

    fn put(&mut self, symbol: char) {
        if self.column == self.width && self.wraps {
            self.rows[self.row].is_wrapped = true;
            self.go_down();
            self.column = 0;
        }

        self.column = self.column.min(self.width - 1);
        let text = &mut self.rows[self.row].text;
        text.resize(text.len().max(self.column + 1), ' ');
        text[self.column] = symbol;
        self.column += 1;
    }

    fn go_down(&mut self) {
        self.row += 1;
        if self.row == self.rows.len() {
            self.rows.push(Row::default());
        }
    }

    fn resize(&mut self, width: usize) {
        self.width = width;
        if !self.reflows {
            return;
        }

        let mut rows: Vec<Row> = Vec::new();
        let mut line = Vec::new();
        let mut row = 0;
        for (index, old) in std::mem::take(&mut self.rows).into_iter().enumerate() {
            if index == self.row {
                assert!(line.is_empty() && self.column == 0, "the cursor begins a line");
                row = rows.len();
            }
            line.extend(old.text);
            if !old.is_wrapped {
                let whole = std::mem::take(&mut line);
                let mut parts: Vec<Row> = whole
                    .chunks(width)
                    .map(|part| Row { text: part.to_vec(), is_wrapped: true })
                    .collect();
                parts.resize(parts.len().max(1), Row::default());
                parts.last_mut().expect("there is one").is_wrapped = false;
                rows.append(&mut parts);
            }
        }

        self.rows = rows;
        self.row = row;
    }

    fn shown(&self) -> Vec<String> {
        let rows = self.rows.iter().map(|row| row.text.iter().collect::<String>());
        rows.map(|row| row.trim_end().to_owned()).collect()
    }
}

/// A block that fills the width except for the last column.
fn block(width: usize) -> Vec<String> {
    (1..=3).map(|line| line.to_string().repeat(width - 1)).collect()
}

#[test]
fn a_resize_leaves_no_remains_of_the_old_block() {
    for reflows in [true, false] {
        let mut terminal = Terminal::new(40, reflows);
        let mut painter = Painter::default();
        let mut draw = |terminal: &mut Terminal, paint| {
            let mut bytes = Vec::new();
            painter.paint(&mut bytes, paint, 24).expect("into memory");
            terminal.feed(&bytes);
        };

        draw(&mut terminal, Paint::Line("ann joined".to_owned()));
        draw(&mut terminal, Paint::Block(block(40)));
        for width in [15, 60, 12, 40] {
            terminal.resize(width);
            draw(&mut terminal, Paint::Block(block(width)));
            let want: Vec<String> =
                ["ann joined".to_owned()].into_iter().chain(block(width)).collect();
            assert_eq!(terminal.shown(), want, "{width}, {reflows}");
        }

        // A block that was laid out for the old width is cut off.
        terminal.resize(20);
        draw(&mut terminal, Paint::Block(block(40)));
        draw(&mut terminal, Paint::Line("ben joined".to_owned()));
        assert_eq!(terminal.shown()[..3], ["ann joined", "ben joined", &*"1".repeat(20)]);

        let mut bytes = Vec::new();
        Painter::end(&mut bytes).expect("into memory");
        terminal.feed(&bytes);
        assert_eq!(terminal.shown(), ["ann joined", "ben joined", ""]);
    }
}

#[test]
fn a_block_is_no_higher_than_the_terminal() {
    let mut painter = Painter::default();
    let mut bytes = Vec::new();
    painter.paint(&mut bytes, Paint::Block(block(9)), 2).expect("into memory");

    let mut terminal = Terminal::new(9, true);
    terminal.feed(&bytes);
    assert_eq!(terminal.shown(), ["11111111", "22222222"]);
}
