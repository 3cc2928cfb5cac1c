import CairnKit
import EPCIS
import SupplyChainContract

/// One of this member's events, with its present effect.
struct EventLine: Codable, Sendable {
    /// Names the event for a correction.
    let key: String
    let time, step: String
    let effect: EventEffect
}

/// This member's stored events, and their error declarations.
extension SupplyChain {
    static let finalRecall = "a recall cannot be withdrawn"
    static let undatedStays =
        "whatever it did before version \(Packs.factsVersion) of the contract packs stays"
    /// Alternatives in one query.
    private static let soughtMax = 500

    /// The newest events, those that wait first.
    func eventLines(about epc: EPC?, limit: Int) async throws -> [EventLine] {
        let entries = try waiting.all().filter(\.isListed).sorted { $0.timeMs > $1.timeMs }
        var parameters = [("orderBy", "eventTime"), ("EXISTS_errorDeclaration", "false")]
        if let epc { parameters.append(("MATCH_anyEPC", epc.uri)) }
        var found = try await repository.events(matching: parameters, limit: limit)
        if epc == nil {
            let first = entries.prefix(limit)
            let stored = try await events(at: first.map(\.timeMs))
            found = first.compactMap { stored[$0.name.key] } + found
        }
        var seen = Set<String>()
        let meanings = found.map(EventMeaning.init).filter { seen.insert($0.key).inserted }
        let declared = try await declaredKeys(near: found)
        let byKey = Dictionary(entries.map { ($0.name.key, $0) }) { first, _ in first }
        let lines = try meanings.prefix(limit).map { meaning in
            let event = meaning.event
            return EventLine(
                key: event.isOwn ? meaning.key : "\(meaning.key)@\(meaning.timeMs)",
                time: Instant.format(meaning.timeMs), step: event.bizStep ?? "observed",
                effect: try effect(
                    of: meaning, byKey[meaning.key], isDeclared: declared.contains(meaning.key)))
        }
        return lines.filter { $0.effect.result == .waiting }
            + lines.filter { $0.effect.result != .waiting }
    }

    private func effect(of meaning: EventMeaning, _ entry: WaitingEvents.Entry?, isDeclared: Bool)
        throws -> EventEffect
    {
        if let entry, let obstacle = entry.awaited.obstacle {
            return EventEffect(
                .waiting, (entry.name.isRetraction ? "its correction waits: " : "") + obstacle)
        }
        guard let home = try? ledgers.require(meaning.event.channel) else {
            if isDeclared { return .declared }
            return EventEffect(.noEffect, "this node has no copy of its channel")
        }
        let activatedMs = try on(home).factsActivatedMs()
        let report = try EventReport(
            meaning, by: member, on(home).sharedOverlay, activatedMs: activatedMs)
        if isDeclared {
            guard report.lacksFacts else { return .declared }
            return EventEffect(.retracted, "it was declared an error; \(Self.undatedStays)")
        }
        if entry != nil, report.lacksFacts {
            return EventEffect(.waiting, "what it waited for has arrived, and it is next")
        }
        if meaning.event.recordTimeMs < activatedMs, !meaning.acts.isEmpty, !report.hasFacts {
            // A command had its effect or was refused, unless it was a reading.
            let isCertain = meaning.event.isOwn && !meaning.acts.contains { $0.kind == .warm }
            return isCertain ? EventEffect(.applied, EventReport.undated) : .unrecorded
        }
        let effect = report.effect(isUndated: false)
        guard effect.result == .waiting, entry == nil, report.inert.isEmpty else { return effect }
        return EventEffect(.noEffect, effect.detail + "; it does not wait any longer")
    }

    /// Since when its ledger keeps dated facts; `Int64.max` if it does not yet.
    func factsActivatedMs() throws -> Int64 {
        guard try Packs.keepsFacts(sharedOverlay) else { return .max }
        let height = try ContractVersions.table(records.state.overlay).begun.last
        let activatedMs = try height.flatMap(ledgers.main.reader.header)?.timeMs ?? 0
        return Int64(clamping: activatedMs)
    }

    /// Captures the error declaration of a stored event.
    ///
    /// - Parameter key: an `EventLine`'s, or an `eventID` that only one event has.
    func correct(_ key: String, reason: String, by caller: Caller) async throws -> EventEffect {
        let parts = key.split(separator: "@")
        let found: [EPCISEvent]
        if parts.count == 2, let ms = Int64(parts[1]) {
            found = try await events(at: [ms])[String(parts[0])].map { [$0] } ?? []
        } else {
            found = try await events(with: "EQ_eventID", in: [key]).filter {
                !$0.isErrorDeclaration
            }
        }
        guard let event = found.first, found.count == 1 else {
            throw NodeError(
                .notFound, "no single event has this key", hint: "`cairn pack events` lists them")
        }
        if EventMeaning(event).isFinal { return EventEffect(.refused, Self.finalRecall) }
        guard try await !standing([event]).isEmpty else {
            return EventEffect(.noEffect, "it was corrected before")
        }
        let declaration = JSONObject([
            "declarationTime": Instant.format(Int64(clamping: records.clock())),
            EventPlan.reasonKey: reason,
        ])
        // The event's own bytes, so that the two have one fingerprint.
        var json = Array(event.json.rawBytes.dropLast())
        json += Array(#","errorDeclaration":"#.utf8) + declaration.bytes
        json.append(UInt8(ascii: "}"))
        let job = try await repository.capture(json, by: caller)
        if let failure = job.errors.first { return EventEffect(.refused, failure.reason) }
        return job.effects[0] ?? EventEffect(.noEffect, "it was corrected before")
    }

    // MARK: Declarations

    /// Without error declarations, and the events that were declared errors.
    func standing(_ events: [EPCISEvent]) async throws -> [EPCISEvent] {
        let declared = try await declaredKeys(near: events)
        return events.filter {
            !$0.isErrorDeclaration && (declared.isEmpty || !declared.contains($0.key))
        }
    }

    /// Like `standing`, but with the declared events whose effect has no date, and so stays.
    func counting(_ events: [EPCISEvent]) async throws -> [EPCISEvent] {
        let declared = try await declaredKeys(near: events)
        return try events.filter { event in
            guard !event.isErrorDeclaration else { return false }
            guard !declared.isEmpty, declared.contains(event.key) else { return true }
            let meaning = EventMeaning(event)
            let home = try on(ledgers.require(event.channel))
            guard meaning.commissioned.isEmpty else { return false }
            let activatedMs = try home.factsActivatedMs()
            return try event.recordTimeMs < activatedMs
                && !EventReport(meaning, by: member, home.sharedOverlay, activatedMs: activatedMs)
                    .isRetracted
        }
    }

    /// The keys of those events that stored declarations retract, and perhaps of others.
    func declaredKeys(near events: [EPCISEvent]) async throws -> Set<String> {
        let times = events.map(\.eventTimeMs)
        let declaring = [("EXISTS_errorDeclaration", "true")]
        guard let firstMs = times.min(), let lastMs = times.max() else { return [] }
        let period = [
            ("GE_eventTime", Instant.format(firstMs)), ("LE_eventTime", Instant.format(lastMs)),
        ]
        let exact = try await repository.events(matching: declaring + period, limit: .max)
        var keys = Set(exact.filter { !EventMeaning($0).isFinal }.map(\.key))
        let named = try await self.events(
            with: "EQ_eventID", in: events.compactMap(\.eventID), and: declaring)
        for declaration in named where !EventMeaning(declaration).isFinal {
            if let event = try await original(of: declaration, orIn: events) {
                keys.insert(event.key)
            }
        }
        return keys
    }

    /// The event that a declaration is about: the one that it repeats, or else the only one with
    /// its `eventID`.
    func original(of declaration: EPCISEvent, orIn others: [EPCISEvent]) async throws
        -> EPCISEvent?
    {
        let key = declaration.key
        let timeMs = declaration.eventTimeMs
        let id = declaration.eventID
        let sought = id.map { ("EQ_eventID", $0) } ?? ("EQ_eventTime", Instant.format(timeMs))
        let stored = try await repository.events(matching: [sought], limit: .max)
        let candidates = (stored + others).filter {
            $0.eventID == id && !$0.isErrorDeclaration && (id != nil || $0.eventTimeMs == timeMs)
        }
        let byKey = Dictionary(candidates.map { ($0.key, $0) }) { first, _ in first }
        if let repeated = byKey[key] { return repeated }
        // Senders reuse IDs, also for the corrective event.
        let corrective = declaration.json["errorDeclaration"]?["correctiveEventIDs"]
        guard id != nil, byKey.count == 1, let only = byKey.values.first,
            only.bizStep == declaration.bizStep,
            corrective?.elements.contains(where: { $0.string == id }) != true
        else { return nil }
        return only
    }

    // MARK: Queries

    /// The stored events with one of many values. Some may come twice.
    func events(with parameter: String, in values: [String], and more: [(String, String)] = [])
        async throws -> [EPCISEvent]
    {
        var found: [EPCISEvent] = []
        for start in stride(from: 0, to: values.count, by: Self.soughtMax) {
            let sought = values[start...].prefix(Self.soughtMax).joined(separator: "|")
            found += try await repository.events(
                matching: more + [(parameter, sought)], limit: .max)
        }
        return found
    }

    /// The stored events of some instants, by key. A declaration stands in for a missing event.
    func events(at timesMs: [Int64]) async throws -> [String: EPCISEvent] {
        var found: [String: EPCISEvent] = [:]
        for ms in Set(timesMs) {
            let all = try await repository.events(
                matching: [("EQ_eventTime", Instant.format(ms))], limit: .max)
            found.merge(all.map { ($0.key, $0) }) { $0.isErrorDeclaration ? $1 : $0 }
        }
        return found
    }
}
