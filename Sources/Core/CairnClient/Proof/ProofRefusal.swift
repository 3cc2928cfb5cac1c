/// Why a proof does not hold.
package typealias ProofRefusal = VerifierRefusal<ProofFault>

/// What does not hold. The raw values are stable, and stand in docs/reference/proof-format.md.
package enum ProofFault: String, Sendable, CaseIterable {
    /// The file is no proof, or a byte of it was altered.
    case damaged
    /// The genesis in the proof is none, or its founders' stamps do not hold.
    case genesisInvalid = "genesis-invalid"
    /// Another genesis than the trusted one.
    case genesisNotTrusted = "genesis-not-trusted"
    /// Block 0 is not what the genesis founds.
    case genesisSeal = "genesis-seal"
    /// The checkpoint is malformed, or speaks of another log.
    case checkpointInvalid = "checkpoint-invalid"
    /// The trusted keys did not sign the checkpoint.
    case checkpointNotTrusted = "checkpoint-not-trusted"
    /// A signature on the checkpoint is not a member's, or does not hold.
    case cosignatureInvalid = "cosignature-invalid"
    /// Too few members cosigned.
    case quorumMissing = "quorum-missing"
    /// Block 0 is not where the checkpoint's log begins: the proof is of another log, or of an
    /// earlier state of it.
    case otherLog = "other-log"
    /// A transaction that bears its stamps is not in the log where the proof says: it was
    /// refused, or never ordered.
    case notInLog = "not-in-log"
    /// A place at or beyond the end of the checkpoint's log: it is of another or an older one.
    case beyondLog = "beyond-log"
    /// A path is too long or too short for its place, or is not made of digests.
    case pathMalformed = "path-malformed"
    /// The node's stamp on a submission does not hold.
    case submissionStamp = "submission-stamp"
    /// A transaction of the members or people contract is malformed, refused or out of order.
    case membershipInvalid = "membership-invalid"
    /// A block that is said to precede an activation is malformed, out of order, or precedes
    /// none.
    case activationInvalid = "activation-invalid"
    /// The ledger runs a version of a contract that this verifier does not have.
    case versionUnknown = "version-unknown"
    /// One leaf of the log stands twice among the membership transactions.
    case leafRepeated = "leaf-repeated"
    /// The subject is no records transaction of this network and channel, or not well formed.
    case subjectInvalid = "subject-invalid"
    /// The subject's author or stamps do not satisfy the ledger's rules.
    case subjectRefused = "subject-refused"
    /// The subject names another author than the person whose key stamped as author.
    case authorSwapped = "author-swapped"
    /// A stamp of the subject is by a key that the ledger did not know at that place.
    case stampUnknownKey = "stamp-unknown-key"
    /// A stamp of the subject names another scheme than its key's.
    case stampScheme = "stamp-scheme"
    /// A stamp of the subject has the second form of its signature.
    case stampMalleable = "stamp-malleable"
    /// A stamp of the subject is over something else, or by another key.
    case stampInvalid = "stamp-invalid"
    /// What browser and authenticator said of a stamp of the subject; see `WebAuthnFault`.
    case webauthnMalformed = "webauthn-malformed"
    case webauthnType = "webauthn-type"
    case webauthnChallenge = "webauthn-challenge"
    case webauthnOrigin = "webauthn-origin"
    case webauthnRelyingParty = "webauthn-relying-party"
    case webauthnUserNotVerified = "webauthn-user-not-verified"
    /// The hand-overs among the subject's stamps; see `HandOverChain.Fault`.
    case handOverBroken = "hand-over-broken"
    case handOverNotHolder = "hand-over-not-holder"
    case handOverRedirected = "hand-over-redirected"
    case handOverForked = "hand-over-forked"
    case handOverNotAccepted = "hand-over-not-accepted"
    /// The write that the proof speaks of is not in the subject.
    case writeMissing = "write-missing"
    /// The header is not that of the subject's block, or contradicts the log.
    case sealInvalid = "seal-invalid"
    /// The content is not what was committed to.
    case openingMismatch = "opening-mismatch"
    /// A certificate is none, is of no node of the ledger, or was not issued by its member.
    case certificateInvalid = "certificate-invalid"
    /// The header with the state root is none, or not in the log where the proof says.
    case stateSealInvalid = "state-seal-invalid"
    /// What is said of the state does not lead to the header's state root.
    case stateMismatch = "state-mismatch"
    /// An inner node of the state's tree is shown as an entry.
    case innerNode = "inner-node"
    /// Signed, or sealed, before the time that was asked for.
    case stale
    /// A witness that the checker names did not cosign the checkpoint.
    case witnessMissing = "witness-missing"
    /// The log is shorter than a checkpoint that the checker has kept.
    case rolledBack = "rolled-back"
    /// The log does not go on from that checkpoint.
    case forked
    /// The proof does not show how the log goes on from that checkpoint.
    case consistencyMissing = "consistency-missing"
}
