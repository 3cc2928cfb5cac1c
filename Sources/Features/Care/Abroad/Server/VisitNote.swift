import CairnKit

/// A note from a provider abroad: a DocumentReference at the pass's home.
struct VisitNote {
    /// Enough for several pages of text.
    static let bytesMax = 16 << 10
    /// The limit on notes and corrections per pass. It keeps another network from flooding a chart.
    static let perPassMax: UInt32 = 100
    static let type = "DocumentReference"
    static let tagSystem = "urn:cairn:abroad"

    let resource: JSONView

    var author: String { resource.items("author").first?["display"]?.string ?? "" }
    var isRetracted: Bool { resource.isEnteredInError }
    var isAmended: Bool { resource["docStatus"]?.string == "amended" }
    var text: String {
        let data = resource.items("content").first?["attachment"]?["data"]?.string
        return String(decoding: data.flatMap(Base64.decode) ?? [], as: UTF8.self)
    }

    /// Those that a reader may see.
    static func all(_ clauses: [IndexClause], _ reader: RecordReader) throws -> [FoundRecord] {
        let tag = IndexClause.token(parameter: "_tag", anyOf: [.system(tagSystem)])
        return try reader.records.index.rows(
            IndexQuery(type: type, clauses: [tag] + clauses, limit: .max), in: reader.scope)
    }
}

extension PassService {
    /// The notes as their provider last wrote them, without any changes made at this member.
    func sentNotes(of pass: TravelPass) async throws -> [SentNote] {
        var sent: [SentNote] = []
        for (number, filed) in zip(1..., pass.notes) {
            guard try access.state.erasure(of: filed.record) == nil,
                let row = try access.records.index.version(record: filed.record, filed.version)
            else { continue }
            let note = VisitNote(
                resource: try await access.records.open(row, for: .delivery).parsed())
            sent.append(
                SentNote(
                    number: number, author: note.author, text: note.text,
                    retracted: note.isRetracted))
        }
        return sent
    }

    /// Files, corrects or retracts a note, and returns its number.
    func file(_ draft: VisitNoteDraft, _ grant: PassGrant) async throws -> Int {
        guard try grant.reader.judge(grant.patient, .write).decision.isPermitted else {
            throw NodeError(.forbidden, "this travel pass does not allow notes")
        }
        try draft.validate()
        let author =
            (grant.clinician?.shortName.map { $0 + ", " } ?? "") + grant.scope.provider.name
        var number = 0
        try await passes.update("\(grant.scope.id)") { stored in
            guard var pass = stored, !pass.isWithdrawn else { throw Self.refusal }
            // A call may arrive twice.
            let twin = try await sentNotes(of: pass).last.flatMap {
                ($0.author, $0.text, $0.retracted) == (author, draft.text, false) ? $0.number : nil
            }
            number = draft.replaces ?? twin ?? pass.notes.count + 1
            if draft.replaces == nil, twin != nil, draft.restricted != true { return nil }
            guard pass.notes.map(\.version).reduce(0, +) < VisitNote.perPassMax else {
                throw NodeError(
                    .unprocessable, "this pass takes no more notes", hint: "ask for a new pass")
            }
            let former = try (draft.replaces ?? twin).map { try correctable($0, of: pass) }
            let id =
                former?.row.fhirID ?? "\(Identifier(hashing: "\(pass.id) \(number) \(draft.text)"))"
            // A note may repeat anything that its author was shown, so it gets those sensitivity
            // classes.
            let classes = pass.shown | (former?.data.sensitivity.bits ?? 0)
            var date = Instant.format(Int64(clamping: access.clock()))
            if let former {
                date =
                    try await access.records.open(former.row, for: .rewrite).parsed()["date"]?
                    .string ?? date
            }
            let resource = try document(draft, classes: classes).adding([
                "id": id, "subject": JSONObject.reference(grant.patient.row.reference),
                "date": date, "author": [JSONObject(["display": author])],
            ])
            let written = try await access.records.update(
                type: VisitNote.type, id: id, body: resource.bytes, ifMatch: former?.row.etag,
                WriteRequest(caller: filer(), reader: nil))
            guard let row = written.row else { throw Self.refusal }
            let note = TravelPass.Note(record: row.record, version: row.version)
            if former == nil { pass.notes.append(note) } else { pass.notes[number - 1] = note }
            return pass
        }
        return number
    }

    private func correctable(_ number: Int, of pass: TravelPass) throws -> FoundRecord {
        guard number > 0, let note = pass.notes.dropFirst(number - 1).first else {
            throw NodeError(.notFound, "this pass has no note \(number)")
        }
        guard let found = try access.records.index.found(record: note.record),
            found.row.version == note.version
        else {
            throw NodeError(
                .conflict, "the patient's provider has changed note \(number)",
                hint: "send the correction as a new note")
        }
        return found
    }

    private func document(_ draft: VisitNoteDraft, classes: UInt32) throws -> JSONObject {
        // The sensitivity rules do not inspect attachments, and the author cannot choose a class.
        let words = try JSONObject(["text": draft.text]).parsed()
        let restricted = draft.restricted == true ? Sensitivity.restricted.bit : 0
        let labels = Set(Choice<Sensitivity>(bits: classes | restricted).codes)
            .union(SensitivityLabel(of: words, by: access.records.sensitivity).codes)
        let error = draft.retracts == true ? RecordStatus.enteredInError : nil
        let attachment = JSONObject([
            "contentType": "text/plain; charset=utf-8",
            "data": Base64.encode(Array(draft.text.utf8)),
        ])
        return JSONObject([
            "resourceType": VisitNote.type,
            "meta": JSONObject([
                "security": JSONObject.labels(labels),
                "tag": [JSONObject.coding(VisitNote.tagSystem, "visit-note")],
            ]),
            "status": error ?? "current",
            "docStatus": error ?? (draft.replaces == nil ? "final" : "amended"),
            "type": JSONObject.concept("http://loinc.org", "34109-9", "Note"),
            "description": "Visit note from abroad",
            "content": [JSONObject(["attachment": attachment])],
        ])
    }

    /// The ledger takes clinical records only from this member's people, so the node files a note
    /// on an administrator's behalf.
    private func filer() throws -> Caller {
        let person = try PeopleDirectory(state: access.state).staff(and: []).first {
            $0.member == access.member && $0.knownRoles.contains(.administrator)
        }
        guard let person else {
            throw NodeError(.unavailable, "the patient's provider has nobody to file the note")
        }
        return Caller(
            person: person.id, member: access.member, roles: person.knownRoles, tier: .bearer,
            key: nil, evidence: .zero)
    }
}

extension Notice.Kind {
    static let noteFromAbroad = Notice.Kind(
        "note-from-abroad", headline: "A note from abroad is new or has changed"
    ) { "a note from abroad is new or has changed: /patients/\($0)" }
}

extension PassService: RecordNoticeSource {
    private static let noticeTime = Duration.days(14)

    func notices(for reader: RecordReader, upTo nowMs: UInt64) throws -> [Notice] {
        let caller = reader.request.caller
        let own = reader.request.own
        let treats = caller.holds(.practitioner) || caller.holds(.nurse)
        guard treats || !own.isEmpty, try hasBridges else { return [] }
        let whose: [IndexClause] = treats ? [] : [.subject(anyOf: own.sorted())]
        return try VisitNote.all(whose + [CopyMark.absent], reader).compactMap { found in
            let atMs = UInt64(clamping: found.row.lastUpdatedMs)
            guard nowMs < atMs + Self.noticeTime.ms,
                let subject = found.data.subject,
                let patient = try access.records.index.records(ofSubject: subject, type: "Patient")
                    .first
            else { return nil }
            return Notice(kind: .noteFromAbroad, atMs: atMs, about: patient.fhirID)
        }
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .noteFromAbroad ? "/patients/\(notice.about)#notes-abroad" : nil
    }
}
