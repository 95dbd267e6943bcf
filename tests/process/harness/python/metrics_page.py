"""Reads Prometheus' text format, as far as tests need it."""

import re
import urllib.request

_SAMPLE = re.compile(r'^([a-zA-Z_:][a-zA-Z0-9_:]*)(?:\{(.*)\})? (\S+)$')
_LABEL = re.compile(r'([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\]|\\.)*)"')
_PARTS = ("_bucket", "_sum", "_count")


class Family:
    """A metric: its type, and its samples as (name, labels, value)."""

    def __init__(self, name, kind):
        self.name = name
        self.kind = kind
        self.samples = []

    def label_names(self):
        return {name for _, labels, _ in self.samples for name in labels if name != "le"}

    def bounds(self):
        """Upper bounds of a histogram's buckets."""
        return sorted({float(labels["le"]) for _, labels, _ in self.samples if "le" in labels})


class MetricsPage:
    def __init__(self, text):
        self.families = {}
        for line in text.splitlines():
            if line.startswith("# TYPE "):
                _, _, name, kind = line.split(" ")
                self.families[name] = Family(name, kind)
            elif line and not line.startswith("#"):
                name, labels, value = _SAMPLE.match(line).groups()
                self._family_of(name).samples.append(
                    (name, dict(_LABEL.findall(labels or "")), float(value)))

    def _family_of(self, sample):
        if sample in self.families:
            return self.families[sample]
        for part in _PARTS:
            if sample.endswith(part) and sample.removesuffix(part) in self.families:
                return self.families[sample.removesuffix(part)]
        raise ValueError(f"{sample} has no type")

    def names(self):
        """Of all samples."""
        return {name for family in self.families.values() for name, _, _ in family.samples}

    def value(self, name, /, **labels):
        """The sum of the samples with this name and these labels."""
        found = [value for sample, have, value in self._family_of(name).samples
                 if sample == name and labels.items() <= have.items()]
        if not found:
            raise KeyError(f"{name} {labels}")
        return sum(found)


def scrape(address):
    with urllib.request.urlopen(f"http://{address}/metrics", timeout=30) as answer:
        return MetricsPage(answer.read().decode())
