import LedgerCore

extension ProofRefusal {
    /// The refusal for the proven transaction's first invalid signature.
    init(_ problem: StampProblem) {
        switch problem {
        case .unknownKey(_, let place):
            self.init(
                .stampUnknownKey,
                "transaction signature \(place + 1) uses a key that was not on the ledger then")
        case .doesNotHold(_, let fault, let place):
            let (reason, words) = ProofRefusal.found(fault)
            self.init(reason, "transaction signature \(place + 1) \(words)")
        }
    }

    private static func found(_ fault: EStamp.Fault) -> (Reason, String) {
        switch fault {
        case .scheme: (.stampScheme, "uses a scheme that does not match its key")
        case .malleable:
            (
                .stampMalleable,
                "is in the non-canonical (malleated) form, which its signer did not produce"
            )
        case .place: (.stampInvalid, "has an invalid position in its signed batch")
        case .signature: (.stampInvalid, "is invalid")
        case .webauthn(let found):
            (
                Reason(rawValue: found.rawValue) ?? .stampInvalid,
                "is a WebAuthn assertion for a different request"
            )
        }
    }
}

extension HandOverChain.Fault.Kind {
    /// The fault as a phrase for error messages.
    var words: String {
        switch self {
        case .broken: "does not chain to the previous signature"
        case .notHolder: "was made by a person who was not the holder"
        case .redirected: "was made by a key other than the named receiver's"
        case .forked: "refers to a step that was already handed over or accepted"
        case .notAccepted: "was never accepted"
        }
    }
}
