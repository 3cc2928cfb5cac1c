import AccessAudit
import AccessPolicy
import ConsoleKit
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

/// What the API and the pages both do for a patient's request.
struct PeerRequest: Sendable {
    /// One of the caller's recorded conditions.
    private struct Diagnosis {
        let row: VersionRow
        let patient: Identifier
        let name: String
        let codes: [String]
    }

    /// The newest Conditions of a patient that are offered.
    private static let conditionsMax = 500
    /// Of a coding or a condition's name; a longer one is a mistake.
    private static let charactersMax = 300

    let handlers: Handlers
    let call: Call
    let caller: Caller

    init(_ handlers: Handlers, _ call: Call) throws {
        (self.handlers, self.call, caller) = (handlers, call, try call.requireCaller())
    }

    var exchange: PeerExchange { handlers.node.services[PeerExchange.self] }
    /// The caller's profile that the path names first.
    var profile: Profile {
        get async throws {
            try await exchange.store.profile(call.argument(0).lowercased(), of: caller)
        }
    }
    /// The pseudonym that the path names second.
    var peer: String { call.argument(1).lowercased() }

    func overview() async throws -> PeerOverview {
        let profiles = try await exchange.store.profiles(of: caller)
        var offered = profiles.flatMap(\.codes)
        let conditions = try await diagnoses().filter { diagnosis in
            defer { offered += diagnosis.codes }
            return !diagnosis.codes.contains(where: offered.contains)
        }
        return PeerOverview(
            profiles: profiles.map(\.report),
            conditions: conditions.map { .init(id: $0.row.fhirID, name: $0.name) }
                .sorted { $0.name < $1.name }, warning: try leavingWarning())
    }

    /// `nil` once the ledger lets the node erase what a patient removes.
    func leavingWarning() throws -> String? {
        guard try !NodeRecords.areActive(handlers.node.access.state.overlay) else { return nil }
        return "Leaving hides your pseudonym and messages at once. They are not erased until your "
            + "provider's network has activated its upgrade."
    }

    /// - Parameter condition: a Condition's id, code or name.
    func join(_ condition: String, about: String) async throws -> Profile {
        try about.requirePlain("the introduction", charactersMax: Profile.aboutCharactersMax)
        let all = try await diagnoses()
        let found =
            all.first { $0.row.fhirID == condition.trimmingPrefix("Condition/") }
            ?? all.first { diagnosis in
                diagnosis.name.lowercased() == condition.lowercased()
                    || diagnosis.codes.contains { $0.hasSuffix("|" + condition) }
            }
        guard let found else {
            throw NodeError(
                .notFound, "your record has no such condition with a code",
                hint: "`cairn peer-support list` shows those for which you can join")
        }
        let profile = Profile(
            pseudonym: Pseudonym.random(), person: "\(caller.person)", patient: "\(found.patient)",
            condition: "\(found.row.record)", codes: found.codes, conditionName: found.name,
            about: about, joinedMs: handlers.node.access.clock())
        try noteDisclosure(of: try await exchange.store.add(profile), by: profile)
        return profile
    }

    func send(_ text: String, as profile: Profile) async throws {
        try noteDisclosure(of: try await exchange.send(text, as: profile, to: peer), by: profile)
    }

    /// Enters into the patient's access log that they gave a record to other patients. The event
    /// names no member, which would unmask a pseudonym. `PeerStore` names the recipient to them.
    private func noteDisclosure(of record: Identifier, by profile: Profile) throws {
        let reader = try handlers.reader(call)
        let subject = try Identifier(hex: profile.patient).flatMap {
            try reader.records.index.subject(of: $0)
        }
        var note = AccessNote(.export, of: subject, nil)
        note.step = .own
        reader.trail.add(note, record: record)
    }

    /// Those that have a code, and were neither refuted nor entered in error.
    private func diagnoses() async throws -> [Diagnosis] {
        let reader = try handlers.reader(call)
        guard let patient = try reader.records.patients(ofPerson: caller.person).first?.record
        else { return [] }
        let found = try reader.list("Condition", of: reader.combined(patient))
            .sorted { $0.row.lastUpdatedMs > $1.row.lastUpdatedMs }
        var diagnoses: [Diagnosis] = []
        try await reader.scan(Array(found.prefix(Self.conditionsMax))) { stored in
            let resource = try JSONDocument(parsing: stored.served()).root
            let codes = (resource["code"]?.items("coding") ?? []).compactMap { coding in
                coding["code"]?.filled.map { "\(coding["system"]?.string ?? "")|\($0)" }
            }.filter { $0.utf8.count <= Self.charactersMax }
            guard !codes.isEmpty, Reading(resource: resource).mistake == nil else { return true }
            let name = (resource["code"]?.concept ?? "").unicodeScalars.prefix(Self.charactersMax)
            diagnoses.append(
                Diagnosis(
                    row: stored.row, patient: patient, name: String(name),
                    codes: Array(codes.prefix(Profile.codesMax))))
            return true
        }
        return diagnoses
    }
}

extension Profile {
    var path: String { "/peer-support/\(pseudonym)" }

    var report: PeerOverview.Own {
        PeerOverview.Own(
            pseudonym: pseudonym, condition: conditionName, about: about,
            conversations: contacts.sorted { ($0.value.lastMs, $0.key) > ($1.value.lastMs, $1.key) }
                .map { .init(pseudonym: $0, unread: $1.unreadMs != nil, blocked: $1.isBlocked) })
    }
}
