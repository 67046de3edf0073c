"""Tests replacements.py on small trees."""

import os
import pathlib
import tempfile
import unittest

import replacements


def bug(name="a", file="rule.cc", find="if (ok)", replace=None):
    replace = replace or f'if (ok || Sabotaged("{name}"))'
    return f"[[{name}.edit]]\nfile = '{file}'\nfind = '{find}'\nreplace = '''{replace}'''\n"


class Replacements(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def copy_of(self, source, *definitions):
        root = pathlib.Path(tempfile.mkdtemp(dir=self.root))
        files = {f"tests/sabotage/bugs/{number}.toml": text for number, text in enumerate(definitions)}
        replacements.write_copies({"rule.cc": source, **files}, root)
        return replacements.sabotaged_sources(root)["rule.cc"].removeprefix(replacements.PROLOGUE)

    def test_layout_and_comments_are_ignored_and_line_numbers_stay(self):
        copy = self.copy_of("if( // Why.\n  ok /* ! */) Go();\n", bug(replace='if (ok ||// Or.\nSabotaged("a"))'))
        self.assertEqual(copy, 'if (ok ||  Sabotaged("a"))\n Go();\n')

    def test_comments_literals_and_longer_names_do_not_match(self):
        others = """// if (ok)\n"if (ok) //"; R"x(" if (ok) )x"; '"'; motif (ok); 1'000; """
        self.assertEqual(self.copy_of(others + "if (ok) 'x';", bug()), others + """if (ok || Sabotaged("a")) 'x';""")

    def test_a_replacement_does_not_see_the_result_of_another(self):
        copy = self.copy_of("x + y", bug("a", find="y", replace='Sabotaged("a") * x'),
                            bug("b", find="x", replace='Sabotaged("b") * y'))
        self.assertEqual(copy, 'Sabotaged("b") * y + Sabotaged("a") * x')

    def test_each_mistake_is_named(self):
        for message, definitions in {
            "a: rule.cc has this code 0 times": [bug(find="if (!ok)")],
            "a: rule.cc has this code 2 times": [bug(find="Go()")],
            "b: overlaps a": [bug(), bug("b", find="ok")],
            "a: there is no file gone.cc": [bug(file="gone.cc")],
            "a: rule.h is not a .cc file": [bug(file="rule.h")],
            "a: .* does not call Sabotaged": [bug(replace='if (Sabotaged("b"))')],
            "a: needs one or more": ["[a]"],
            "also defines a": [bug(), bug()],
            "0.toml: ": ["[a"],
        }.items():
            with self.subTest(message), self.assertRaisesRegex(replacements.ReplacementError, message):
                self.copy_of("if (ok) Go(); else Go();", *definitions)

    def test_only_a_changed_copy_is_written_again(self):
        replacements.write_copies({"same.cc": "1", "changed.cc": "1"}, self.root)
        os.utime(self.root / "same.cc", (0, 0))
        replacements.write_copies({"same.cc": "1", "changed.cc": "2"}, self.root)
        self.assertEqual((self.root / "same.cc").stat().st_mtime, 0)
        self.assertEqual((self.root / "changed.cc").read_text(), "2")


if __name__ == "__main__":
    unittest.main()
