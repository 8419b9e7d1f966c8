"""What a block on the state sends, undoes and refuses."""

import contextlib
import copy
import dataclasses
import datetime
import enum
import io
import json
import pickle
import unittest
import uuid
from collections import Counter, defaultdict, deque
from dataclasses import dataclass, field
from heapq import heappop, heappush, heapreplace
from typing import Any, Optional, Union
from unittest import mock

from .patches import Saved


class Size(enum.Enum):
    LARGE = "large"


@dataclass
class Order:
    item: str
    count: int = 1
    notes: list[str] = field(default_factory=list)

    def __post_init__(self):
        if self.count < 0:
            raise ValueError("a count can't be negative")


@dataclass(frozen=True)
class Place:
    row: int
    size: Size = Size.LARGE


@dataclass
class Shop:
    orders: list[Order] = field(default_factory=list)
    by_id: dict[int, Order] = field(default_factory=dict)
    queue: list[int] = field(default_factory=list)
    recent: deque[Order] = field(default_factory=lambda: deque(maxlen=1_000))
    words: Counter[str] = field(default_factory=Counter)
    lists: dict[str, list[int]] = field(default_factory=lambda: defaultdict(list))
    places: set[Place] = field(default_factory=set)
    tags: set = field(default_factory=set)
    last: Union[None, Place, Order] = None
    anything: Any = None


class InShop(unittest.TestCase):
    def setUp(self):
        self.saved = Saved(self, Shop)
        self.state = self.saved.state
        with self.state as shop:
            shop.orders.append(Order("tea"))
        # The first patch has the defaults.
        del self.saved.patches[0]

    def sent(self):
        return [(one["op"], one["path"]) for one in self.saved.patches[-1]]


class Cost(InShop):
    def setUp(self):
        super().setUp()
        with self.state as shop:
            for number in range(1_000):
                shop.orders.append(Order("tea"))
                shop.recent.append(Order("tea"))
                shop.by_id[number] = Order("tea")
                shop.queue.append(number)
                shop.places.add(Place(number))

    def test_read_encodes_and_compares_nothing(self):
        patches = len(self.saved.patches)

        with mock.patch("covey._json.encode", side_effect=AssertionError), self.state as shop:
            self.assertEqual(sum(order.count for order in shop.orders), 1_001)
            self.assertEqual((self.state._tree.watched, self.state._tree.dirty), ({}, []))

        self.assertEqual(len(self.saved.patches), patches)

    def test_write_of_the_same_value_sends_nothing(self):
        patches = len(self.saved.patches)

        with self.state as shop:
            shop.by_id[7].item = "TEA".lower()
            shop.queue.append(shop.queue.pop())

        self.assertEqual(len(self.saved.patches), patches)

    def test_patch_names_only_what_has_changed(self):
        with self.state as shop:
            shop.by_id[7].notes.append("hot")
            shop.orders.pop(0)
            shop.orders[500].count += 1
            shop.recent.append(Order("milk"))
            shop.places.remove(Place(500))

        self.assertLessEqual(len(self.sent()), 7)
        self.assertLess(len(json.dumps(self.saved.patches[-1])), 500)
        self.assertEqual(self.saved.document["orders"][500]["count"], 2)

    def test_heap_functions_that_were_imported_earlier_are_saved(self):
        with self.state as shop:
            heapreplace(shop.queue, 2_000)
            heappush(shop.queue, heappop(shop.queue))
            expected = list(shop.queue)

        self.assertEqual(self.saved.document["queue"], expected)
        self.assertLess(len(self.sent()), 40)

    def test_removal_of_many_items_at_the_front_replaces_the_list(self):
        with self.state as shop:
            del shop.queue[:300]

        self.assertEqual(self.sent(), [("replace", "/queue")])


class Values(InShop):
    def test_parts_of_the_state_behave_like_plain_values(self):
        def fill(shop):
            shop.recent.append(Order("milk"))
            shop.words.update("aab")
            shop.lists["x"].append(1)
            shop.places.add(Place(1))
            shop.by_id[1] = shop.orders[0]

        plain = Shop([Order("tea")])
        fill(plain)
        with self.state as shop:
            fill(shop)

        with self.state as shop:
            self.assertEqual((shop, repr(shop)), (plain, repr(plain)))
            self.assertEqual(json.dumps(shop.lists), '{"x": [1]}')
            self.assertIs(type(dataclasses.asdict(shop.orders[0])["notes"]), list)
            for clone in (copy.deepcopy(shop), pickle.loads(pickle.dumps(shop))):
                self.assertEqual(repr(clone), repr(plain))
                self.assertEqual(clone.lists["new"], [])
            for name, value in vars(plain).items():
                self.assertIsInstance(getattr(shop, name), type(value))
                self.assertIs(type(copy.copy(getattr(shop, name))), type(value))

    def test_list_stays_part_of_the_state_while_a_variable_refers_to_it(self):
        items = []
        with self.state as shop:
            shop.queue = items
            items.append(1)
        with self.state as shop:
            items.append(2)
            self.assertIs(shop.queue, items)

        self.assertEqual(self.saved.document["queue"], [1, 2])

    def test_object_at_two_places_changes_at_both(self):
        with self.state as shop:
            shop.last = shop.orders[0]
        with self.state as shop:
            shop.last.count = 5

        self.assertCountEqual(self.sent(), [("add", "/orders/0/count"), ("add", "/last/count")])

    def test_change_outside_a_block_is_refused(self):
        with self.state as shop:
            order = shop.orders[0]

        for change in [
            lambda: setattr(shop, "last", order),
            lambda: vars(order).update(count=2),
            lambda: order.notes.append("late"),
            lambda: heappush(shop.queue, 1),
            lambda: shop.lists["new"],
        ]:
            self.assertRaisesRegex(RuntimeError, "inside `with state`", change)
        self.assertEqual(shop, Shop([Order("tea")]))

    def test_change_outside_a_block_that_cannot_be_refused_is_saved_or_reported(self):
        items = []
        with self.state as shop:
            shop.anything = items

        items.append(1)
        self.state._encode_result(None)
        self.assertEqual(self.saved.document["anything"], [1])

        items.append(b"bytes")
        with contextlib.redirect_stderr(io.StringIO()) as log, self.state:
            self.assertEqual(items, [1])
        self.assertIn("outside `with state`", log.getvalue())

    def test_value_that_has_left_the_state_is_free(self):
        with self.state as shop:
            order = shop.orders.pop()
            order.item = datetime.date.min

        order.notes.append("sent")
        self.assertEqual(self.saved.patches[-1], [{"op": "remove", "path": "/orders/0"}])

    def test_two_states_can_store_one_object(self):
        other, order = Saved(self, Shop), Order("milk")
        for saved in (self.saved, other):
            with saved.state as shop:
                shop.last = order

            self.assertEqual(saved.document["last"]["item"], "milk")

    def test_frozen_state_saves_its_fields(self):
        @dataclass(frozen=True)
        class Frozen:
            count: int = 0

        saved = Saved(self, Frozen)
        with saved.state as frozen:
            object.__setattr__(frozen, "count", 1)

        self.assertEqual(saved.document, {"count": 1})


class Failures(InShop):
    def test_block_that_raises_changes_nothing(self):
        with self.assertRaises(KeyError), self.state as shop:
            shop.orders[0].count -= 1
            shop.by_id[1] = shop.orders.pop()
            shop.by_id[2].count += 1

        self.assertEqual((shop, len(self.saved.patches)), (Shop([Order("tea")]), 1))

    def test_value_that_cannot_be_saved_fails_its_own_block(self):
        cycle = []
        cycle.append(cycle)
        with self.state as shop:
            shop.anything = {1: "x" * 100_000}
        before = copy.deepcopy(shop)

        for change in [
            lambda: shop.queue.append(float("nan")),
            lambda: shop.queue.append(datetime.date.min),
            lambda: shop.queue.append("\udc80"),
            lambda: shop.queue.append(cycle),
            lambda: shop.queue.append(shop),
            lambda: shop.queue.append(nested(99)),
            lambda: shop.anything.update({"1": "the same key"}),
            lambda: shop.anything.update({(1, 2): "no key"}),
            lambda: shop.orders.append({"count": 1}),
            lambda: shop.orders.append(Place(1)),
            lambda: shop.tags.add((1, 2)),
            lambda: delattr(shop.orders[0], "item"),
        ]:
            with self.assertRaisesRegex(TypeError, "undone"), self.state:
                shop.orders[0].count += 1
                change()
            self.assertEqual((shop, len(self.saved.patches)), (before, 2))

        with self.state:
            shop.queue.append(nested(98))

    def test_state_cannot_grow_beyond_its_limit(self):
        with mock.patch("covey._tree.MAX_SIZE", 1_000):
            for letter in "abcdefgh":
                with self.state as shop:
                    shop.anything = letter * 500

            with self.assertRaisesRegex(TypeError, "limit"), self.state as shop:
                shop.orders[0].item = "x" * 500


class Restores(InShop):
    def test_state_returns_with_its_types(self):
        with self.state as shop:
            shop.last = shop.by_id[3] = Order("milk", 2.5)
            shop.places.add(Place(1))
            shop.orders[0].count = -1

        with Saved(self, Shop, self.saved.document).state as restored:
            self.assertEqual(restored, shop)

    def test_first_block_brings_the_stored_copy_in_line(self):
        stored = {**self.saved.document, "orders": [{"item": "tea"}], "queue": [1]}
        del stored["words"]
        saved = Saved(self, Shop, stored)
        with saved.state as shop:
            self.assertEqual(shop.orders, [Order("tea")])
        self.assertEqual([one["path"] for one in saved.patches[0]], ["/orders", "/words"])

        with saved.state as shop:
            shop.orders[0].notes.append("hot")

        self.assertEqual(saved.document["orders"], [{"item": "tea", "count": 1, "notes": ["hot"]}])

    def test_random_default_that_was_read_stays_with_all_its_digits(self):
        @dataclass
        class Identity:
            number: int = field(default_factory=lambda: uuid.uuid4().int)

        saved = Saved(self, Identity)
        with saved.state as first, Saved(self, Identity, saved.document).state as restored:
            self.assertEqual(restored, first)

    def test_fields_of_another_version_survive(self):
        @dataclass
        class Older:
            orders: list[Order] = field(default_factory=list)
            last: Optional[Order] = None

        order = {"item": "tea", "count": 1, "notes": [], "paid": True}
        saved = Saved(self, Older, {"orders": [order], "last": None, "newer": [1]})
        with saved.state as older:
            older.last = older.orders.pop()

        self.assertEqual(saved.document, {"orders": [], "last": order, "newer": [1]})

    def test_state_without_a_required_field_is_refused(self):
        self.assertRaisesRegex(ValueError, "no Order", Saved, self, Shop, {"orders": [{}]})


def nested(levels):
    return [nested(levels - 1)] if levels else 0
