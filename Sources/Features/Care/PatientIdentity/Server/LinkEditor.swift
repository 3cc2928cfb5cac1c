package import CairnKit

/// What staff can decide about two Patients.
enum LinkAction: String, CaseIterable, Codable, Sendable {
    /// They are one person.
    case link
    /// They are one person, and the second replaces the first.
    case merge
    /// They are two people. It also reverses a merge.
    case unlink
}

/// Writes a decision as the caller. Every step can be repeated after a failure.
package struct LinkEditor {
    let reader: RecordReader

    private var records: Records { reader.records }
    private var request: WriteRequest {
        WriteRequest(caller: reader.request.caller, reader: reader)
    }

    package init(reader: RecordReader) { self.reader = reader }

    /// Records the caller's decision that two Patients, by their FHIR ids, are one person.
    package func link(_ id: String, _ other: String) async throws {
        try await perform(.link, id, other)
    }

    /// Records the caller's decision that one Patient replaces another. It can be repeated.
    package func merge(patient duplicate: String, into survivor: String) async throws {
        try await perform(.merge, duplicate, survivor)
    }

    /// Whether staff have decided that two Patients, by their records, are two people.
    package func keepsApart(_ one: Identifier, from other: Identifier) throws -> Bool {
        try reader.access.links.neighbourhood(of: [one, other])
            .decisions[PatientPair(one, other)]?.isSame == false
    }

    /// - Throws: `NodeError.conflict` where another decision says the opposite.
    func perform(_ action: LinkAction, _ id: String, _ otherID: String) async throws {
        // Decisions are serialized, so that each is checked against all earlier ones.
        let turn = await records.turns.take(["patient links"])
        defer {
            reader.access.links.filter.forget()
            turn.end()
        }
        let one = try await reader.patients.show(patient: id)
        let other = try await reader.patients.show(patient: otherID)
        guard one.patient.record != other.patient.record else {
            throw NodeError(.unprocessable, "a decision needs two different Patients")
        }
        let pair = PatientPair(one.patient.record, other.patient.record)
        var around = try reader.access.links.neighbourhood(of: [pair.first, pair.second])
        let earlier = around.decisions.removeValue(forKey: pair)
        let decision: LinkDecision
        if action == .unlink {
            decision = try separation(of: other.patient.record, from: one.patient.record, around)
        } else {
            if action == .merge { try requireMergeable(one, into: other) }
            decision = try union(pair, around)
        }
        if decision.isSame != earlier?.isSame {
            let holder = one.patient.isCopy && !other.patient.isCopy ? other : one
            _ = try await records.update(
                type: LinkDecision.type, id: LinkDecision.id(of: pair),
                body: decision.json(filedWith: holder.stored.row), request)
        }
        if action == .merge { try await merge(one, into: other) }
        if action == .unlink {
            try await unmerge(one, from: other)
            try await unmerge(other, from: one)
        }
    }

    private func union(_ pair: PatientPair, _ around: Neighbourhood) throws -> LinkDecision {
        var graph = around.graph
        graph.apart = Set(around.decisions.values.filter { !$0.isSame }.flatMap(\.pairs))
        let one = graph.person(of: pair.first, by: LinkBasis.manual)
        let other = graph.person(of: pair.second, by: LinkBasis.manual)
        guard !graph.separates(one, from: other) else {
            throw NodeError(
                .conflict, "an earlier decision about a linked record keeps these Patients apart",
                hint: "reverse that decision first, under the patient's linked records")
        }
        guard one.union(other).count <= LinkGraph.patientsMax else {
            throw NodeError(
                .conflict, "a person can have at most \(LinkGraph.patientsMax) linked Patients")
        }
        return LinkDecision(isSame: true, records: [pair.first, pair.second])
    }

    /// The decision that unlinks a Patient from a person, together with all Patients that staff
    /// have linked to it.
    private func separation(
        of leaving: Identifier, from staying: Identifier, _ around: Neighbourhood
    ) throws -> LinkDecision {
        var graph = around.graph
        let person = graph.person(of: staying)
        graph.removeLink(PatientPair(leaving, staying))
        // A Patient that is linked only through the leaving one goes with it.
        var group = graph.person(of: leaving)
        if group.contains(staying) { group = graph.person(of: leaving, by: LinkBasis.manual) }
        guard !group.contains(staying) else {
            throw NodeError(
                .conflict, "these Patients are linked by decisions about a third record",
                hint: "unlink that record first, under the patient's linked records")
        }
        // The Linkage must not tell its readers of records that its author cannot see.
        let rest = try person.subtracting(group).subtracting([staying]).sorted().filter {
            try person.contains(leaving)
                && around.patients[$0].map { try reader.mayRead($0.found) } == true
        }
        return LinkDecision(isSame: false, records: [leaving, staying] + rest)
    }

    private func requireMergeable(_ duplicate: ShownPatient, into survivor: ShownPatient) throws {
        guard !duplicate.patient.isCopy, !survivor.patient.isCopy else {
            throw NodeError(
                .unprocessable, "only this member's own Patients can be merged",
                hint: "link another member's Patient instead")
        }
        guard !survivor.patient.isReplaced,
            duplicate.patient.registration.replacedBy.allSatisfy({ $0 == survivor.id })
        else {
            throw NodeError(
                .conflict, "one of these Patients is already merged into another",
                hint: "merge with the Patient that replaced it, or unlink them first")
        }
        try reader.require(.write, duplicate.stored.row)
        try reader.require(.write, survivor.stored.row)
    }

    private func merge(_ duplicate: ShownPatient, into survivor: ShownPatient) async throws {
        // This link tells a member that has a copy of only the survivor that there are more
        // records.
        try await add(
            .replaces, duplicate, to: survivor, active: survivor.resource["active"]?.bool)
        try await add(.replacedBy, survivor, to: duplicate, active: false)
    }

    private func add(
        _ kind: PatientLink.Kind, _ other: ShownPatient, to patient: ShownPatient, active: Bool?
    ) async throws {
        let links = patient.resource.items("link")
        let isThere = patient.resource.patientLinks.contains {
            $0.kind == kind && $0.patientID == other.id
        }
        guard !isThere else { return }
        let link = JSONObject([
            "other": JSONObject.reference(other.stored.row.reference), "type": kind.rawValue,
        ])
        try await rewrite(
            patient, active: active, links: links + [try link.parsed()])
    }

    private func unmerge(_ patient: ShownPatient, from other: ShownPatient) async throws {
        let all = patient.resource.items("link")
        let kept = all.filter {
            let link = PatientLink($0)
            return link.patientID != other.id || link.kind == nil
        }
        guard !patient.patient.isCopy, kept.count < all.count else { return }
        var active = patient.resource["active"]?.bool
        if patient.patient.registration.replacedBy == [other.id] {
            active = try await activeBeforeMerge(patient)
        }
        try await rewrite(patient, active: active, links: kept)
    }

    private func activeBeforeMerge(_ patient: ShownPatient) async throws -> Bool? {
        for row in try records.index.history(record: patient.patient.record) where !row.deleted {
            let version = try await records.open(row, for: .rewrite).parsed()
            if Registration(version).replacedBy.isEmpty { return version["active"]?.bool }
        }
        return true
    }

    private func rewrite(_ patient: ShownPatient, active: Bool?, links: [JSONView]) async throws {
        let resource = patient.resource.setting(["active": active, "link": links])
        _ = try await records.update(
            type: "Patient", id: patient.id, body: resource.bytes, ifMatch: patient.stored.row.etag,
            request)
    }
}
