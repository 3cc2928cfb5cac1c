import CairnKit
import EPCIS
import FoundationEssentials
import SupplyChainContract
import SwiftProtobuf

extension EventPlan {
    mutating func ship(
        _ record: WireRecordFact, on units: [Unit], as act: EventMeaning.Act,
        of meaning: EventMeaning
    ) async throws {
        // Custody follows possession, so that party counts first.
        let destinations = ["possessing_party", "owning_party", "location"].flatMap { type in
            meaning.event.destinations.filter { $0.type == type }.map(\.id)
        }
        guard let recipient = try destinations.compactMap(service.partner).first else {
            // A recipient may keep its supplier's event, which does nothing here.
            if try units.allSatisfy({ Identifier($0.state.recipient) == member })
                || destinations.contains(where: isThisMember)
            {
                return
            }
            throw Refused(
                reason: "shipping registered packs needs another member in destinationList: "
                    + "\(SupplyChain.memberPrefix)ID, or a GLN that it has registered")
        }
        let count = steps.count
        var shipment = PackToken.step(meaning.id(of: act), of: member)
        var listed = act.epcs
        if try isDated {
            var record = record
            record.fact.subject = recipient.bytes.field
            try add(record, on: units)
        } else {
            let new = units.filter { Identifier($0.state.recipient) != recipient }
            guard !new.isEmpty else { return }
            listed = new.map(\.epc)
            shipment = try add {
                $0.ship.recipient = recipient.bytes.field
                $0.ship.units = new.map(\.token).packed.field
            }
        }
        if steps.count > count, !meaning.event.isConfirmed {
            try await requireFit(units, atMs: record.fact.atMs)
        }
        notes.append(Manifest(shipment: "\(shipment)", epcs: listed.map(\.uri)))
    }

    private func isThisMember(_ party: String) throws -> Bool {
        guard let gln = try? GS1.gln(party) else {
            return party == "\(SupplyChain.memberPrefix)\(member)"
        }
        let owner = try state.value(.location(PackToken.location(gln)), as: WirePackOwner.self)
        return owner?.member == member.bytes.field
    }

    /// Asks before packs are shipped that were recalled or expired at the time. Only a command also
    /// asks about holds and cold chains: an event's fate must not depend on which event came first.
    private func requireFit(_ units: [Unit], atMs: UInt64) async throws {
        let packs = try contents(of: units, during: atMs...atMs).filter { $0.status == .active }
        var unfit: [String: Int] = [:]
        for (field, packs) in Dictionary(grouping: packs, by: \.lot) {
            guard let token = Identifier(field), let lot = try state.lot(field) else { continue }
            if lot.recalledMs != 0, try await wasRecalled(token, atMs: Int64(clamping: atMs)) {
                unfit["recalled", default: 0] += packs.count
            } else if ExpiryDate(day: lot.expiryDay).daysLeft(atMs: atMs) < 0 {
                unfit["expired", default: 0] += packs.count
            } else if isStrict {
                for pack in packs where pack.isUnfit {
                    unfit[PackVerdict(pack, lot, nowMs: atMs).words, default: 0] += 1
                }
            }
        }
        guard !unfit.isEmpty else { return }
        let counts = unfit.sorted { $0.key < $1.key }.map {
            Counted.text($0.value, "\($0.key) pack")
        }
        throw question(
            "the shipment has \(counts.joined(separator: " and ")), which \(EventPlan.unfitEnding)")
    }

    /// A recall that this member captured has its event's time. Any other counts for all times.
    private func wasRecalled(_ lot: Identifier, atMs: Int64) async throws -> Bool {
        guard !isStrict else { return true }
        let stored = try await service.events(with: "EQ_disposition", in: ["recalled"])
        let times = stored.map(EventMeaning.init).filter { $0.recalled.contains { $0.id == lot } }
            .map { $0.event.isOwn ? Int64.min : $0.timeMs }
        let product = try state.lot(lot.bytes).flatMap { Identifier($0.product) }
        guard try product.flatMap(state.product)?.member == member.bytes.field,
            let firstMs = (times + [recallMs[lot]].compactMap { $0 }).min()
        else { return true }
        return firstMs <= atMs
    }
}
