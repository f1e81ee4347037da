"""What the znodes of a Dubbo registry do not show."""

from tests.support.results import numbers_in
from tests.unit.zkbridge.features.applications.tables import Application


def test_persistent_provider_is_neither_missing_nor_known_to_run() -> None:
    layout = {
        "/dubbo/org.Shop/providers/dubbo%3A%2F%2Fh1%3A20880%2Forg.Shop%3Fdynamic%3Dfalse": (0, b""),
        "/dubbo/org.Shop/consumers/consumer%3A%2F%2Fh2%2Forg.Shop": (7, b""),
    }
    group = Application("/dubbo", layout).group
    assert (numbers_in(group.message), group.problems) == ([1], [])
