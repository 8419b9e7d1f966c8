"""Stands in for the node's copy of a state. It shares no code with the library, and is strict."""

import json

import covey


def apply(document, patch):
    """Returns `document` after a JSON Patch (RFC 6902), and fails if an operation doesn't fit."""
    for operation in patch:
        names = operation["path"].split("/")[1:]
        names = [name.replace("~1", "/").replace("~0", "~") for name in names]
        document = apply_at(document, names, operation)
    return document


def apply_at(target, names, operation):
    if not names:
        assert operation["op"] == "replace", operation
        return operation["value"]

    name, *rest = names
    is_insertion = operation["op"] == "add" and not rest
    if isinstance(target, list):
        assert name.isdecimal(), operation
        name = int(name)
        assert name < len(target) + is_insertion, operation
    else:
        assert isinstance(target, dict) and (is_insertion or name in target), operation

    if rest:
        apply_at(target[name], rest, operation)
    elif operation["op"] == "remove":
        del target[name]
    elif is_insertion and isinstance(target, list):
        target.insert(name, operation["value"])
    else:
        target[name] = operation["value"]
    return target


class Saved:
    """A state, with the patches that it has sent and the document that they add up to."""

    def __init__(self, test, kind, stored=None):
        self.patches = []
        self.document = json.loads(json.dumps(stored))
        self.state = covey.State(kind)
        self.state._connect(self.save)
        test.addCleanup(self.state._disconnect)
        if stored is not None:
            self.state._restore(json.loads(json.dumps(stored)))

    def save(self, patch, call):
        self.patches.append(json.loads(patch))
        self.document = apply(self.document, json.loads(patch))
