import ClientKit

/// What a server can try against whoever checks its proofs, with the members' help or without, and
/// the reason for which every verifier refuses it. docs/reference/proof-format.md has the same
/// table.
struct MaliciousServer: Sendable {
    /// What the server does.
    let attack: String
    let reason: ProofRefusal.Reason
    /// The vectors that show it.
    let vectors: [String]
    /// What kind of cheating it stands for, where a verifier must tell that from all other kinds.
    let kind: String?

    static let all: [MaliciousServer] = [
        .init(
            "shows another log than before: a fork, signed by the members", .forked,
            ["forked-since-a-kept-checkpoint", "forked-at-a-kept-checkpoint"], kind: "fork"),
        .init(
            "hides how its log goes on from what was shown before", .consistencyMissing,
            ["way-left-out", "way-from-another-size"]),
        .init(
            "rolls the log back behind what was shown before", .rolledBack,
            ["rolled-back-behind-a-kept-checkpoint"], kind: "rollback"),
        .init(
            "rolls the log back behind what it proves", .beyondLog,
            ["rolled-back", "state-rolled-back"]),
        .init(
            "shows paths of one log under the checkpoint of another, or of an earlier one",
            .otherLog,
            ["forked-log", "stale-paths"]),
        .init(
            "puts another author's name into a stamped intent", .authorSwapped,
            ["author-swapped", "author-is-somebody-else"], kind: "swapped identity"),
        .init(
            "has somebody else sign under the author's key", .stampInvalid,
            ["stranger-under-the-author-s-key"]),
        .init("has a key sign that nobody enrolled", .stampUnknownKey, ["signed-by-a-stranger"]),
        .init(
            "names another node as the one that handed in", .submissionStamp,
            ["another-node", "node-s-stamp-altered"]),
        .init(
            "signs a checkpoint in another member's name", .cosignatureInvalid,
            ["another-member-s-name", "key-of-its-own"]),
        .init(
            "alters the payload under a valid chain", .stampInvalid, ["payload-altered"],
            kind: "altered payload"),
        .init("alters what the node added", .submissionStamp, ["attachment-altered"]),
        .init(
            "shows other content than what was committed to", .openingMismatch,
            ["content-altered"]),
        .init(
            "shows a refused transaction as accepted", .notInLog, ["refused-shown-as-accepted"],
            kind: "refused shown as accepted"),
        .init(
            "gets a transaction into the log that the rules refuse, with the members' help",
            .subjectRefused,
            ["key-was-revoked", "role-missing"]),
        .init(
            "gets a member or key into the log that the rules refuse, with the members' help",
            .membershipInvalid,
            ["key-twice", "key-of-small-order", "passkey-in-version-1"]),
        .init(
            "shows what was true once, where a time is asked for", .stale,
            ["state-older-than-asked-for", "checkpoint-older-than-asked-for"],
            kind: "stale proof"),
        .init(
            "has one member sign an old checkpoint again, with today's date or a later one", .stale,
            ["one-fresh-line-among-old-ones", "one-line-from-the-far-future"]),
        .init(
            "leaves members out, so that a few make a quorum of today", .stale,
            ["members-left-out-to-look-fresh"]),
        .init(
            "founded alone, leaves out who joined, and signs another log, where members' keys are "
                + "trusted", .checkpointNotTrusted, ["own-log-under-members-keys"]),
        .init(
            "does the same where the genesis is trusted, and a witness is asked for",
            .witnessMissing,
            ["own-log-without-the-witness", "own-log-with-the-witness-s-line-of-the-other"]),
        .init(
            "cuts the file", .damaged, ["truncated", "truncated-and-sealed"],
            kind: "truncated proof"),
        .init("cuts a path", .pathMalformed, ["path-cut"]),
        .init("leaves an enrolment out", .subjectRefused, ["enrolment-left-out"]),
        .init(
            "makes the second form of a stamp's signature", .stampMalleable,
            ["signature-with-high-s", "passkey-with-high-s", "ed25519-with-high-s"],
            kind: "signature malleability"),
        .init(
            "relabels a stamp's algorithm", .stampScheme, ["key-of-another-scheme"],
            kind: "wrong algorithm"),
        .init("relabels a cosignature's algorithm", .cosignatureInvalid, ["algorithm-1"]),
        .init("relabels a stamp's purpose", .stampInvalid, ["purpose-relabelled"]),
        .init(
            "shows one leaf twice", .leafRepeated, ["leaf-twice", "subject-among-the-members"],
            kind: "duplicated leaf"),
        .init(
            "shows an inner node of the state as an entry", .innerNode, ["inner-node-as-an-entry"],
            kind: "second preimage"),
        .init("shows an inner node of the log as a leaf", .otherLog, ["inner-node-as-a-leaf"]),
        .init(
            "shows an inner node of the state as an empty place", .stateMismatch,
            ["inner-node-as-an-empty-place"]),
        .init("brings its own genesis", .genesisNotTrusted, ["brings-its-own-genesis"]),
        .init(
            "brings its own members' keys", .checkpointNotTrusted, ["brings-its-own-keys"],
            kind: "own keys"),
        .init(
            "brings its own authority for a node", .certificateInvalid,
            ["certificate-by-another-authority", "certificate-by-an-authority-of-the-same-name"]),
        .init(
            "brings its own authority for a person, or a certificate in somebody else's name",
            .certificateInvalid,
            ["person-certified-by-another-authority", "person-certified-in-another-name"]),
        .init(
            "brings a genesis that its founders did not stamp", .genesisInvalid,
            ["founder-did-not-stamp"]),
        .init(
            "brings a block 0 that the genesis does not found", .genesisSeal,
            ["another-block-0"]),
        .init(
            "signs with too few members", .quorumMissing,
            ["one-of-three-members", "two-of-four-members"]),
        .init("counts one signature twice", .cosignatureInvalid, ["line-twice"]),
        .init("writes the checkpoint in a second way", .checkpointInvalid, ["size-with-a-zero"]),
        .init(
            "shows the header of another block", .sealInvalid,
            ["seal-of-the-genesis", "header-counts-too-many"]),
        .init("points at another write", .writeMissing, ["another-write", "another-record"]),
        .init(
            "passes off something else as a record", .subjectInvalid,
            ["no-record", "command-is-none"]),
        .init(
            "shows what exists as absent, or what is absent as existing", .stateMismatch,
            ["present-shown-as-absent", "absent-shown-as-present"]),
        .init(
            "shows another entry's absence, or one from elsewhere", .stateMismatch,
            ["absence-of-something-else", "other-entry-from-elsewhere"]),
        .init("shows the state under an older root", .stateMismatch, ["state-under-an-older-root"]),
        .init(
            "shows a share that has ended as one in force, or one in force as none",
            .stateMismatch,
            ["ended-share-shown-in-force", "share-in-force-shown-as-none"]),
        .init(
            "shows a header without a state root, or of another log", .stateSealInvalid,
            [
                "state-header-without-a-root", "state-header-of-another-log",
                "state-with-stale-paths",
            ]),
        .init(
            "redirects a hand-over to another receiver", .handOverRedirected,
            ["hand-over-redirected"]),
        .init("relabels a hand-over's receiver", .stampInvalid, ["receiver-relabelled"]),
        .init(
            "hands over to two receivers", .handOverForked,
            ["hand-over-forked", "accepted-twice"]),
        .init(
            "shows a hand-over that nobody accepted", .handOverNotAccepted,
            ["hand-over-never-accepted"]),
        .init(
            "hands over what somebody else holds", .handOverNotHolder,
            ["handed-on-by-a-former-holder", "handed-over-by-a-stranger"]),
        .init("leaves a hop out", .handOverBroken, ["hop-left-out", "acceptance-of-nothing"]),
        .init(
            "replays a passkey's answer to another intent", .webauthnChallenge,
            ["passkey-another-challenge", "passkey-purpose-relabelled"]),
        .init("uses a passkey's registration as a stamp", .webauthnType, ["passkey-registration"]),
        .init(
            "gets a passkey's answer on a page of its own", .webauthnOrigin,
            ["passkey-another-origin", "passkey-in-a-frame"]),
        .init(
            "gets a passkey's answer for a domain of its own", .webauthnRelyingParty,
            ["passkey-another-relying-party"]),
        .init(
            "uses a passkey without its user", .webauthnUserNotVerified,
            ["passkey-user-not-verified", "passkey-user-not-present"]),
        .init(
            "hides something in a passkey's documents", .webauthnMalformed,
            ["passkey-with-a-space", "passkey-glued"]),
        .init(
            "lets versions of contracts begin for which nobody voted", .activationInvalid,
            ["activation-nobody-voted", "activation-twice"]),
        .init(
            "hides that versions of contracts began", .membershipInvalid, ["activation-left-out"]),
        .init(
            "shows a ledger whose contracts the verifier does not have", .versionUnknown,
            ["version-unknown", "genesis-names-an-unknown-version"]),
    ]

    private init(
        _ attack: String, _ reason: ProofRefusal.Reason, _ vectors: [String], kind: String? = nil
    ) {
        self.attack = attack
        self.reason = reason
        self.vectors = vectors
        self.kind = kind
    }

    /// Every vector there is, by name.
    static func vectors() throws -> [String: ProofVector] {
        Dictionary(
            try KeptVectors.all().map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
    }
}
