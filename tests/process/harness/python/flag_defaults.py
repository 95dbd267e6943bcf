"""stele refuses two values of one of its own flags, so a test's helper leaves its default out."""

from collections.abc import Sequence


def with_defaults(words: Sequence[object], *defaults: str) -> list[object]:
    """Those of `defaults` whose flag `words` lacks, and then `words`."""
    given = {str(word).split("=")[0] for word in words}
    return [*(each for each in defaults if each.split("=")[0] not in given), *words]
