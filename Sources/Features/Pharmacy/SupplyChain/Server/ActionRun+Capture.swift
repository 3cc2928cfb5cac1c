import CairnKit
import EPCIS
import SupplyChainContract
import SwiftProtobuf

/// The event that records an action, and the units that its codes name.
extension ActionRun {
    /// How far a client's clock may be ahead.
    private static let clockSkewMs = Int64(Duration.minutes(5).ms)

    func observe(
        _ units: [EventPlan.Unit], _ verb: String, step: String, _ disposition: String?,
        action: String = "OBSERVE", _ more: JSONObject = JSONObject([:])
    ) async throws -> PackOutcome {
        var fields = JSONObject(["epcList": units.map(\.epc.uri)])
        fields.add(contentsOf: more)
        return try await capture(
            "\(verb) \(counted(units))", action: action, step: step, disposition, fields,
            about: units)
    }

    func capture(
        _ summary: String, type: String = "ObjectEvent", action: String = "OBSERVE", step: String,
        _ disposition: String?, _ fields: JSONObject, about units: [EventPlan.Unit] = []
    ) async throws -> PackOutcome {
        let id = eventID
        var outcome = PackOutcome(summary: summary, eventID: id)
        let turn = await service.records.turns.take([id])
        defer { turn.end() }
        guard try await service.repository.events(matching: [("EQ_eventID", id)], limit: 1).isEmpty
        else { return outcome }
        var event = JSONObject([
            "type": type, "eventID": id,
            "eventTime": Instant.format(try eventMs(about: units)),
            "eventTimeZoneOffset": "+00:00", "action": action, "bizStep": step,
            "disposition": disposition, EPCISEvent.channelKey: service.channelName,
        ])
        event.add(contentsOf: fields)
        let job = try await service.repository.capture(event.bytes, by: caller)
        if let failure = job.errors.first { throw NodeError(refusedEvent: failure.reason) }
        outcome.effect = job.effects.values.first { $0.result != .applied }
        return outcome
    }

    private var eventID: String {
        "\(EventPlan.ownEventPrefix)\(PackToken.hash("event-id", "\(service.member) \(seed)"))"
    }

    /// The time given, or now. Another member's clock may be ahead, and what is done now must
    /// still follow all that is known of its units.
    private func eventMs(about units: [EventPlan.Unit]) throws -> Int64 {
        let nowMs = Int64(clamping: service.records.clock())
        guard let text = request.time else {
            let latestMs = try service.sharedOverlay.latestMs(of: units.map(\.token))
            return max(nowMs, Int64(clamping: latestMs + 1))
        }
        guard let ms = Instant.parse(text), (1...nowMs + Self.clockSkewMs).contains(ms) else {
            throw NodeError(
                .badRequest, "the time must be in the past, and like 2027-03-01T14:00:00Z")
        }
        return ms
    }

    /// The same action under a seed that all attempts share. A corrected event keeps its id, so
    /// doing it again takes the next one.
    func seeded(_ seed: String) async throws -> ActionRun {
        let run = ActionRun(service: service, request: request, caller: caller, seed: seed)
        let stored = try await service.repository.events(
            matching: [("EQ_eventID", run.eventID)], limit: 1)
        guard !stored.isEmpty, try await service.standing(stored).isEmpty else { return run }
        return try await seeded(seed + " again")
    }

    // MARK: Codes

    func units() throws -> [EventPlan.Unit] {
        let codes = request.allCodes
        guard (1...PackRequest.packsMax).contains(codes.count) else {
            throw NodeError(.badRequest, "give 1 to \(PackRequest.packsMax) codes")
        }
        var seen = Set<Identifier>()
        return try codes.map(unit).filter { seen.insert($0.token).inserted }
    }

    /// The container or pack of a code whose lot and expiry are the ledger's.
    func unit(_ text: String) throws -> EventPlan.Unit {
        let state = service.overlay
        if text.utf8.count == 18 || (try? PackCode(text)) == nil,
            let named = try? TradeUnit(text), case .container(let sscc) = named
        {
            guard let unit = try EventPlan.Unit(.sscc(sscc), state) else {
                try service.requireNotElsewhere([.sscc(sscc)])
                throw NodeError(.notFound, "nothing was packed into the container (00)\(sscc)")
            }
            return unit
        }
        if text.utf8.count == 18, text.allSatisfy(\.isNumber) { _ = try GS1.sscc(text) }
        let check = try PackCheck(scan: text, state, nowMs: service.records.clock())
        let epc = EPC.sgtin(gtin: check.code.gtin, serial: check.code.serial)
        guard let pack = check.pack else {
            if try state.pack(check.code.token) == nil { try service.requireNotElsewhere([epc]) }
            throw NodeError(.conflict, "\(epc.label): \(try service.locate(text).check.sentence)")
        }
        return EventPlan.Unit(epc: epc, token: check.code.token, state: pack)
    }

    func counted(_ units: [EventPlan.Unit]) -> String {
        let containers = units.count { $0.state.lot.isEmpty }
        return [(containers, "container"), (units.count - containers, "pack")].filter { $0.0 > 0 }
            .map(Counted.text).joined(separator: " and ")
    }
}
