import CairnKit

/// What the API and the pages both do for a patient's request.
struct PeerHandler: RouteHandler {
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

    let context: RouteContext

    var exchange: PeerExchange { services[PeerExchange.self] }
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
        guard try !NodeRecords.areActive(node.access.state.overlay) else { return nil }
        return localized(
            """
            Leaving hides your pseudonym and messages at once. They are not erased until your \
            provider's network has activated its upgrade.
            """
        )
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
            pseudonym: Pseudonym.random(), person: "\(try caller.person)",
            patient: "\(found.patient)",
            condition: "\(found.row.record)", codes: found.codes, conditionName: found.name,
            about: about, joinedMs: node.access.clock())
        try noteDisclosure(of: try await exchange.store.add(profile), by: profile)
        return profile
    }

    func leave() async throws -> PeerOverview {
        try await exchange.store.remove(profile.pseudonym)
        return try await overview()
    }

    func peers() async throws -> PeerList { try await exchange.peers(of: profile) }

    func conversation() async throws -> Conversation {
        try await exchange.conversation(of: profile, with: peer)
    }

    func send(_ text: String, as profile: Profile) async throws {
        try noteDisclosure(of: try await exchange.send(text, as: profile, to: peer), by: profile)
    }

    func send(_ message: PeerText) async throws -> PeerOverview.Own {
        try await send(message.text ?? "", as: profile)
        return try await profile.report
    }

    func block(_ isBlocked: Bool) async throws -> PeerOverview.Own {
        try await exchange.block(isBlocked, peer, for: profile)
        return try await profile.report
    }

    /// Enters into the patient's access log that they gave a record to other patients. The event
    /// names no member, which would unmask a pseudonym. `PeerStore` names the recipient to them.
    private func noteDisclosure(of record: Identifier, by profile: Profile) throws {
        let reader = try reader
        let subject = try Identifier(hex: profile.patient).flatMap {
            try reader.records.index.subject(of: $0)
        }
        var note = AccessNote(.export, of: subject, nil)
        note.step = .own
        reader.trail.add(note, record: record)
    }

    /// Those that have a code, and were neither refuted nor entered in error.
    private func diagnoses() async throws -> [Diagnosis] {
        let reader = try reader
        guard let patient = try reader.records.patients(ofPerson: caller.person).first?.record
        else { return [] }
        let found = try reader.list("Condition", of: reader.combined(patient))
            .sorted { $0.row.lastUpdatedMs > $1.row.lastUpdatedMs }
        var diagnoses: [Diagnosis] = []
        try await reader.scan(Array(found.prefix(Self.conditionsMax))) { stored in
            let resource = try stored.parsed()
            let codes = resource.codings("code").compactMap { coding in
                coding.json["code"]?.filled.map { "\(coding.system ?? "")|\($0)" }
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
