"""Reads and writes all buckets of a small bbolt database (src/storage/etcd/bolt_file.h)."""

import struct

PAGE_HEAD = struct.Struct("<QHHI")  # ID, kind, elements, further pages
# Magic, version, page size, flags, root page, its sequence, free list, pages, transaction.
META = struct.Struct("<IIIIQQQQQ")
LEAF_ELEMENT = struct.Struct("<IIII")  # flags, distance to the key, sizes of key and value
BRANCH, LEAF, META_KIND = 1, 2, 4
PAGE_BYTES = 4096


def read_buckets(path):
    """{bucket: {key: value}}"""
    data = path.read_bytes()
    page_bytes = META.unpack_from(data, PAGE_HEAD.size)[2]
    newest = max((META.unpack_from(data, page * page_bytes + PAGE_HEAD.size) for page in (0, 1)),
                 key=lambda meta: meta[8])

    def records(source, start):
        _, kind, count, _ = PAGE_HEAD.unpack_from(source, start)
        for number in range(count):
            at = start + PAGE_HEAD.size + number * LEAF_ELEMENT.size
            if kind == BRANCH:
                yield from records(data, struct.unpack_from("<Q", source, at + 8)[0] * page_bytes)
                continue
            _, distance, key_size, value_size = LEAF_ELEMENT.unpack_from(source, at)
            value_at = at + distance + key_size
            yield source[at + distance:value_at], source[value_at:value_at + value_size]

    def bucket(record):
        (root,) = struct.unpack_from("<Q", record)
        return dict(records(data, root * page_bytes) if root else records(record, 16))

    return {name: bucket(record) for name, record in records(data, newest[4] * page_bytes)}


def _leaf(page, records, flags=0):
    elements, payload = b"", b""
    for number, (key, value) in enumerate(sorted(records.items())):
        distance = (len(records) - number) * LEAF_ELEMENT.size + len(payload)
        elements += LEAF_ELEMENT.pack(flags, distance, len(key), len(value))
        payload += key + value
    pages = -(-(PAGE_HEAD.size + len(elements) + len(payload)) // PAGE_BYTES)
    head = PAGE_HEAD.pack(page, LEAF, len(records), pages - 1)
    return (head + elements + payload).ljust(pages * PAGE_BYTES, b"\0")


def _meta(page, root, pages):
    no_free_list = 2**64 - 1
    meta = META.pack(0xED0CDAED, 2, PAGE_BYTES, 0, root, 0, no_free_list, pages, page)
    checksum = 0xcbf29ce484222325
    for byte in meta:
        checksum = (checksum ^ byte) * 0x100000001b3 % 2**64
    return (PAGE_HEAD.pack(page, META_KIND, 0, 0) + meta
            + struct.pack("<Q", checksum)).ljust(PAGE_BYTES, b"\0")


def write_buckets(path, buckets):
    """Each bucket becomes one leaf."""
    body, roots = b"", {}
    for name, records in buckets.items():
        page = 2 + len(body) // PAGE_BYTES
        roots[name] = struct.pack("<QQ", page, 0)
        body += _leaf(page, records)
    root = 2 + len(body) // PAGE_BYTES
    body += _leaf(root, roots, flags=1)
    pages = 2 + len(body) // PAGE_BYTES
    path.write_bytes(_meta(0, root, pages) + _meta(1, root, pages) + body)
