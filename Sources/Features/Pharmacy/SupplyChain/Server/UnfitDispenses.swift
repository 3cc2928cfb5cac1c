package import CairnKit
import EPCIS
import SupplyChainContract
import SwiftProtobuf

extension Notice.Kind {
    /// The pack's code, or its token if no event names it.
    static let packUnfit = Notice.Kind(
        "dispensed-pack-unfit", headline: "A pack that you dispensed was warm, stolen or on hold"
    ) { "a pack that you dispensed was warm, stolen or on hold: \($0)" }
}

/// Tells a member of the packs that it dispensed, and that turn out to have been unfit.
package final class UnfitDispenses: RecordNoticeSource {
    /// One such pack.
    package struct Finding: Sendable {
        let pack: Identifier
        let dispensedMs: UInt64
        package let lot: Identifier
        /// Of its prescription, if it had one.
        package let fill: Identifier?
        /// When the ledger learnt of its fault.
        package let atMs: UInt64
    }

    /// As long as the recall of a dispensed pack.
    private static let shownMs = Duration.days(180).ms

    private let service: SupplyChain
    /// Spares each inbox the search for a pack's event.
    private let codes = Mutex([Identifier: String]())

    init(_ service: SupplyChain) { self.service = service }

    /// Those of which people are still told.
    package func findings(upTo nowMs: UInt64) throws -> [Finding] {
        let prefix = StateKey.faultPrefix(of: service.member)
        var faults: [Identifier: WirePackFact] = [:]
        for ledger in service.listed.map(\.ledger) {
            try ledger.engine.state.entries(prefix: prefix) { key, value in
                let fault = try Wire.entry(WirePackFact.self, from: value)
                guard fault.recordedMs + Self.shownMs >= nowMs,
                    let pack = Identifier(key.dropFirst(prefix.count))
                else { return }
                faults[pack] = fault
            }
        }
        return try faults.compactMap { pack, fault in
            let handOver = try service.handOvers?.handOver(of: pack)
            let dispensedMs = handOver?.atMs ?? fault.snapshot.statusMs
            guard dispensedMs != 0, fault.atMs <= dispensedMs, let lot = Identifier(fault.subject)
            else { return nil }
            return Finding(
                pack: pack, dispensedMs: dispensedMs, lot: lot, fill: handOver?.fill,
                atMs: fault.recordedMs)
        }
    }

    package func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        let caller = reader.request.caller
        guard caller.member == service.member,
            !SupplyChainFeature.dispensers.isDisjoint(with: caller.roles)
        else { return [] }
        var notices: [Notice] = []
        for found in try findings(upTo: nowMs) where found.fill == nil {
            notices.append(Notice(kind: .packUnfit, atMs: found.atMs, about: try await code(found)))
        }
        return notices
    }

    private func code(_ found: Finding) async throws -> String {
        if let known = codes.withLock({ $0[found.pack] }) { return known }
        let events = try await service.events(at: [Int64(clamping: found.dispensedMs)])
        for case .sgtin(let gtin, let serial) in events.values.flatMap(\.epcs) {
            let code = EPC.sgtin(gtin: gtin, serial: serial).label
            codes.withLock { $0[PackToken.pack(gtin, serial)] = code }
        }
        return codes.withLock { $0[found.pack] } ?? "\(found.pack)"
    }

    package func address(of notice: Notice) -> String? {
        guard notice.kind == .packUnfit else { return nil }
        guard Identifier(hex: notice.about) == nil else { return "/packs/stock" }
        return "/packs/events?code=\(SearchLinks.encoded(notice.about))"
    }
}
