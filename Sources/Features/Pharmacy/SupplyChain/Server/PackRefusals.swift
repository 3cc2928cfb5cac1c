package import CairnKit
import SupplyChainContract

extension NodeError {
    /// For the refusals whose words do not say what to do.
    private static let packHints: [RefusalReason: String] = [
        .productUnknown: "its owner registers it with `cairn pack register`",
        .packColdChain: "set the pack aside, and return it or write it off",
        .packExpired: "set the pack aside, and return it or write it off",
        .packRecalled: "set the lot's packs aside; a recall cannot be withdrawn",
        .packDestroyed: "set it aside; if the write-off was a mistake, correct that event",
        .packStolen: "set the pack aside; whoever reported it can correct a mistake",
        .packDamaged: "set the pack aside, and return it or write it off",
        .packQuarantined: "set the pack aside until its holder releases it",
        .packNotShipped: "`cairn pack shipments` lists what is in transit",
    ]

    private static let confirming = "repeat the command with --confirm"

    /// Whether the request would succeed with `PackRequest.confirm`.
    var asksForConfirmation: Bool { hint?.contains(Self.confirming) == true }

    /// A ledger's refusal of a command about packs.
    package init(refusing reason: RefusalReason) {
        if let words = Packs.explain(reason) {
            self.init(.conflict, words, hint: Self.packHints[reason])
        } else if reason == .contractPaused {
            self.init(
                .unavailable, "the members have paused a contract that this needs",
                hint: "`cairn network contracts` shows what is paused")
        } else {
            self = LedgerProblem.error(reason.rawValue)
        }
    }

    /// An event's refusal, of which a capture job keeps only the words.
    init(refusedEvent words: String) {
        let known = Self.packHints.first { Packs.explain($0.key).map(words.hasSuffix) == true }
        var hint = known?.value
        if words.hasSuffix(EventPlan.implausibleEnding) {
            hint = "if the reading is right, \(Self.confirming)"
        } else if words.hasSuffix(EventPlan.unfitEnding) {
            hint = "to ship them anyway, as for a return, \(Self.confirming)"
        }
        self.init(.conflict, words, hint: hint)
    }

    /// The warning before packs are received that are on hold or have a broken cold chain.
    init(receiving unfit: [ShipmentContent]) {
        let faults = unfit.flatMap { lot in
            lot.faults.map {
                "\($0.words) \($0.packs) of \(Counted.text(lot.packs, "pack")) of \(lot.title)"
            }
        }
        self.init(
            .conflict,
            "\(faults.joined(separator: "; ")); such packs cannot be dispensed",
            hint:
                "refuse the shipment with `cairn pack cancel`, or \(Self.confirming) to receive it")
    }
}
