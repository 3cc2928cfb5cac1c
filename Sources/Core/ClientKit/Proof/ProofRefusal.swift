/// Why a proof is invalid.
package typealias ProofRefusal = VerifierRefusal<ProofFault>

/// The failed check. The raw values are stable; see docs/reference/proof-format.md. The *subject*
/// is the proven transaction.
package enum ProofFault: String, Sendable, CaseIterable {
    /// The file is no proof, or a byte of it was altered.
    case damaged
    /// The genesis is malformed, or its founders' signatures are invalid.
    case genesisInvalid = "genesis-invalid"
    /// Another genesis than the trusted one.
    case genesisNotTrusted = "genesis-not-trusted"
    /// Block 0 does not match the genesis.
    case genesisSeal = "genesis-seal"
    /// The checkpoint is malformed or belongs to another log.
    case checkpointInvalid = "checkpoint-invalid"
    /// The trusted keys did not sign the checkpoint.
    case checkpointNotTrusted = "checkpoint-not-trusted"
    /// A signature on the checkpoint is invalid or not a member's.
    case cosignatureInvalid = "cosignature-invalid"
    /// Too few members cosigned.
    case quorumMissing = "quorum-missing"
    /// Block 0 is not where the checkpoint's log begins: the proof is of another log, or of an
    /// earlier state of it.
    case otherLog = "other-log"
    /// A validly signed transaction is not at the stated leaf: it was refused, or never ordered.
    case notInLog = "not-in-log"
    /// A leaf index is beyond the checkpoint's size: the checkpoint is older, or of another log.
    case beyondLog = "beyond-log"
    /// A Merkle path has the wrong length or is not made of digests.
    case pathMalformed = "path-malformed"
    /// The node's signature on a submission is invalid.
    case submissionStamp = "submission-stamp"
    /// A transaction of the members or people contract is malformed, refused or out of order.
    case membershipInvalid = "membership-invalid"
    /// A block that is said to precede an activation is malformed, out of order, or precedes
    /// none.
    case activationInvalid = "activation-invalid"
    /// The ledger runs a version of a contract that this verifier does not have.
    case versionUnknown = "version-unknown"
    /// A log leaf appears twice among the membership transactions.
    case leafRepeated = "leaf-repeated"
    /// The subject is no records transaction of this network and channel, or not well formed.
    case subjectInvalid = "subject-invalid"
    /// The subject's author or signatures do not satisfy the ledger's rules.
    case subjectRefused = "subject-refused"
    /// The subject's author is not the person whose key signed as author.
    case authorSwapped = "author-swapped"
    /// A signature on the subject uses a key that was not on the ledger at that point.
    case stampUnknownKey = "stamp-unknown-key"
    /// A signature on the subject names a scheme other than its key's.
    case stampScheme = "stamp-scheme"
    /// A signature on the subject is in the non-canonical (malleated) form.
    case stampMalleable = "stamp-malleable"
    /// A signature on the subject does not verify.
    case stampInvalid = "stamp-invalid"
    /// A WebAuthn assertion on the subject is invalid; see `WebAuthnFault`.
    case webauthnMalformed = "webauthn-malformed"
    case webauthnType = "webauthn-type"
    case webauthnChallenge = "webauthn-challenge"
    case webauthnOrigin = "webauthn-origin"
    case webauthnRelyingParty = "webauthn-relying-party"
    case webauthnUserNotVerified = "webauthn-user-not-verified"
    /// The subject's hand-over chain is invalid; see `HandOverChain.Fault`.
    case handOverBroken = "hand-over-broken"
    case handOverNotHolder = "hand-over-not-holder"
    case handOverRedirected = "hand-over-redirected"
    case handOverForked = "hand-over-forked"
    case handOverNotAccepted = "hand-over-not-accepted"
    /// The write that the proof names is not in the subject.
    case writeMissing = "write-missing"
    /// The header is not that of the subject's block, or contradicts the log.
    case sealInvalid = "seal-invalid"
    /// The content is not what was committed to.
    case openingMismatch = "opening-mismatch"
    /// A certificate is malformed, has an unknown subject, or was not issued by its member.
    case certificateInvalid = "certificate-invalid"
    /// The header with the state root is malformed, or not at the stated leaf.
    case stateSealInvalid = "state-seal-invalid"
    /// The state entry does not match the header's state root.
    case stateMismatch = "state-mismatch"
    /// An inner node of the state's tree is shown as an entry.
    case innerNode = "inner-node"
    /// The checkpoint or state is older than the required time.
    case stale
    /// A required witness did not cosign the checkpoint.
    case witnessMissing = "witness-missing"
    /// The log is shorter than the verifier's known checkpoint.
    case rolledBack = "rolled-back"
    /// The log does not extend the known checkpoint.
    case forked
    /// The proof has no consistency path from the known checkpoint.
    case consistencyMissing = "consistency-missing"
}
