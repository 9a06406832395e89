"""The mistakes of faulty_broker.py, each with the check that must fail, and then those that can fail as a result."""

# These show during a round of faults.
UNDER_FAULTS = {
    "has-no-endpoint": ["registers"],
    "declares-nothing": ["features"],
    "new-incarnation-each-try": ["same-incarnation"],
    "registers-at-each-leader": ["registers-once", "leaves"],
    "keeps-stale-epoch": ["registers-again"],
    "dies-of-stale-epoch": ["registers-again"],
    "reports-zero": ["serves", "acknowledges"],
    "stops-heartbeating": ["heartbeats", "acknowledges", "finds-leader", "reset", "registers-again"],
    "sticks-to-one-node": ["finds-leader", "serves"],
    "holds-with-deadline": ["holds-session"],
    "stops-at-broken-stream": ["resubscribes", "acknowledges"],
    "never-resumes": ["resumes"],
    "takes-part-for-commit": ["whole-commits", "true-offsets", "resumes", "copy"],
    "acknowledges-part": ["whole-commits"],
    "applies-part-early": ["copy"],
    "merges-snapshot": ["copy"],
    "trusts-hello": ["whole-snapshots", "true-offsets", "copy"],
    "keeps-old-generation": ["new-generation", "resubscribes"],
    "stops-at-reset": ["reset", "acknowledges"],
    "stays-fenced": ["returns", "acknowledges"],
    "stops-at-go-away": ["go-away"],
    "waits-in-silence": ["silence"],
    "stops-acknowledging": ["acknowledges", "reset"],
    "inclusive-offsets": ["true-offsets", "acknowledges", "reset"],
    "leaves-without-a-word": ["leaves"],
    "leaves-too-early": ["leaves"],
}
# These show after a broker has passed that round.
AFTER_RESTARTS = {
    "forgets-epoch": ["clean-restart"],
    "saves-epoch-at-start": ["crash-restart"],
    "skips-unknown-record": ["unknown-record"],
    "stops-without-rejecting": ["unknown-record"],
    "rejects-once": ["repeats-rejection"],
}
# These show when a follower returns.
WITH_FOLLOWER = {
    "leaves-replica-out": ["isr"],
    "admits-any-process": ["member-epochs"],
}
# These need --write.
WITH_WRITES = {
    "refuses-writes": ["writes"],
    "writes-as-follower": ["leader-only"],
    "acknowledges-alone": ["waits-for-isr"],
    "trusts-proposal": ["committed-isr"],
    "proposes-once": ["shrinks-isr"],
    "admits-lagging-follower": ["caught-up"],
    "ignores-topic-minimum": ["min-isr"],
    "ignores-default-minimum": ["default-min-isr"],
    "hides-log-ends": ["log-ends"],
}
ALL = UNDER_FAULTS | AFTER_RESTARTS | WITH_FOLLOWER | WITH_WRITES
