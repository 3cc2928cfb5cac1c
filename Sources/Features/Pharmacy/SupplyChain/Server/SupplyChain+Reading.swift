import CairnKit
import SupplyChainContract
import SwiftProtobuf

/// The answer to a scan.
struct Verification: Codable, Sendable {
    /// A `PackVerdict`.
    let result: String
    var message: String
    /// `ScannerFault`s.
    let faults: [String]?
    /// As read; after a scanner fault, as it most likely is on the pack.
    let code, gtin, serial: String
    let lot, expiry: String?
    var product: String?
    var holder, shippedTo: String?
    var isInStock: Bool
    /// If this member dispensed it, the instant until which that can be undone.
    var undoUntil: String?
    /// The private channel that has the pack.
    var channel: String?

    var verdict: PackVerdict { PackVerdict(rawValue: result) ?? .unknownSerial }
}

/// A member's packs of one lot.
struct StockLine: Codable, Sendable {
    enum Status: String, Codable, CaseIterable {
        case recalled, expired
        case expiresSoon = "expires-soon"
        case inDate = "in-date"
    }

    /// Missing while the owner has never been reached.
    let gtin, product, lot: String?
    let expiry: String
    let status: Status
    let recallReason: String?
    /// Packs that can be dispensed or sold.
    let available: Int64
    /// Packs that cannot: recalled, expired, on hold, or with a broken cold chain.
    let blocked: Int64
    /// Stolen, damaged or in quarantine.
    let held: Int64
    let coldChainBroken, incoming, outgoing, dispensed, destroyed: Int64
    /// `blocked` and `destroyed`.
    let wasted: Int64
    /// Missing for main.
    let channel: String?

    var title: String { "\(product ?? gtin ?? "Unnamed product"), lot \(lot ?? "unknown")" }
}

extension SupplyChain {
    /// Time to use up or return what is left of a lot.
    static let soonDays = 90

    func check(_ text: String) throws -> PackCheck {
        do {
            return try PackCheck(scan: text, overlay, nowMs: records.clock())
        } catch let error as PackCodeError {
            throw error.asBadRequest
        }
    }

    /// Reads only what this node has.
    func verify(_ text: String) async throws -> Verification {
        let (check, home) = try locate(text)
        let code = check.code
        var answer = Verification(
            result: check.verdict.rawValue, message: check.sentence,
            faults: check.faults.isEmpty ? nil : check.faults.map(\.rawValue), code: "\(code)",
            gtin: code.gtin, serial: code.serial, lot: code.lot,
            expiry: (code.expiry ?? check.lot.map { ExpiryDate(day: $0.expiryDay) })?.description,
            isInStock: false)
        answer.channel =
            on(home).channelName ?? (check.channels.count == 1 ? check.channels[0] : nil)
        guard let pack = check.pack else { return answer }
        answer.product = try await catalogue.product(PackToken.product(code.gtin), asks: false)?
            .name
        guard pack.away.isEmpty else { return answer }
        answer.holder = try name(of: Identifier(pack.holder))
        answer.shippedTo = try Identifier(pack.recipient).map(name)
        let receipt = Decision(at: .time(pack.receivedMs), isOwn: false)
        if !pack.formerHolders.isEmpty, try !ledgers.main.isSettled(receipt) {
            answer.message += "; its last transfer is not confirmed by enough members yet"
        }
        guard Identifier(pack.holder) == member else {
            if check.verdict == .genuine, pack.shipment.isEmpty {
                answer.message += "; only its holder knows whether it was handed out"
            }
            return answer
        }
        answer.isInStock = pack.status == .active && pack.shipment.isEmpty
        if pack.status == .dispensed, records.clock() <= pack.statusMs + Packs.undoMs {
            answer.undoUntil = Instant.format(Int64(clamping: pack.statusMs + Packs.undoMs))
        }
        return answer
    }

    /// This member's lots on the `listed` ledgers.
    func listedStock(where isWanted: (WireLotState, WireLotHolding) -> Bool = { _, _ in true })
        async throws -> [StockLine]
    {
        var lines: [StockLine] = []
        for service in listed { lines += try await service.stock(where: isWanted) }
        return lines
    }

    /// This member's lots on its ledger, by expiry.
    func stock(where isWanted: (WireLotState, WireLotHolding) -> Bool = { _, _ in true })
        async throws -> [StockLine]
    {
        var held: [(token: Identifier, lot: WireLotState, holding: WireLotHolding)] = []
        let isFrozen = try bridge(to: ledger).isFrozen
        let unreported = isFrozen ? [:] : try unreportedPacks()
        for token in try tokens(after: StateKey.holdingPrefix(of: member)) {
            guard let lot = try overlay.lot(token.bytes),
                var holding = try overlay.holding(token, of: member)
            else { continue }
            for pack in unreported[token] ?? [] {
                if pack.isHeld {
                    holding.held -= 1
                } else if pack.coldChainBroken {
                    holding.coldChainBroken -= 1
                } else {
                    holding.available -= 1
                }
                holding.dispensed += 1
            }
            // The stock returns to main, but a recall still concerns what was dispensed here.
            if isFrozen {
                if holding.dispensed + holding.destroyed == 0, lot.recalledMs == 0 { continue }
                holding.available = 0
                holding.coldChainBroken = 0
                holding.held = 0
                holding.incoming = 0
                holding.outgoing = 0
            }
            if isWanted(lot, holding) { held.append((token, lot, holding)) }
        }
        let (lots, names) = try await describe(lots: held.map(\.token))
        return held.map { token, state, holding in
            let lot = lots[token]
            let expiry = ExpiryDate(day: state.expiryDay)
            let status = status(of: state)
            let usable = status == .recalled || status == .expired ? 0 : holding.available
            let blocked = holding.available - usable + holding.coldChainBroken + holding.held
            return StockLine(
                gtin: lot?.gtin, product: lot.flatMap { names[$0.gtin] }, lot: lot?.number,
                expiry: "\(expiry)", status: status,
                recallReason: status == .recalled ? lot?.recallReason : nil, available: usable,
                blocked: blocked, held: holding.held, coldChainBroken: holding.coldChainBroken,
                incoming: holding.incoming, outgoing: holding.outgoing,
                dispensed: holding.dispensed,
                destroyed: holding.destroyed, wasted: blocked + holding.destroyed,
                channel: channelName)
        }.sorted { ($0.expiry, $0.title) < ($1.expiry, $1.title) }
    }

    /// Lots by their tokens, and their products' names by GTIN, as far as they can be had.
    func describe(lots tokens: [Identifier]) async throws -> ([Identifier: Lot], [String: String]) {
        let lots = try await catalogue.lots(tokens)
        var names: [String: String] = [:]
        for gtin in Set(lots.values.map(\.gtin)) {
            names[gtin] = try await catalogue.product(gtin: gtin)?.name
        }
        return (lots, names)
    }

    func status(of lot: WireLotState) -> StockLine.Status {
        guard lot.recalledMs == 0 else { return .recalled }
        let days = ExpiryDate(day: lot.expiryDay).daysLeft(atMs: records.clock())
        return days < 0 ? .expired : days <= SupplyChain.soonDays ? .expiresSoon : .inDate
    }

    func tokens(after prefix: [UInt8]) throws -> [Identifier] {
        var found: [Identifier] = []
        try ledger.engine.state.entries(prefix: prefix) { key, _ in
            if let token = Identifier(key.dropFirst(prefix.count)) { found.append(token) }
        }
        return found
    }
}
