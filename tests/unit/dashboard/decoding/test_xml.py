"""The editor saves what the XML decoder returns. It uses Expat, so libxml2 is the judge."""

import re

from hypothesis import example, given
from hypothesis import strategies as st
from lxml import etree

from dashboard.decoding.xml import Xml

LEAVES = st.sampled_from(
    [
        *(" ", "\n\t", "\r\n", "\xa0", "\u2028", "text", "a > b", "&#233;", "&#32;", "&quot;", "é"),
        *("<b/>", "<b />", "<b></b>", "<b c='/>'/>", "<!-- <a> -->", "<?pi <a> ?>", "<![CDATA[ </a> ]]>"),
    ]
)
ATTRIBUTES = st.sampled_from(["", " b='\"1\"'", ' b="/>"', '\n b="1&#10;\n2"', " xml:space = 'preserve'"])


def build_elements(children: st.SearchStrategy[str]) -> st.SearchStrategy[str]:
    return st.builds("<a{}>{}</a>".format, ATTRIBUTES, st.lists(children, max_size=4).map("".join))


def describe(element: etree._Element, *, is_exact: bool = False) -> object:
    """Leave out only the whitespace between elements that have no text beside them."""
    texts = [element.text or "", *(child.tail or "" for child in element)]
    is_exact |= bool("".join(texts).strip(" \t\n")) or element.find("*") is None or "preserve" in element.values()
    return element.tag, element.items(), is_exact and texts, [describe(child, is_exact=is_exact) for child in element]


@given(
    st.sampled_from(["", "<?xml version='1.0' encoding='ISO-8859-1'?>"]),
    build_elements(st.recursive(LEAVES, build_elements, max_leaves=12)),
)
@example("", "<a>text<a><b/> <b/></a></a>")
@example("", "<a><!-- empty --></a>")
def test_formatting_changes_only_insignificant_whitespace(declaration: str, root: str) -> None:
    source = (declaration + root).encode()
    formatted = Xml().decode(source, 100_000).text.encode()
    assert describe(etree.fromstring(formatted)) == describe(etree.fromstring(source))
    assert re.sub(rb"\s", b"", formatted) == re.sub(rb"\s", b"", source)
