import CairnKit
import EPCIS
import FoundationEssentials
import SupplyChainContract
import SwiftProtobuf

/// What the owners of products do: commissioning, taking that back, and recalls.
extension EventPlan {
    /// Serials in one step: 160 KB, and a block of about 100 ms.
    private static let commissionedMax = 10_000
    /// Enough for a sentence in a notice.
    static let reasonCharactersMax = 500

    mutating func commission(_ epcs: [EPC], _ event: EPCISEvent) async throws {
        var serials: [String: [String]] = [:]
        for case .sgtin(let gtin, let serial) in epcs { serials[gtin, default: []].append(serial) }
        for (gtin, serials) in serials.sorted(by: { $0.key < $1.key }) {
            guard try state.product(PackToken.product(gtin)) != nil else { continue }
            let number = event.ilmd("lotNumber")
            let date = event.ilmd("itemExpirationDate")
            guard let number, let expiry = date.flatMap({ ExpiryDate(String($0.prefix(10))) })
            else {
                // Some systems say ADD when a known pack enters their stock.
                let isKnown = try serials.allSatisfy {
                    try state.pack(PackToken.pack(gtin, $0))?.withdrawn == false
                }
                if isKnown { continue }
                throw Refused(
                    reason: "commissioning GTIN \(gtin) needs cbvmda:lotNumber and "
                        + "cbvmda:itemExpirationDate (YYYY-MM-DD, 2000 to 2099) in ilmd")
            }
            try require(SupplyChainFeature.owners, to: "commission packs")
            do {
                try await commission(serials, of: Lot(gtin: gtin, number: number), expiry)
            } catch let error as PackCodeError {
                throw Refused(reason: error.description)
            }
        }
    }

    private mutating func commission(_ serials: [String], of lot: Lot, _ expiry: ExpiryDate)
        async throws
    {
        var packs = WireCommissionPacks()
        packs.product = PackToken.product(lot.gtin).bytes.field
        packs.lot = PackToken.lotHash(lot.gtin, try GS1.text(lot.number, "lot number")).bytes.field
        packs.expiryDay = expiry.day
        try requireRandom(serials)
        try await requireUnused(serials, of: lot)
        try await openLot(packs, lot)
        for start in stride(from: 0, to: serials.count, by: EventPlan.commissionedMax) {
            let part = serials[start...].prefix(EventPlan.commissionedMax)
            packs.serials = try part.map {
                PackToken.serialHash(lot.gtin, try GS1.text($0, "serial number"))
            }.packed.field
            do { try add { $0.commission = packs } } catch is Refused {
                // Retry with serial numbers, so that the refusal can name the pack. Naming them
                // costs as much as the step itself.
                for serial in part {
                    name(
                        PackToken.pack(lot.gtin, serial), as: .sgtin(gtin: lot.gtin, serial: serial)
                    )
                }
                try add { $0.commission = packs }
            }
        }
        notes.append(lot)
    }

    /// Takes back the packs that an event commissioned, unless another event did so too.
    mutating func uncommission(_ meaning: EventMeaning) async throws {
        guard let number = meaning.event.ilmd("lotNumber"),
            try meaning.commissioned.contains(where: state.isRegistered)
        else { return }
        try require(SupplyChainFeature.owners, to: "take back a commissioning")
        var packs = try units(meaning.commissioned).filter { unit in
            guard case .sgtin(let gtin, _) = unit.epc else { return false }
            return !unit.state.withdrawn
                && Identifier(unit.state.lot) == PackToken.lot(gtin, number)
        }
        guard !packs.isEmpty else { return }
        try requireDated("a correction")
        let stored = try await service.events(with: "MATCH_anyEPC", in: packs.map(\.epc.uri))
        let others = try await service.standing(stored.filter { $0.ilmd("lotNumber") == number })
            .map(EventMeaning.init).filter { $0.key != meaning.key && !retracted.contains($0.key) }
        let kept = Set(others.flatMap(\.commissioned))
        packs.removeAll { kept.contains($0.epc) }
        for start in stride(from: 0, to: packs.count, by: EventPlan.commissionedMax) {
            try add(Array(packs[start...].prefix(EventPlan.commissionedMax))) {
                $0.uncommission = $1
            }
        }
    }

    /// Only the owner's event recalls a lot. On packs, the disposition is a hold.
    mutating func recall(_ meaning: EventMeaning) throws {
        let event = meaning.event
        guard event.disposition == "recalled" else { return }
        for var lot in meaning.recalled {
            guard try state.product(PackToken.product(lot.gtin))?.member == member.bytes.field
            else { continue }
            try require(SupplyChainFeature.owners, to: "recall a lot")
            guard try isStrict || !isDated || state.lot(lot.id.bytes) != nil else {
                awaited.add(lot.id, nil)
                continue
            }
            try add { $0.recall = lot.id.bytes.field }
            recallMs[lot.id] = min(recallMs[lot.id] ?? meaning.timeMs, meaning.timeMs)
            let reason = event.json[EventPlan.reasonKey]?.string ?? ""
            lot.recallReason =
                reason.allSatisfy(\.isWhitespace)
                ? "no reason given" : String(reason.prefix(EventPlan.reasonCharactersMax))
            notes.append(lot)
        }
    }
}
