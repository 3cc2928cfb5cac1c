import CairnKit

/// GET and POST /patients/{id}/erasure: a patient asks for all their records at this member to be
/// erased, or with `record=Type/id` for one.
extension ErasureHandler {
    func requestErasure() async throws -> Response {
        let parameters = try parameters
        try parameters.requireOnly(["record"])
        let reader = try reader
        let caller = try caller
        let patient = try await reader.read(type: "Patient", id: try call.resourceID(0))
        guard try await mayRequestErasure(of: patient, caller) else { throw ErasureRules.notOwn }
        var target = ErasureTarget.subject(patient.row.fhirID)
        var what = localized("all records of \(try Self.title(patient))")
        if let text = parameters.value("record") {
            let row = try reader.lookup.named(text)
            let stored = try await reader.forPeople().read(type: row.type, id: row.fhirID)
            guard stored.sidecar.origin == nil, stored.sidecar.patient == patient.sidecar.patient
            else { throw ErasureRules.notOwn }
            if row.type != "Patient" {
                target = .record(row.reference)
                what = "“\(try Self.title(stored))”"
            }
        }
        let member = try records.state.member(node.identity.member)?.description_p.name ?? ""
        let own = try erasureItems { Identifier($0.asker) == caller.person }
        let confirmation = Field(
            "understood", localized("I understand that erased records cannot be restored"),
            .checkbox,
            isRequired: true)
        let form = Form(
            localized("Request erasure"), action: call.path + (call.query.map { "?\($0)" } ?? ""),
            fields: [confirmation], button: localized("Continue"),
            cancel: "/patients/\(patient.row.fhirID)"
        ) { [what] html in
            html.paragraph(localized("Ask \(member) to erase \(what)."), style: "lead")
            html.element(
                "p",
                localized(
                    """
                    Its privacy officer decides. Records that the law requires it to keep are not \
                    erased. Records that other organisations keep are not affected: ask them.
                    """
                ))
            html.element(
                "p",
                localized(
                    """
                    Before a whole record is erased, download it and withdraw your consents. To \
                    erase a single record, open it and choose “Request erasure”.
                    """
                ))
            html.section(localized("Your requests"), id: "erasures", listing: own)
        }
        return try await answer(form: form) { _ in
            var rows = try await reader.lookup.erasureScope(target)
            if case .record = target { rows += try corrections(of: rows, patient, reader) }
            return try await signaturePage(
                SignatureRequest(
                    title: localized("Request erasure"),
                    sentence: localized(
                        """
                        I ask \(member) to permanently erase \(what) \
                        (\(ErasureWords.count(rows.count))).
                        """
                    ),
                    detail: ErasureWords.types(rows), commands: try requests(for: rows),
                    next: "/erasures", back: form.action))
        }
    }

    /// Whether the caller decides for the patient of a record that this member keeps.
    func mayRequestErasure(of stored: StoredVersion, _ caller: Caller) async throws -> Bool {
        guard caller.holds(.patient) || caller.holds(.guardian), stored.sidecar.origin == nil,
            let subject = stored.sidecar.patient
        else { return false }
        let capacity = try await records.authority.speaker(caller.person, for: subject)?.capacity
        return capacity == .patient || capacity == .guardian
    }

    /// The Provenances and Tasks about corrections of some records, which repeat those records'
    /// content.
    private func corrections(
        of rows: [VersionRow], _ patient: StoredVersion, _ reader: RecordReader
    ) throws -> [VersionRow] {
        let named = rows.map { ReferenceMatch(type: $0.type, id: $0.fhirID) }
        let subjects = patient.sidecar.patient.map { [$0] } ?? []
        var found: [VersionRow] = []
        for (type, link, mark) in [("Provenance", "target", "_tag"), ("Task", "focus", "code")] {
            let clauses: [IndexClause] = [
                .reference(parameter: link, anyOf: named), .subject(anyOf: subjects),
                .token(parameter: mark, anyOf: [.system("urn:cairn:correction")]), CopyMark.absent,
            ]
            let query = IndexQuery(type: type, clauses: clauses, limit: .max)
            found += try records.index.rows(query, in: reader.scope).map(\.row)
        }
        return found
    }

    private static func title(_ stored: StoredVersion) throws -> String {
        Reading(resource: try stored.parsed()).title
    }

    private func requests(for rows: [VersionRow]) throws -> [SignatureRequest.Command] {
        guard try rows.allSatisfy({ try records.state.recordGuard($0.record).asked.isEmpty }) else {
            throw FormError(
                nil,
                localized("A request for some of these records is already waiting for a decision."))
        }
        let isOwnWork = try ErasureRules(records).firstOfOtherAuthor(among: rows) == nil
        let ground: ErasureGround = isOwnWork ? .patientAuthored : .patientRequest
        return SignatureRequest.Command.erasures(of: rows, ground: ground.rawValue, reason: nil)
    }
}

extension SignatureRequest.Command {
    static func erasure(_ act: ErasureContractCommand) -> Self {
        Self(Contracts.Name.erasure.rawValue, act.bytes)
    }

    /// Requests for any number of records. The Patient goes last, as retention is counted from its
    /// dates.
    ///
    /// - Parameter reason: of a privacy officer who decides at once.
    static func erasures(of rows: [VersionRow], ground: String, reason: String?) -> [Self] {
        // A patient may name a file only together with the records that refer to it.
        let last: Set = [
            "Binary", "DiagnosticReport", "DocumentReference", "Media",
            "Patient",
        ]
        let ordered =
            rows.filter { last.contains($0.type) } + rows.filter { !last.contains($0.type) }
        let size = ErasureContractCommand.recordsMax
        return stride(from: 0, to: ordered.count, by: size).reversed().map {
            let part = ordered.dropFirst($0).prefix(size).map(\.record)
            return .erasure(.request(records: part, ground: ground, reason: reason))
        }
    }
}
