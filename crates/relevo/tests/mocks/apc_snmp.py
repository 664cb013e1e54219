"""Plays a power strip of APC with SNMP 1 and 2c on port 161, community private. Outlet 1 is nodo1's, 2 is nodo2's."""

import socket

import power

KIND, APC = "1.3.6.1.2.1.1.2.0", "1.3.6.1.4.1.318."
NAME, STATUS, CONTROL = APC + "1.1.12.3.5.1.1.2.", APC + "1.1.12.3.5.1.1.4.", APC + "1.1.12.3.3.1.1.4."
GET, NEXT, RESPONSE, SET = 0xA0, 0xA1, 0xA2, 0xA3


def pack(tag, body):
    size = len(body)
    return bytes([tag, size]) + body if size < 128 else bytes([tag, 0x82, size >> 8, size & 255]) + body


def unpack(data):
    """Tag, content and the rest of a BER value."""
    size, at = data[1], 2
    if size > 127:
        at += size & 127
        size = int.from_bytes(data[2:at], "big")
    return data[0], data[at : at + size], data[at + size :]


def oid_text(body):
    parts, number = [body[0] // 40, body[0] % 40], 0
    for byte in body[1:]:
        number = number << 7 | byte & 127
        if byte < 128:
            parts, number = parts + [number], 0
    return ".".join(map(str, parts))


def oid(text):
    parts = [int(part) for part in text.split(".")]
    body = bytes([parts[0] * 40 + parts[1]])
    for part in parts[2:]:
        groups = [part & 127]
        while part := part >> 7:
            groups.insert(0, part & 127 | 128)
        body += bytes(groups)
    return pack(6, body)


def table():
    rows = {KIND: oid(APC + "1.3.4.5")}
    for number, host in enumerate(power.HOSTS, 1):
        state = pack(2, bytes([1 if power.is_on(host) else 2]))
        rows |= {f"{NAME}{number}": pack(4, host.encode()), f"{STATUS}{number}": state, f"{CONTROL}{number}": state}
    return rows


server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind(("", 161))
while True:
    packet, peer = server.recvfrom(4096)
    version, rest = unpack(unpack(packet)[1])[1:]
    _, community, rest = unpack(rest)
    if community != b"private":
        continue
    kind, pdu, _ = unpack(rest)
    number, rest = unpack(pdu)[1:]
    _, name, value = unpack(unpack(unpack(unpack(unpack(rest)[2])[2])[1])[1])
    name, rows, error = oid_text(name), table(), 0
    if kind == SET:
        power.switch(power.HOSTS[int(name.rpartition(".")[2]) - 1], unpack(value)[1] == b"\x01")
    elif kind == NEXT:
        order = sorted(rows, key=lambda text: [int(part) for part in text.split(".")])
        after = [key for key in order if [int(p) for p in key.split(".")] > [int(p) for p in name.split(".")]]
        name, value, error = (after[0], rows[after[0]], 0) if after else (name, pack(5, b""), 2)
    else:
        value, error = (rows[name], 0) if name in rows else (pack(5, b""), 2)
    pair = pack(0x30, pack(0x30, oid(name) + value))
    status = pack(2, bytes([error])) + pack(2, bytes([1 if error else 0]))
    answer = pack(RESPONSE, pack(2, number) + status + pair)
    server.sendto(pack(0x30, pack(2, version) + pack(4, community) + answer), peer)
