"""Runs the same random blocks on a state and on plain objects.

After each block, the state and the document that its patches add up to must equal those objects.

`SEEDS=5000 python3 -m unittest tests.test_random_blocks` tries more.
"""

import bisect
import copy
import dataclasses
import heapq
import json
import operator
import os
import random
import unittest
from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import dataclass, field
from typing import Any

from covey._nodes import reporting

from .patches import Saved

SEEDS = int(os.environ.get("SEEDS", 40))
BLOCKS = 60
MAX_PARTS = 150
KEYS = ["a", "b", "c", "", "x/y", "~0", "-", "é", 1, 2, 3, None]


@dataclass
class Box:
    left: Any = None
    right: Any = None


@dataclass(frozen=True)
class Sealed:
    content: Any


@dataclass
class Slim:
    __slots__ = ("left", "right")
    left: Any
    right: Any


class Custom(list):
    pass


@dataclass
class World:
    left: Any = field(default_factory=list)
    right: Any = field(default_factory=dict)
    numbers: Any = field(default_factory=lambda: list(range(30)))


class Abort(Exception):
    pass


class RandomBlocks(unittest.TestCase):
    def test_state_and_patches_agree_with_plain_objects(self):
        for seed in range(SEEDS):
            with self.subTest(seed=seed):
                self.run_blocks(random.Random(seed))
                self.doCleanups()

    def run_blocks(self, dice):
        saved = Saved(self, World, as_json(World()) if dice.random() < 0.5 else None)
        model, kept, kept_by_model = World(), [], []
        with saved.state:
            pass

        for _ in range(BLOCKS):
            seed, sent = dice.random(), len(saved.patches)
            before = copy.deepcopy(model)

            def plain_block():
                run_block(random.Random(seed), model, kept_by_model)
                if "NaN" in json.dumps(as_json(model)):
                    raise TypeError

            def block():
                with saved.state as world:
                    run_block(random.Random(seed), world, kept)

            expected = outcome(plain_block)
            self.assertEqual(outcome(block), expected)
            if expected:
                # Values outside the state aren't undone, so neither side keeps any.
                model, kept, kept_by_model = before, [], []
                self.assertEqual(len(saved.patches), sent)

            with saved.state as world:
                self.assertEqual(json.dumps(as_json(world)), json.dumps(as_json(model)))
                document = sort_sets(saved.document, model)
                self.assertEqual(json.dumps(document), json.dumps(as_json(model)))

        # Nothing that has left the state is still tracked.
        tree = saved.state._tree
        saved.state._disconnect()
        self.assertEqual(tree.watched, {})
        self.assertEqual(reporting, {})


def outcome(block):
    try:
        block()
    except (Abort, TypeError) as error:
        return type(error)
    return None


def run_block(dice, world, kept):
    """`kept` is like the program's variables: parts of the state, and values that have left it."""
    for _ in range(dice.choice([0, 1, 1, 2, 4, 12])):
        candidates = parts(world) + kept
        target = dice.choice(candidates)

        def value():
            if len(candidates) < MAX_PARTS and dice.random() < 0.25:
                other = dice.choice(candidates)
                if not any(part is target for part in parts(other)):
                    return other
            new = new_value(dice, 2 if len(candidates) < MAX_PARTS else 0)
            if dice.random() < 0.2:
                kept.extend(parts(new))
            return new

        if dice.random() < 0.1:
            kept.append(target)
        try:
            change(dice, target, value)
        except (IndexError, KeyError, ValueError):
            pass
        del kept[: -dice.choice([1, 6, 6])]

    if dice.random() < 0.1:
        kept.clear()
    if dice.random() < 0.15:
        raise Abort
    if dice.random() < 0.05:
        world.left = [world.left, float("nan")]


def scalar(dice):
    return dice.choice([0, 1, 1.0, True, None, "", "text", dice.randrange(1_000)])


def new_value(dice, depth):
    if depth == 0 or dice.random() < 0.4:
        return scalar(dice)

    items = [new_value(dice, depth - 1) for _ in range(dice.randrange(4))]
    members = dict(zip(dice.sample(KEYS, len(items)), items))
    numbers = [dice.randrange(20) for _ in range(dice.randrange(25))]
    return dice.choice(
        [
            items,
            numbers,
            tuple(items),
            Custom(items),
            deque(items),
            deque(items, maxlen=dice.randrange(5)),
            set(numbers),
            members,
            OrderedDict(members),
            defaultdict(list, members),
            Counter(map(str, numbers[:4])),
            Box(*items[:2]),
            Slim(items, None),
            Sealed(items),
        ]
    )


def change(dice, target, value):
    if isinstance(target, (list, deque)):
        operations = sequence_operations(dice, target, value)
    elif isinstance(target, Counter):
        operations = counter_operations(dice, target)
    elif isinstance(target, dict):
        operations = dict_operations(dice, target, value)
    elif isinstance(target, set):
        operations = set_operations(dice, target)
    elif isinstance(target, (World, Box, Slim)):
        operations = [lambda: setattr(target, dice.choice(["left", "right"]), value())]
        if not isinstance(target, Slim):
            operations.append(lambda: vars(target).update(right=value()))
    else:
        return
    dice.choice(operations)()


def sequence_operations(dice, items, value):
    def index():
        return dice.randint(-len(items) - 1, len(items) + 1)

    def span():
        return slice(index(), index(), dice.choice([None, None, 2, -1]))

    def swap():
        first, second = index(), index()
        items[first], items[second] = items[second], items[first]

    operations = [
        lambda: items.append(value()),
        lambda: items.extend([value(), value()]),
        lambda: items.extend(value() for _ in range(3)),
        lambda: operator.iadd(items, [value()]),
        lambda: operator.imul(items, dice.randrange(3) if len(items) < 4 else 1),
        lambda: operator.setitem(items, index(), value()),
        lambda: operator.delitem(items, index()),
        lambda: items.insert(index(), value()),
        lambda: items.remove(scalar(dice)),
        lambda: dice.shuffle(items),
        items.pop,
        items.reverse,
        swap,
    ]
    if dice.random() < 0.2:
        operations.append(items.clear)
    if isinstance(items, deque):
        return operations + [
            lambda: items.appendleft(value()),
            lambda: items.extendleft([value(), value()]),
            lambda: items.rotate(index()),
            items.popleft,
        ]

    operations += [
        lambda: items.pop(index()),
        lambda: operator.setitem(items, span(), [value() for _ in range(dice.randrange(3))]),
        lambda: operator.delitem(items, span()),
    ]
    if all(type(item) is int for item in items):
        number = dice.randrange(50)
        operations += [
            lambda: heapq.heapify(items),
            lambda: heapq.heappush(items, number),
            lambda: heapq.heappop(items),
            lambda: heapq.heapreplace(items, number),
            lambda: heapq.heappushpop(items, number),
            lambda: bisect.insort(items, number),
            items.sort,
        ] * 2
    return operations


def dict_operations(dice, members, value):
    key = dice.choice(KEYS)
    operations = [
        lambda: operator.setitem(members, key, value()),
        lambda: operator.setitem(members, key, members.pop(key)),
        lambda: operator.getitem(members, key),
        lambda: operator.delitem(members, key),
        lambda: operator.ior(members, {key: value()}),
        lambda: members.setdefault(key, value()),
        lambda: members.update([(key, value())], b=value()),
        lambda: members.pop(key, None),
        members.popitem,
    ]
    if 1 in members:
        operations.append(lambda: operator.setitem(members, 1.0, value()))
    if dice.random() < 0.2:
        operations.append(members.clear)
    if isinstance(members, OrderedDict):
        operations.append(lambda: members.move_to_end(key, dice.random() < 0.5))
        operations.append(lambda: members.popitem(last=False))
    return operations


def counter_operations(dice, counts):
    words = [str(dice.randrange(6)) for _ in range(3)]
    return [
        lambda: counts.update(words),
        lambda: counts.update(Counter(words)),
        lambda: counts.subtract(words),
        lambda: operator.delitem(counts, words[0]),
        lambda: dice.choice([operator.iadd, operator.isub, operator.ior])(counts, Counter(words)),
        counts.clear,
    ]


def set_operations(dice, members):
    number, numbers = dice.randrange(20), {dice.randrange(20) for _ in range(dice.randrange(12))}
    in_place = dice.choice([operator.ior, operator.iand, operator.isub, operator.ixor])

    def pop_and_put_back():
        members.add(members.pop())

    return [
        lambda: members.add(number),
        lambda: members.remove(number),
        lambda: members.discard(number),
        lambda: members.update(numbers, [number]),
        lambda: members.intersection_update(numbers),
        lambda: in_place(members, numbers),
        pop_and_put_back,
        members.clear,
    ]


def members_of(value):
    """Returns the items of a container by key or index, or `None` for a scalar or a set."""
    if dataclasses.is_dataclass(value):
        return {one.name: getattr(value, one.name) for one in dataclasses.fields(value)}
    if isinstance(value, dict):
        return {key if type(key) is str else json.dumps(key): value[key] for key in value}
    return dict(enumerate(value)) if isinstance(value, (list, tuple, deque)) else None


def parts(value):
    """Lists the containers and records in `value`, including itself."""
    members = members_of(value)
    if members is None:
        return [value] if isinstance(value, set) else []
    return [value, *(part for item in members.values() for part in parts(item))]


def as_json(value):
    members = members_of(value)
    if members is None:
        return sorted(value) if isinstance(value, set) else value
    if isinstance(value, (list, tuple, deque)):
        return [as_json(item) for item in value]
    return {name: as_json(item) for name, item in members.items()}


def sort_sets(document, model):
    """Returns `document` with those arrays sorted that are sets in `model`."""
    members = members_of(model) or {}
    if isinstance(document, dict):
        return {name: sort_sets(item, members.get(name)) for name, item in document.items()}
    if isinstance(document, list) and not isinstance(model, set):
        return [sort_sets(item, members.get(at)) for at, item in enumerate(document)]
    return sorted(document) if isinstance(model, set) else document
