"""Client quotas, SCRAM credentials and ACLs."""
from typing import Iterator

from messages import SHA_256, SHA_512, Json, Pairs, Request, alter_credentials, alter_quotas, credential
from scenarios.steps import CONTROLLER_ONLY, Scenario, Session, call, clean_up, given
from scenarios.topics import count_errors

USER, RATE = [("user", "$")], [("producer_byte_rate", 1000.0)]
CONNECTIONS = [("connection_creation_rate", 1000.0)]
ENTITIES: dict[str, Pairs] = {
    "user": USER, "client": [("client-id", "$")], "user and client": [*USER, ("client-id", "$")],
    "default user": [("user", None)], "default client": [("client-id", None)],
    "user and default client": [*USER, ("client-id", None)],
    "default user and client": [("user", None), ("client-id", "$")],
    "empty user": [("user", "")], "empty client": [("client-id", "")], "user of 300 bytes": [("user", "$" + "x" * 291)],
    "user with special characters": [("user", "CN=$, O=é/%")], "user named <default>": [("user", "<default>")],
    "unknown type": [("colour", "$")], "empty type": [("", "$")], "no entity": [],
    "user and address": [*USER, ("ip", "127.0.0.9")], "byte rate of an address": [("ip", "127.0.0.9")]}
QUOTAS: dict[str, list[float]] = {
    "producer_byte_rate": [0, -1, 0.5, 1, 1.5, 1e18, 1e19, float("inf"), float("nan")], "consumer_byte_rate": [5],
    "request_percentage": [0.5, 250], "controller_mutation_rate": [0.5], "connection_creation_rate": [5],
    "colour": [5], "": [5]}


def see_quotas(session: Session) -> None:
    session.record(session.ask_broker(("DescribeClientQuotas", {"components": [], "strict": False})))


def see_credentials(session: Session) -> None:
    answer = session.ask_broker(("DescribeUserScramCredentials", {"users": None}))
    session.record([result for result in answer["results"] if session.name in result["user"]])


def quota_scenario(title: str, *entries: tuple[Pairs, list[tuple[str, float]]], raw: bool = False,
                   versions: range = range(0)) -> Scenario:
    removals = [clean_up(alter_quotas((entity, [(key, None)]))) for entity, values in entries for key, _ in values]
    return Scenario(f"quota: {title}", [alter_quotas(*entries), see_quotas, *removals], raw=raw, versions=versions)


def quotas() -> Iterator[Scenario]:
    for title, entity in ENTITIES.items():
        yield quota_scenario(title, (entity, RATE))
    for address in ("127.0.0.9", "::1", "localhost", "", None):
        yield quota_scenario(f"address {address!r}", ([("ip", address)], CONNECTIONS))
    for rate in (1.5, 2.0**31):
        yield quota_scenario(f"connection rate {rate}", ([("ip", "127.0.0.9")], [("connection_creation_rate", rate)]))
    for key, values in QUOTAS.items():
        for value in values:
            yield quota_scenario(f"{key}={value}", (USER, [(key, value)]))
    yield quota_scenario("no operation", (USER, []))
    yield quota_scenario("one of two keys invalid", (USER, [*RATE, ("colour", 1)]))
    yield quota_scenario("repeated key", (USER, RATE * 2))
    yield quota_scenario("repeated entity", (USER, RATE), (USER, [("consumer_byte_rate", 5)]), raw=True)
    yield quota_scenario("repeated entity type", ([*USER, ("user", "$-other")], RATE), raw=True)
    yield quota_scenario("empty request", raw=True)
    yield quota_scenario("versions", (USER, RATE), ([("client-id", None)], [("colour", 1)]), versions=range(2))
    remove = alter_quotas((USER, [("producer_byte_rate", None)]))
    yield Scenario("quota: remove", [given(alter_quotas((USER, RATE))), remove, see_quotas, remove])
    yield Scenario("quota: remove unknown key", [alter_quotas((USER, [("colour", None)]))])
    yield Scenario("quota: validate only", [alter_quotas((USER, RATE), validate=True), see_quotas])
    yield Scenario("large request: 1001 quotas", [call(
        alter_quotas(*(([("user", f"$-{i}")], RATE) for i in range(1001)), validate=True),
        lambda answer: count_errors({**answer, "results": answer.get("entries")}))], raw=True)


def credentials() -> Iterator[Scenario]:
    one = credential("$")
    for title, upsertions in {
            "SHA-256": [one], "SHA-512": [credential("$", SHA_512)], "both mechanisms": [one, credential("$", SHA_512)],
            "repeated with an empty name": [credential("")] * 2,
            "repeated": [one, one], "empty name": [credential("")], "name of 300 bytes": [credential("$" + "x" * 291)],
            "special characters": [credential("$=, é")], "unknown mechanism": [credential("$", 0)],
            "salt of 4 bytes": [credential("$", salt=4)], "some fail": [one, credential("$-bad", iterations=1)],
            **{f"{count} iterations": [credential("$", iterations=count)]
               for count in (-1, 0, 4095, 16384, 16385)}}.items():
        yield Scenario(f"SCRAM: {title}", [alter_credentials(*upsertions), see_credentials])
    for title, upsertions in {"mechanism 9": [credential("$", 9)], "empty salt": [credential("$", salt=0)],
                              "short key": [credential("$", key=5)], "empty request": []}.items():
        yield Scenario(f"SCRAM: {title}", [alter_credentials(*upsertions), see_credentials], raw=True)
    for title, request in {
            "replace": alter_credentials(credential("$", iterations=8192)),
            "delete": alter_credentials(delete=[("$", SHA_256)]),
            "delete other mechanism": alter_credentials(delete=[("$", SHA_512)]),
            "delete unknown user": alter_credentials(delete=[("$-no", SHA_256)]),
            "delete empty name": alter_credentials(delete=[("", SHA_256)]),
            "delete unknown mechanism": alter_credentials(delete=[("$", 0)]),
            "delete twice": alter_credentials(delete=[("$", SHA_256)] * 2),
            "delete and set": alter_credentials(credential("$", SHA_512), delete=[("$", SHA_256)])}.items():
        yield Scenario(f"SCRAM: {title}", [given(alter_credentials(one)), request, see_credentials])


def acls() -> Iterator[Scenario]:
    acl = {"resourceType": 2, "resourceName": "$", "resourcePatternType": 3, "principal": "User:$", "host": "*",
           "operation": 3, "permissionType": 3}
    anything: Json = {"resourceTypeFilter": 1, "resourceNameFilter": None, "patternTypeFilter": 1,
                      "principalFilter": None, "hostFilter": None, "operation": 1, "permissionType": 1}
    requests: dict[str, Request] = {
        "create": ("CreateAcls", {"creations": [acl, {**acl, "principal": "no type"}]}),
        "delete": ("DeleteAcls", {"filters": [anything, anything]}), "describe": ("DescribeAcls", anything)}
    for title, request in requests.items():
        routes = CONTROLLER_ONLY if title == "describe" else ("broker", "controller")
        yield Scenario(f"ACL: {title}", [request], routes)
        yield Scenario(f"ACL: {title}, versions", [request], routes, versions=range(1, 4))
    yield Scenario("ACL: create nothing", [("CreateAcls", {"creations": []})], raw=True)
    yield Scenario("ACL: delete nothing", [("DeleteAcls", {"filters": []})], raw=True)


def scenarios() -> Iterator[Scenario]:
    for group in (quotas, credentials, acls):
        yield from group()
