package import Contracts
package import LedgerCore

/// A refusal with the pack or container that caused it. Blocks keep only the reason.
package struct PackRefusal: Error, Hashable, Sendable {
    package let reason: RefusalReason
    package let unit: Identifier?

    init(_ reason: RefusalReason, _ unit: Identifier? = nil) {
        self.reason = reason
        self.unit = unit
    }
}

extension RefusalReason {
    package static let productUnknown = RefusalReason("product-unknown")
    package static let notOwner = RefusalReason("not-owner")
    package static let lotUnknown = RefusalReason("lot-unknown")
    package static let lotExpiryDiffers = RefusalReason("lot-expiry-differs")
    package static let serialTaken = RefusalReason("serial-taken")
    package static let packUnknown = RefusalReason("pack-unknown")
    package static let packRecalled = RefusalReason("pack-recalled")
    package static let packDispensed = RefusalReason("pack-dispensed")
    package static let packDestroyed = RefusalReason("pack-destroyed")
    package static let packExpired = RefusalReason("pack-expired")
    package static let packColdChain = RefusalReason("pack-cold-chain")
    package static let packStolen = RefusalReason("pack-stolen")
    package static let packDamaged = RefusalReason("pack-damaged")
    package static let packQuarantined = RefusalReason("pack-quarantined")
    package static let packWrittenOff = RefusalReason("pack-written-off")
    package static let packSignedFor = RefusalReason("pack-signed-for")
    package static let packSettled = RefusalReason("pack-settled")
    package static let packInFuture = RefusalReason("pack-in-future")
    package static let packNotHeld = RefusalReason("pack-not-held")
    package static let packInTransit = RefusalReason("pack-in-transit")
    package static let packNotShipped = RefusalReason("pack-not-shipped")
    package static let packNotDispensed = RefusalReason("pack-not-dispensed")
    package static let packOtherFill = RefusalReason("pack-other-fill")
    package static let packUndoExpired = RefusalReason("pack-undo-expired")
    package static let packIsContainer = RefusalReason("pack-is-container")
    package static let packInItself = RefusalReason("pack-in-itself")
    package static let packsTooMany = RefusalReason("packs-too-many")
    package static let containerFull = RefusalReason("container-full")
    package static let packElsewhere = RefusalReason("pack-elsewhere")
    package static let lotElsewhere = RefusalReason("lot-elsewhere")
    package static let packsMainOnly = RefusalReason("packs-main-only")
    package static let transferTooLarge = RefusalReason("transfer-too-large")
    package static let channelSilent = RefusalReason("channel-silent")
    package static let channelFrozen = RefusalReason("channel-frozen")
    package static let exitNotDue = RefusalReason("exit-not-due")
}

extension Packs {
    /// One of this contract's reasons in words; `nil` for any other.
    package static func explain(_ reason: RefusalReason) -> String? { explanations[reason] }

    private static let explanations: [RefusalReason: String] = [
        .productUnknown: "the GTIN is not registered",
        .notOwner: "another member has registered this GTIN or GLN",
        .lotUnknown: "no pack of this lot was commissioned",
        .lotExpiryDiffers: "the lot was commissioned with another expiry date",
        .serialTaken: "the serial number was already commissioned in another lot",
        .packUnknown: "no such pack or container is registered",
        .packRecalled: "the lot was recalled",
        .packDispensed: "the pack was already dispensed",
        .packDestroyed: "the pack was destroyed",
        .packExpired: "the pack has expired",
        .packColdChain: "the pack's cold chain was broken",
        .packStolen: "the pack was reported stolen",
        .packDamaged: "the pack was reported damaged",
        .packQuarantined: "the pack is in quarantine",
        .packWrittenOff:
            "the pack was reported disposed of, expired or recalled; only a correction ends that",
        .packSignedFor: "another member has it, and must first correct its receipt or cancellation",
        .packSettled: "a later step, such as a prescription's, has settled where it was then",
        .packInFuture: "the time is more than a day ahead",
        .packNotHeld: "another member holds it; it must be shipped to you and received first",
        .packInTransit: "it is in transit; the shipment must be received or cancelled first",
        .packNotShipped: "its holder has not shipped it to you",
        .packNotDispensed: "the pack is not dispensed",
        .packOtherFill: "the pack was dispensed on a prescription or otherwise; undo it there",
        .packUndoExpired: "the pack was dispensed more than 10 days ago",
        .packIsContainer: "it is a container; dispense its packs one by one",
        .packInItself: "a container cannot be packed into itself or its contents",
        .packsTooMany: "one step can move at most \(unitsMax) packs and containers",
        .containerFull: "a container holds at most \(childrenMax) packs or cases directly",
        .packElsewhere: "it was moved to another channel; `cairn pack verify` shows which",
        .lotElsewhere: "the lot is commissioned on another channel",
        .packsMainOnly: "registrations, recalls and exits belong on the channel main",
        .transferTooLarge: "one move takes at most \(transferUnitsMax) units; move fewer cases",
        .channelSilent: "the channel has not exchanged any packs with main yet",
        .channelFrozen: "the channel trades no packs after an exit; they are back on main",
        .exitNotDue: "no exit has outlasted its challenge period",
    ]
}
