"""What differs between a recorded answer and one of today. What was added since is no difference."""

import json

# Texts for people: there has to be one, in any words. Names of enum values and errors are no such texts.
WORDING = {"waitingFor", "waiting_for", "reason", "description", "message", "summary"}


def compare(subject, expected, actual):
    yield from (f"{subject}: {line}" for line in differences(expected, actual))


def differences(expected, actual, path=""):
    """A line for each value that is missing or changed."""
    if isinstance(expected, dict) and isinstance(actual, dict):
        yield from differences_of_objects(expected, actual, path)
    elif isinstance(expected, list) and isinstance(actual, list):
        yield from differences_of_lists(expected, actual, path)
    elif expected != actual or isinstance(expected, bool) != isinstance(actual, bool):
        if isinstance(expected, str) and isinstance(actual, str) and len(expected) > 60:
            pairs = enumerate(zip(expected, actual))
            at = next((at for at, (one, now) in pairs if one != now), min(len(expected), len(actual)))
            now, before = (shorten(text[max(0, at - 20) :]) for text in (actual, expected))
            yield f"{path} is {now} around character {at}, it was {before}"
        else:
            yield f"{path} is {shorten(actual)}, it was {shorten(expected)}"


def differences_of_objects(expected, actual, path):
    if "refused" in actual and "refused" not in expected:
        yield f"{path} is refused: {shorten(actual['refused'])}"
        return
    for name, value in expected.items():
        here = f"{path}.{name}" if path else name
        if name not in actual:
            yield f"{here} is missing, it was {shorten(value)}"
        elif name == "oldest_due_seconds":
            # Ages depend on the time of the check.
            yield from differences(sorted(value), sorted(actual[name]), here)
        elif name == "warnings" or (name in WORDING and isinstance(value, str) and not value.isupper()):
            if value and not actual[name]:
                yield f"{here} is empty, it was {shorten(value)}"
        else:
            yield from differences(value, actual[name], here)


def differences_of_lists(expected, actual, path):
    ids, ids_now = ([message_id(one) for one in items] for items in (expected, actual))
    if None in ids + ids_now or len(set(ids)) < len(ids):
        if len(expected) != len(actual):
            yield f"{path} has {len(actual)} items, it had {len(expected)}"
        pairs = [(f"[{at}]", one, now) for at, (one, now) in enumerate(zip(expected, actual))]
    else:
        yield from (f"{path or 'the list'} lacks {id}" for id in ids if id not in ids_now)
        yield from (f"{path or 'the list'} has {id}, which it did not have" for id in ids_now if id not in ids)
        if [id for id in ids if id in ids_now] != [id for id in ids_now if id in ids]:
            yield f"{path} has another order"
        now = dict(zip(ids_now, actual))
        pairs = [(f"[{id}]", one, now[id]) for id, one in zip(ids, expected) if id in now]
    for item, one, now in pairs:
        yield from differences(one, now, path + item)


def message_id(value):
    """What identifies a message in a list."""
    return (value.get("messageId") or value.get("message_id")) if isinstance(value, dict) else None


def shorten(value):
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) <= 100 else text[:100] + "…"


def parse_output(text):
    """What a command printed as JSON: one value, or one on each line."""
    try:
        return json.loads(text)
    except ValueError:
        return [json.loads(line) for line in text.splitlines()]


def lines_of(file):
    return [line for line in file.read_text().splitlines() if line and not line.startswith("#")]
