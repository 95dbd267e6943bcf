"""The command line and the output of etcd's own `benchmark put`."""

import dataclasses
import re


@dataclasses.dataclass(frozen=True)
class Summary:
    ok: int
    rate: float
    errors_by_kind: dict[str, int]


def put_command(program: str, endpoints: list[str], total: int) -> list[str]:
    return [program, "put", f"--endpoints={','.join(endpoints)}", "--conns=100", "--clients=1000",
            "--key-size=8", "--sequential-keys", "--key-space-size=100000", "--val-size=256",
            f"--total={total}"]


def parse_summary(output: str, total: int) -> Summary:
    """The program exits with 0 even if requests fail, so this accounts for each of them."""
    successes, _, failures = output.partition("Error distribution:")
    rate = re.search(r"Requests/sec:\s*([\d.]+)", successes)
    ok = sum(int(count) for count in re.findall(r"^\s+[\d.]+ \[(\d+)\]\s*\|", successes, re.M))
    errors = {kind: int(count) for count, kind in re.findall(r"\[(\d+)\]\s+(.+)", failures)}
    if rate is None or ok == 0 or ok + sum(errors.values()) != total:
        raise ValueError(f"its output reports {ok} of {total} puts as successful: {output[-300:]}")
    return Summary(ok, float(rate[1]), errors)
