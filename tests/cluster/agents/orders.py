"""The order book of `libraries/rust/examples/orders.rs` in Python."""

from dataclasses import dataclass, field

import covey


@dataclass
class Book:
    orders: list[int] = field(default_factory=list)


agent = covey.Agent()
state = agent.state(Book)


@agent.method
def add(order: int) -> int:
    with state as book:
        book.orders.append(order)
        return len(book.orders) - 1


@agent.method
def orders() -> list[int]:
    with state as book:
        return list(book.orders)


agent.run()
