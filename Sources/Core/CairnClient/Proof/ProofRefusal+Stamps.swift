import LedgerCore

extension ProofRefusal {
    /// The subject's first stamp that does not hold, by its own reason.
    init(_ problem: StampProblem) {
        switch problem {
        case .unknownKey(_, let place):
            self.init(
                .stampUnknownKey,
                "the subject's stamp \(place + 1) is by a key that the ledger did not know there")
        case .doesNotHold(_, let fault, let place):
            let (reason, words) = ProofRefusal.found(fault)
            self.init(reason, "the subject's stamp \(place + 1) \(words)")
        }
    }

    private static func found(_ fault: EStamp.Fault) -> (Reason, String) {
        switch fault {
        case .scheme: (.stampScheme, "names another scheme than its key's")
        case .malleable:
            (
                .stampMalleable,
                "has the second form of its signature, which its signer did not make"
            )
        case .place: (.stampInvalid, "names no place under the root that was signed")
        case .signature: (.stampInvalid, "does not hold")
        case .webauthn(let found):
            (
                Reason(rawValue: found.rawValue) ?? .stampInvalid,
                "is an authenticator's answer to something else"
            )
        }
    }
}

extension HandOverChain.Fault.Kind {
    /// What is wrong with it, for a person.
    var words: String {
        switch self {
        case .broken: "does not follow the stamp before it"
        case .notHolder: "is by somebody who did not hold it"
        case .redirected: "is by another key than the hand-over names"
        case .forked: "names what was handed over or accepted already"
        case .notAccepted: "was never accepted"
        }
    }
}
