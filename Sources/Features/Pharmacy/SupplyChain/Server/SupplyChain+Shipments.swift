import CairnKit
import EPCIS
import SupplyChainContract
import SwiftProtobuf

/// A shipment that its recipient has not received in full.
struct ShipmentLine: Codable, Sendable {
    let id, from, to, shippedAt: String
    let isIncoming: Bool
    let packs: Int64
    /// Missing for main.
    let channel: String?
    /// Missing while the sender does not supply the despatch advice.
    let contents: [ShipmentContent]?

    static let unknown = "the sender's node has not supplied the contents"

    var title: String {
        Counted.text(Int(packs), "pack") + (isIncoming ? " from \(from)" : " to \(to)")
    }
}

/// A shipment's packs of one lot.
struct ShipmentContent: Codable, Sendable {
    /// Missing while the owner has never been reached.
    let gtin, product, lot: String?
    let expiry: String
    let status: StockLine.Status
    let packs, coldChainBroken, stolen, damaged, quarantined: Int

    var title: String { "\(product ?? gtin ?? "Unnamed product"), lot \(lot ?? "unknown")" }

    var words: String { "\(packs) × \(title), expiry \(expiry)" }

    /// What is wrong with some of its packs, in words that a number follows.
    var faults: [(words: String, packs: Int)] {
        let all: [(words: String, packs: Int)] = [
            ("reported stolen:", stolen), ("reported damaged:", damaged),
            ("in quarantine:", quarantined), ("cold chain broken for", coldChainBroken),
        ]
        return all.filter { $0.packs > 0 }
    }

    var warnings: [String] {
        faults.map { "\($0.words) \(Counted.text($0.packs, "pack"))" }
            + (status == .inDate ? [] : [status.rawValue.replacing("-", with: " ")])
    }
}

extension SupplyChain {
    /// What is on its way from or to this member on the `listed` ledgers.
    func listedShipments() async throws -> [ShipmentLine] {
        var lines: [ShipmentLine] = []
        for service in listed { lines += try await service.shipments() }
        return lines
    }

    /// Oldest first.
    private func shipments() async throws -> [ShipmentLine] {
        if try bridge(to: ledger).isFrozen { return [] }
        var lines = [ShipmentLine]()
        // Each request to a node that is down would cost a wait.
        var silent = Set<Identifier?>()
        for id in try tokens(after: StateKey.shipmentPrefix) {
            guard let shipment = try overlay.shipment(id) else { continue }
            let from = Identifier(shipment.sender)
            let to = Identifier(shipment.recipient)
            guard from == member || to == member else { continue }
            let manifest = await catalogue.fetching {
                try await catalogue.manifest(id, from: silent.contains(from) ? nil : from)
            }
            var lots: [ShipmentContent]?
            if let manifest {
                let state = overlay
                let units = try manifest.epcs.compactMap { try EventPlan.Unit(EPC($0), state) }
                lots = try await contents(of: units.filter { Identifier($0.state.shipment) == id })
            } else {
                silent.insert(from)
            }
            lines.append(
                try ShipmentLine(
                    id: "\(id)", from: name(of: from), to: name(of: to),
                    shippedAt: Instant.format(Int64(clamping: shipment.atMs)),
                    isIncoming: to == member, packs: shipment.packs, channel: channelName,
                    contents: lots))
        }
        return lines.sorted { $0.shippedAt < $1.shippedAt }
    }

    /// Asks for a confirmation if an arriving pack is on hold, or has a broken cold chain.
    func requireFit(arriving units: [EventPlan.Unit]) async throws {
        let arriving = units.filter { Identifier($0.state.recipient) == member }
        let unfit = try await contents(of: arriving).filter { !$0.faults.isEmpty }
        guard unfit.isEmpty else { throw NodeError(receiving: unfit) }
    }

    private func contents(of units: [EventPlan.Unit]) async throws -> [ShipmentContent] {
        let state = overlay
        var byLot = [Identifier: [WirePackState]]()
        do {
            for (_, pack) in try state.contents(of: units.map(\.token)) {
                if let lot = Identifier(pack.lot) { byLot[lot, default: []].append(pack) }
            }
        } catch let refusal as PackRefusal {
            throw NodeError(refusing: refusal.reason)
        }
        let (lots, names) = try await describe(lots: Array(byLot.keys))
        return try byLot.compactMap { token, packs in
            try state.lot(token.bytes).map { entry in
                ShipmentContent(
                    gtin: lots[token]?.gtin, product: lots[token].flatMap { names[$0.gtin] },
                    lot: lots[token]?.number, expiry: "\(ExpiryDate(day: entry.expiryDay))",
                    status: status(of: entry), packs: packs.count,
                    coldChainBroken: packs.count { $0.coldChainBroken },
                    stolen: packs.count { $0.hold == .stolen },
                    damaged: packs.count { $0.hold == .damaged },
                    quarantined: packs.count { $0.hold == .quarantined })
            }
        }.sorted { $0.title < $1.title }
    }
}
