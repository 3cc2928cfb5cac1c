import CairnKit

/// A person who read the clinical records of many patients without treating them.
struct ReadingAlarm: Codable, Sendable {
    let person: String
    let atMs: UInt64
    /// Set if it only says that they opened a recall list of such patients.
    var isRecall: Bool?
}

/// Counts the patients whose clinical records each person reads by their role alone. Unlike a
/// limit it stops nobody, and so it needs no setting.
final class ReadingTallies: Sendable {
    private struct Tally {
        let fromMs: UInt64
        var treated: Set<Identifier> = []
        /// The other patients, and whether a sensitive record of theirs was read.
        var strangers: [Identifier: Bool] = [:]
        var hasAlarmed = false

        var isOver: Bool {
            strangers.count >= ReadingTallies.patientsMax
                || strangers.values.count(where: \.self) >= ReadingTallies.sensitiveMax
        }
    }

    /// So many patients in a day raise an alarm, or so many with sensitive records.
    private static let patientsMax = 20
    private static let sensitiveMax = 3

    private let access: AccessControl
    private let tallies = Mutex<[Identifier: Tally]>([:])

    init(_ access: AccessControl) { self.access = access }

    /// Whether a person's tally of the day has a patient, as treated or as a stranger.
    func hasCounted(_ patient: Identifier, by person: Identifier) -> Bool {
        let nowMs = access.clock()
        return tallies.withLock { tallies in
            guard let tally = tallies[person], tally.fromMs + Duration.days(1).ms > nowMs else {
                return false
            }
            return tally.treated.contains(patient) || tally.strangers[patient] != nil
        }
    }

    /// Counts a read; returns whether it raises the reader's alarm, which is once a day at most.
    ///
    /// - Parameters:
    ///   - isJoining: the person put themselves on the team, which counts without a read.
    ///   - treats: whether the reader treats a patient now.
    func count(
        _ records: [Identifier], of patient: Identifier, by person: Identifier, isJoining: Bool,
        treats: (Identifier) throws -> Bool
    ) throws -> Bool {
        // Having been on duty before does not excuse what joining opens.
        if isJoining { change(person) { _ = $0.treated.remove(patient) } }
        let (isSettled, isKnown) = change(person) {
            (
                $0.hasAlarmed || $0.treated.contains(patient) || $0.strangers[patient] == true,
                $0.strangers[patient] != nil
            )
        }
        guard !isSettled else { return false }
        if !isKnown, try treats(patient) {
            change(person) { _ = $0.treated.insert(patient) }
            return false
        }
        let clinical = try records.compactMap { try access.records.index.found(record: $0) }
            .filter { SensitivityLabel.isClinical($0.row.type) }
        guard isJoining || !clinical.isEmpty else { return false }
        let isSensitive = clinical.contains { !$0.data.sensitivity.isEmpty }
        let suspected: [Identifier] = change(person) { tally in
            tally.strangers[patient] = isSensitive || tally.strangers[patient] == true
            return tally.isOver ? Array(tally.strangers.keys) : []
        }
        // A doctor often opens the chart first, and records the visit afterwards.
        let explained = try suspected.filter(treats)
        return change(person) { tally in
            for patient in explained { tally.strangers[patient] = nil }
            tally.treated.formUnion(explained)
            guard !suspected.isEmpty, tally.isOver, !tally.hasAlarmed else { return false }
            tally.hasAlarmed = true
            return true
        }
    }

    private func change<Value: Sendable>(_ person: Identifier, _ body: (inout Tally) -> Value)
        -> Value
    {
        let nowMs = access.clock()
        return tallies.withLock { tallies in
            if let fromMs = tallies[person]?.fromMs, fromMs + Duration.days(1).ms <= nowMs {
                tallies[person] = nil
            }
            return body(&tallies[person, default: Tally(fromMs: nowMs)])
        }
    }
}
