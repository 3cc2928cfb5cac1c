@testable import AccessPolicy
@testable import Consent
import Contracts
import Foundation
import Identity
import LedgerCore
@testable import NodeTestSupport
@testable import RecordStore
import TestSupport
import Vault
import struct LedgerCore.Digest

/// A year at a hospital, as its ledger shows it: one transaction for each visit, made as a node
/// makes them. 10,000 patients have three to five visits each, and so have 1,000 more, of whom
/// something is so that could give them away.
struct LinkageYear {
    enum Group: CaseIterable {
        /// The attacker's own: it knows which writes are about them.
        case known
        case plain
        /// The same doctor each time, and content of about the same size.
        case habits
        /// One record, of which each visit writes a version.
        case updates
        /// They stamp a consent within five minutes after each visit's write.
        case consents
        /// A node that draws no nonce, but takes the patient's pseudonym.
        case pseudonym

        var patients: Range<Int> {
            switch self {
            case .known: 0..<1_000
            case .plain: 1_000..<10_000
            case .habits: 10_000..<10_250
            case .updates: 10_250..<10_500
            case .consents: 10_500..<10_750
            case .pseudonym: 10_750..<11_000
            }
        }
    }

    /// A transaction: a visit's write, or a consent.
    struct Entry {
        let patient: Int
        let group: Group
        let day: Int
        let timeMs: UInt64
        let doctor: Int
        let sizeBytes: Int
        /// How many of the patient's came before.
        let number: Int
        var isConsent = false
        var values: [UInt64] = []
    }

    static let days = 365
    private static let doctors = 40
    private static let startMs: UInt64 = 1_800_000_000_000
    /// By time.
    private(set) var entries: [Entry] = []

    init(_ committer: Committer, using random: inout SeededGenerator) throws {
        for group in Group.allCases {
            for patient in group.patients { visit(patient, group, using: &random) }
        }
        entries.sort { $0.timeMs < $1.timeMs }
        func draw(_ count: Int) -> [Identifier] {
            (0..<count).map { _ in Identifier(using: &random) }
        }
        let people = draw(Self.doctors)
        let patients = draw(Group.pseudonym.patients.upperBound)
        let keys = Group.consents.patients.map { _ in WalletKey.generate() }
        for place in entries.indices {
            let entry = entries[place]
            let patient = patients[entry.patient]
            let committer = committer.at(entry.timeMs)
            guard !entry.isConsent else {
                let key = keys[entry.patient - Group.consents.patients.lowerBound]
                entries[place].values = WireValues.of(
                    try committer.consent(of: patient, by: key).bytes)
                continue
            }
            let caller = Caller(
                person: people[entry.doctor], member: committer.member, roles: [.practitioner],
                tier: .bound, key: nil, evidence: Digest.sha256(random.bytes(16)))
            let transaction = try committer.written(by: caller, about: patient, entry)
            entries[place].values = WireValues.of(transaction.bytes)
            // Who looks closely sees these two together.
            entries[place].values.append(
                WireValues.mix(UInt64(entry.doctor) << 32, UInt64(entry.sizeBytes)))
        }
    }

    /// A patient's year.
    private mutating func visit(
        _ patient: Int, _ group: Group, using random: inout SeededGenerator
    ) {
        let doctor = Int.random(in: 0..<Self.doctors, using: &random)
        let size = Double.random(in: 9...14, using: &random)
        var days = Set<Int>()
        let count = Int.random(in: 3...5, using: &random)
        while days.count < count { days.insert(Int.random(in: 0..<Self.days, using: &random)) }
        for (number, day) in days.sorted().enumerated() {
            let hours = Double.random(in: 8..<17, using: &random)
            let timeMs = Self.startMs + UInt64(day) * 86_400_000 + UInt64(hours * 3_600_000)
            let usual = exp2(size) * Double.random(in: 0.95...1.05, using: &random)
            let other = exp2(Double.random(in: 9...14, using: &random))
            let another = Int.random(in: 0..<Self.doctors, using: &random)
            let hasHabits = group == .habits
            entries.append(
                Entry(
                    patient: patient, group: group, day: day, timeMs: timeMs,
                    doctor: hasHabits ? doctor : another,
                    sizeBytes: Padme.padded(Int(hasHabits ? usual : other)), number: number))
            guard group == .consents else { continue }
            let laterMs = UInt64.random(in: 0..<300_000, using: &random)
            entries.append(
                Entry(
                    patient: patient, group: group, day: day, timeMs: timeMs + laterMs, doctor: 0,
                    sizeBytes: 0, number: number, isConsent: true))
        }
    }

    /// How often the last write before a consent is of the same patient.
    var consentsAfterOwnWrite: Double {
        var all = 0
        var own = 0
        var last = -1
        for entry in entries {
            guard entry.isConsent else {
                last = entry.patient
                continue
            }
            all += 1
            if entry.patient == last { own += 1 }
        }
        return Double(own) / Double(all)
    }

    /// How often the last write before a read is of the patient whom the read concerns, where it
    /// follows the visit's write within `delayMs`.
    func readsAfterOwnWrite(withinMs delayMs: UInt64, using random: inout SeededGenerator) -> Double
    {
        let writes = entries.filter { !$0.isConsent }.map(\.timeMs)
        let own = writes.indices.count { place in
            let readMs = writes[place] + UInt64.random(in: 0..<delayMs, using: &random)
            return place + 1 == writes.count || writes[place + 1] > readMs
        }
        return Double(own) / Double(writes.count)
    }
}

extension Committer {
    /// The same at another time.
    fileprivate func at(_ timeMs: UInt64) -> Committer {
        Committer(
            network: network, channel: channel, node: node, member: member, vault: vault,
            engine: engine, indexer: indexer, secrets: secrets, clock: { timeMs }, space: space,
            windowMaxMs: windowMaxMs, timestamps: timestamps)
    }

    /// The transaction that writes a record; nothing is sealed or handed in.
    fileprivate func written(
        by caller: Caller, about patient: Identifier, _ entry: LinkageYear.Entry
    ) throws -> UnverifiedTransaction {
        var random = SystemRandomNumberGenerator()
        let isUpdate = entry.group == .updates
        // Any id that stays the same.
        let record = isUpdate ? patient : Identifier(using: &random)
        let previous = isUpdate ? UInt32(entry.number) : 0
        var sidecar = Sidecar(
            record: record, version: previous + 1, type: "Observation",
            fhirID: record.description, lastUpdatedMs: 0, form: .fhirJSON, author: caller.person)
        sidecar.patient = patient
        let secret = Digest.sha256(Identifier(using: &random).bytes)
        let write = PlannedWrite(
            record: record, previous: previous, content: [], secret: secret,
            commitment: Commitment(content: [], secret: secret), sidecar: sidecar,
            locator: Identifier(using: &random))
        var intent = intentBytes([write], WriteRequest(caller: caller, reader: nil))
        if entry.group == .pseudonym {
            var altered = try Intent(bytes: intent)
            altered.nonce = patient
            intent = altered.bytes
        }
        let attachment = attachment([write], [UInt64(entry.sizeBytes)], idempotency: nil)
        return try transaction(
            ReceivedIntent(bytes: intent), stamps: [], attachment: attachment, caller: caller)
    }

    /// The transaction by which a patient permits something to the staff of another member.
    fileprivate func consent(
        of person: Identifier, by key: WalletKey
    ) throws -> UnverifiedTransaction {
        var random = SystemRandomNumberGenerator()
        var draft = ConsentDraft()
        draft.provision.purposes = [PurposeOfUse.treat.rawValue]
        var command = WireBasisCommand()
        // Any id does for that member's.
        command.open = draft.command(node, ConsentGrantor(capacity: .patient))
        command.open.handles = [Identifier(using: &random).bytes.field]
        command.open.terms = Digest.sha256(Identifier(using: &random).bytes).bytes.field
        let intent = Intent(
            network: network, channel: channel, author: person, notBeforeMs: clock() - 60_000,
            notAfterMs: clock() + 60_000, nonce: Identifier(using: &random), contract: "basis",
            contractVersion: 1, command: Wire.encode(command)
        ).bytes
        let stamp = try EStamp(
            intent: Intent.id(of: intent), purpose: .author, signingWith: key.signingKey)
        return try UnverifiedTransaction(
            ReceivedIntent(bytes: intent), stamps: [stamp], attachment: Attachment())
    }
}

/// Somebody who has the chain with sizes and times, knows which writes are about their own
/// patients, and on which days some others were there. They name the write of a patient's last
/// visit: the one that has most in common with what was written on the patient's other days,
/// whatever it is; what is rare counts more.
struct LinkageAttack {
    struct Result {
        /// Patients for whom the write was right.
        var right = 0
        /// For how many a guess among the day's writes would be, and its standard deviation.
        var chance = 0.0
        var variance = 0.0
        var spread: Double { variance.squareRoot() }
    }

    private let entries: [LinkageYear.Entry]
    /// Places of entries.
    private var byDay = [[Int]](repeating: [], count: LinkageYear.days)
    private var byPatient: [[Int]]
    /// Values, each with a day on which it occurs.
    private var there = Set<UInt64>()
    /// Of each entry, what it has in common with others, and how much that says.
    private var shared: [[(value: UInt64, weight: Double)]] = []

    init(_ year: LinkageYear) {
        entries = year.entries
        let patients = LinkageYear.Group.pseudonym.patients.upperBound
        byPatient = [[Int]](repeating: [], count: patients)
        var daysWith: [UInt64: Int] = [:]
        for (place, entry) in entries.enumerated() {
            byDay[entry.day].append(place)
            byPatient[entry.patient].append(place)
            for value in entry.values where there.insert(value &+ UInt64(entry.day)).inserted {
                daysWith[value, default: 0] += 1
            }
        }
        shared = entries.map { entry in
            entry.values.compactMap { value in
                let days = daysWith[value] ?? 1
                guard days > 1, days < LinkageYear.days else { return nil }
                return (value, log2(Double(LinkageYear.days) / Double(days)))
            }
        }
    }

    /// Names a write for each patient of a group; with `consents`, a consent.
    ///
    /// Others of whom something is so are left out: who has them in view is not misled by them.
    func run(_ group: LinkageYear.Group, consents: Bool = false) -> Result {
        var random = SeededGenerator(seed: 7)
        var result = Result()
        for patient in group.patients {
            let days = byPatient[patient].map { entries[$0] }
                .filter { $0.isConsent == consents }.map(\.day)
            let candidates = byDay[days[days.count - 1]].filter { place in
                entries[place].isConsent == consents
                    && [group, .plain].contains(entries[place].group)
            }.shuffled(using: &random)
            let scores = candidates.map { likeness(shared[$0], to: days.dropLast()) }
            let best = scores.indices.max { scores[$0] < scores[$1] } ?? 0
            if entries[candidates[best]].patient == patient { result.right += 1 }
            let chance = 1 / Double(candidates.count)
            result.chance += chance
            result.variance += chance * (1 - chance)
        }
        return result
    }

    private func likeness(
        _ values: [(value: UInt64, weight: Double)], to days: ArraySlice<Int>
    ) -> Double {
        values.reduce(0) { sum, one in
            sum + one.weight * Double(days.count { there.contains(one.value &+ UInt64($0)) })
        }
    }
}
