"""Each check of plain_code finds its habit, and passes the plain form."""

import unittest

from plain_code import findings


def lines_found(source, path="src/room.rs"):
    return [finding.line for finding in findings(path, source)]


class PlainCode(unittest.TestCase):
    def test_a_tuple_let_is_found_but_a_destructured_call_is_not(self):
        self.assertEqual(lines_found("let (a, mut b) =\n    (1, 2);"), [2])
        self.assertEqual(lines_found("let (a, b) = channel();"), [])

    def test_a_filter_that_ignores_its_value_is_found(self):
        self.assertEqual(lines_found("name.filter(|_| is_shown)"), [1])
        self.assertEqual(lines_found("name.filter(|name| name.is_empty())"), [])

    def test_a_tuple_parameter_is_found(self):
        self.assertEqual(lines_found("fn draw(area: Area, (x, y): (u16, u16)) {}"), [1])

    def test_only_a_closure_of_several_lines_needs_a_named_argument(self):
        self.assertEqual(lines_found("rows.map(|it| {\n    it.id\n})"), [1])
        self.assertEqual(lines_found("rows.map(|it| it.get(')'))\n    .count();"), [])

    def test_a_long_paragraph_is_found_but_a_table_is_not(self):
        self.assertEqual(lines_found("fn run() {\n" + "    step();\n" * 26 + "}"), [2])
        self.assertEqual(lines_found(("    step();\n" * 25 + "\n") * 2), [])
        self.assertEqual(lines_found("    Kind::A => 1,\n" * 40), [])

    def test_a_discarded_result_needs_a_reason(self):
        self.assertEqual(lines_found("// Stop.\nstop();\nlet _ = send();"), [3])
        self.assertEqual(lines_found("// Nobody may be waiting.\nlet _ = one();\nlet _ = other();"), [])

    def test_comments_and_strings_are_not_code(self):
        self.assertEqual(lines_found('// a.filter(|_| b)\nlet text = r#"a.filter(|_| "b")"#;'), [])

    def test_tests_may_be_dense_but_their_comments_must_fit(self):
        source = "let (a, b) = (1, 2);\n// " + "x" * 98
        self.assertEqual(lines_found(source, "proto/tests/model.rs"), [2])
        self.assertEqual(lines_found("#[cfg(test)]\nmod tests {\n" + source), [4])

    def test_each_javascript_parameter_has_its_own_line(self):
        self.assertEqual(lines_found("/** @param {string} a @param {string} b */", "view.js"), [1])
        self.assertEqual(lines_found("/** @param {string} a */", "view.js"), [])


if __name__ == "__main__":
    unittest.main()
