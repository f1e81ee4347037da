"""Finds the address of the client. Pure.

Behind a reverse proxy, every connection comes from the proxy. Each proxy adds the address that has asked it to
X-Forwarded-For. So the last entry that is not a trusted proxy is the client. The client itself may have written the
entries before it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network

Address = IPv4Address | IPv6Address
Network = IPv4Network | IPv6Network


def parse_address(text: str) -> Address | None:
    """The address, or None. Some proxies add a port."""
    text = text.strip()
    if text.startswith("["):
        text = text[1:].partition("]")[0]
    elif text.count(":") == 1:
        text = text.partition(":")[0]
    try:
        found = ip_address(text)
    except ValueError:
        return None
    return (found.ipv4_mapped or found) if isinstance(found, IPv6Address) else found


def parse_networks(text: str) -> tuple[Network, ...]:
    """Addresses and networks, separated by commas. Raise `ValueError`."""
    return tuple(ip_network(part.strip()) for part in text.split(",") if part.strip())


def get_client_address(peer: str, forwarded: Iterable[bytes], proxies: Sequence[Network]) -> str:
    """The address of the client. ``forwarded`` has all headers X-Forwarded-For. They are used only if ``peer`` is one
    of ``proxies``, or '' for a Unix socket, which only a proxy on this machine opens."""
    entries = [entry.decode("latin1") for header in forwarded for entry in header.split(b",")]
    while entries and (not peer or is_trusted(peer, proxies)):
        found = parse_address(entries.pop())
        if found is None:
            break
        peer = str(found)
    return peer


def is_trusted(peer: str, proxies: Sequence[Network]) -> bool:
    found = parse_address(peer)
    return found is not None and any(found in network for network in proxies)


def get_client_network(address: str, bits: int = 64) -> str:
    """The address. For IPv6, the network that one customer has: its first ``bits``."""
    found = parse_address(address)
    if found is None:
        return "unknown"
    return str(ip_network((found, bits), strict=False) if isinstance(found, IPv6Address) else found)
