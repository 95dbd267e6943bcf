"""Prints the settings under a prefix, and again after each change.

usage: reloading_config.py HOST:PORT PREFIX
"""

import sys
import time
from collections.abc import Iterator

import etcd3  # type: ignore


def follow(endpoint: str, prefix: str) -> Iterator[dict[str, str]]:
    """Yields all values under the prefix, at the start and whenever they may have changed."""
    while True:
        try:
            with etcd3.client(*endpoint.rsplit(":", 1), timeout=5) as client:
                while True:
                    response = client.get_prefix_response(prefix)
                    yield {kv.key.decode().removeprefix(prefix): kv.value.decode()
                           for kv in response.kvs}
                    # Starting right after the revision that was read misses no change.
                    events, cancel = client.watch_prefix(
                        prefix, start_revision=response.header.revision + 1)
                    next(events, None)
                    cancel()
        except etcd3.Etcd3Exception as error:
            print(f"retrying after {error!r}", file=sys.stderr)
            time.sleep(1)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    for settings in follow(sys.argv[1], sys.argv[2]):
        print("settings:", *(f"{name}={value}" for name, value in settings.items()), flush=True)
