"""Turns the cells of a column that --keep copies, which are exact values (exact_value.h) or texts, into arrays."""

from __future__ import annotations

from typing import Any

EXACT_MARK = b"\xff\x01="  # begins a value of exact_value.h
TEXT_MARK = b"\xff\x03"  # follows the body of such a time or list, and begins its text


def of_items(items: Any, kind: Any, depth: int) -> Any:
    """Turns a binary array with the items of exact_value.h into an array of this type."""
    import pyarrow as pa
    import pyarrow.compute as pc

    types = pa.types
    if kind == pa.null():
        return pa.nulls(len(items))
    if hasattr(kind, "storage_type"):
        return pa.ExtensionArray.from_storage(kind, of_items(items, kind.storage_type, depth))
    if types.is_dictionary(kind):
        return of_items(items, kind.value_type, depth).dictionary_encode().cast(kind)
    is_null = pc.invert(pc.starts_with(items, "=")).fill_null(True)
    if types.is_nested(kind):
        return of_nested(pc.split_pattern(items.fill_null(b""), bytes([0xFF, ord("A") + depth])), is_null, kind, depth)
    bodies = pc.if_else(is_null, pa.nulls(len(items), items.type), pc.binary_replace_slice(items, 0, 1, b""))
    if "string" in str(kind) or "binary" in str(kind):
        values = pc.replace_substring(bodies, b"\xff\xfe", b"\xff")
        return (values.view(pa.string()) if "string" in str(kind) else values).cast(kind)
    texts = bodies.view(pa.string())
    if not types.is_temporal(kind):
        return (texts.cast(pa.float32()) if kind == pa.float16() else texts).cast(kind)
    scale = 3 * ["s", "ms", "us", "ns"].index(getattr(kind, "unit", "s"))
    ticks = texts.cast(pa.decimal128(38, scale)).view(pa.decimal128(38, 0)).cast(pa.int64())
    counted = pa.date32() if types.is_date(kind) else kind
    return ticks.cast(pa.int32() if counted.bit_width == 32 else pa.int64()).view(counted).cast(kind)


def any_item(kind: Any) -> bytes:
    """Returns an item of this type. A required member needs some value even in a null struct."""
    kind = getattr(kind, "storage_type", kind)
    return b"=" + b"0" * (kind.byte_width if str(kind).startswith("fixed_size_binary") else 1)


def of_nested(parts: Any, is_null: Any, kind: Any, depth: int) -> Any:
    """Makes lists, maps or structs. Each list of `parts` has the start of such a value, and then its items."""
    import pyarrow as pa
    import pyarrow.compute as pc

    lists = pc.list_slice(parts, 1)
    if not pa.types.is_map(kind) and not pa.types.is_struct(kind):
        items = of_items(lists.values, kind.value_type, depth + 1)
        return pa.ListArray.from_arrays(lists.offsets, items, mask=is_null).cast(kind)
    offsets, keys, values = pc.divide(lists.offsets, 2).cast(pa.int32()), lists.values[::2], lists.values[1::2]
    if pa.types.is_map(kind):
        keys, values = of_items(keys, kind.key_type, depth + 1), of_items(values, kind.item_type, depth + 1)
        gaps = pa.concat_arrays([is_null, pa.array([False])])
        return pa.MapArray.from_arrays(pc.if_else(gaps, None, offsets), keys, values).cast(kind)
    by_name = pa.MapArray.from_arrays(offsets, keys, values)
    found = (pc.map_lookup(by_name, pa.scalar(f"={member.name}".encode()), "first") for member in kind)
    filled = (items if kind[i].nullable else items.fill_null(any_item(kind[i].type)) for i, items in enumerate(found))
    members = [of_items(items, kind[i].type, depth + 1) for i, items in enumerate(filled)]
    return pa.StructArray.from_arrays(members, fields=list(kind), mask=is_null)


def in_categories(values: Any, kind: Any, categories: list[str]) -> Any:
    """Encodes strings with a dictionary that begins with these categories."""
    import pyarrow as pa
    import pyarrow.compute as pc

    dictionary = pc.unique(pa.concat_arrays([pa.array(categories, values.type), values.drop_null()]))
    indices = pc.index_in(values, dictionary).cast(kind.index_type)
    return pa.DictionaryArray.from_arrays(indices, dictionary, ordered=kind.ordered)


def of_copies(cells: Any, kind: Any, categories: list[str] | None = None) -> Any:
    """Restores a column of --keep. A cell is an exact value, or else the value's text, which is empty for a null."""
    import pyarrow as pa
    import pyarrow.compute as pc

    if categories is not None:
        return in_categories(of_copies(cells, kind.value_type), kind, categories)
    if pc.any(pc.match_substring(cells, TEXT_MARK)).as_py():
        both = b"(?s)^" + EXACT_MARK + b"(.*)" + TEXT_MARK + b"(.*)"
        cells = pc.replace_substring_regex(cells, both, EXACT_MARK + (b"\\2" if kind == pa.string() else b"\\1"))
    is_exact, is_empty = pc.starts_with(cells, EXACT_MARK), pc.equal(pc.binary_length(cells), 0)
    marked = pc.if_else(is_empty, cells, pc.binary_replace_slice(cells, 0, 0, b"="))
    items = pc.if_else(is_exact, pc.binary_replace_slice(cells, 0, len(EXACT_MARK) - 1, b""), marked)
    is_text = pc.invert(pc.or_(is_exact, is_empty))
    if not pa.types.is_temporal(kind) or not pc.any(is_text).as_py():
        return of_items(items, kind, 0)
    # A time from the name of a partition's folder is in ISO 8601.
    times = pc.if_else(is_text, cells, None).view(pa.string()).cast(kind)
    return pc.coalesce(times, of_items(pc.if_else(is_text, None, items), kind, 0))
