//! `--format`: the line that a person wants for each result, as in `{artist}: {title}`.

use std::fmt::Debug;

/// A value that a template can name between braces.
pub trait Field: Copy + Debug + Send + Sync + 'static {
    /// All fields, by name.
    const ALL: &'static [(&'static str, Self)];
}

/// A line with fields in it.
#[derive(Clone, Debug)]
pub struct Template<F>(Vec<Part<F>>);

#[derive(Clone, Debug)]
pub enum Part<F> {
    Text(String),
    Field(F),
}

impl<F: Field> Template<F> {
    /// Reads a line: fields between braces, `{{` and `}}` for braces, `\t` and `\n` for a tab and a
    /// new line.
    ///
    /// # Errors
    /// A sentence that says what is wrong, and which fields there are.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut parts = Vec::new();
        let mut plain = String::new();
        let mut characters = text.chars().peekable();
        while let Some(character) = characters.next() {
            match character {
                '{' | '}' if characters.next_if_eq(&character).is_some() => plain.push(character),
                '{' => {
                    let name: String =
                        std::iter::from_fn(|| characters.next_if(|next| *next != '}')).collect();
                    if characters.next().is_none() {
                        return Err("a '{' has no closing '}'; write '{{' for a brace".to_owned());
                    }
                    parts.push(Part::Text(std::mem::take(&mut plain)));
                    parts.push(Part::Field(field(name.trim())?));
                }
                '\\' if characters.next_if_eq(&'t').is_some() => plain.push('\t'),
                '\\' if characters.next_if_eq(&'n').is_some() => plain.push('\n'),
                _ => plain.push(character),
            }
        }

        parts.push(Part::Text(plain));
        Ok(Self(parts))
    }

    /// Fills in each field with the text that `value` returns for it.
    pub fn fill(&self, value: impl Fn(F) -> String) -> String {
        let part = |part: &Part<F>| match part {
            Part::Text(text) => text.clone(),
            Part::Field(field) => value(*field),
        };
        self.0.iter().map(part).collect()
    }
}

fn field<F: Field>(name: &str) -> Result<F, String> {
    let known = F::ALL.iter().find(|(known, _)| *known == name);
    known.map(|(_, field)| *field).ok_or_else(|| {
        let names: Vec<&str> = F::ALL.iter().map(|(name, _)| *name).collect();
        format!("there is no field '{}'; there are {}", name.escape_debug(), names.join(", "))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Clone, Copy, Debug)]
    enum Color {
        Red,
        Blue,
    }

    impl Field for Color {
        const ALL: &'static [(&'static str, Self)] = &[("red", Self::Red), ("blue", Self::Blue)];
    }

    fn filled(text: &str) -> Result<String, String> {
        Template::<Color>::parse(text).map(|line| line.fill(|color| format!("{color:?}")))
    }

    #[test]
    fn fields_are_filled_in() {
        assert_eq!(filled("{red} and { blue }"), Ok("Red and Blue".to_owned()));
        assert_eq!(filled("{{red}}\\t{red}\\n\\x"), Ok("{red}\tRed\n\\x".to_owned()));
        assert_eq!(filled(""), Ok(String::new()));
    }

    #[test]
    fn an_unknown_field_is_refused_with_the_list_of_fields() {
        let refused = filled("{green}").expect_err("there is none");
        assert_eq!(refused, "there is no field 'green'; there are red, blue");
        assert!(filled("{red").is_err_and(|why| why.contains("no closing '}'")));
    }
}
