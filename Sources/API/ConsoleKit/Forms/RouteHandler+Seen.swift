package import AccessPolicy
import ClinicalModel
import Contracts
import FHIR
package import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import Localization
import NodeSupport
package import RecordStore

/// The versions of a record that a user has not seen.
private struct Unseen {
    let newest: VersionRow
    /// With their authors, the newest first.
    let versions: [(row: VersionRow, author: Identifier?)]
    /// The version before them; `nil` if the record is new.
    let seen: VersionRow?
}

/// Keeps an action from applying to a version that its user did not see.
extension RouteHandler {
    /// More than the path and query of any form has.
    private static var namedIDsMax: Int { 8 }
    /// The versions of one record whose authors are named.
    private static var authorsMax: Int { 5 }

    /// Brings the posted form back with the difference, if a record that the action depends on was
    /// changed or created since its page. Call it before the first write, and let its error pass.
    ///
    /// Records that `save` writes, or that the form's action names, need no call.
    ///
    /// - Parameter reader: the caller's, if it is not the usual one.
    package func requireSeen(
        _ rows: [VersionRow], _ values: FormValues, as reader: RecordReader? = nil
    ) async throws {
        let changes = try unseen(among: rows)
        guard !changes.isEmpty, try !wasSaved(values) else { return }
        throw try await conflict(changes, for: reader ?? self.reader)
    }

    /// Has the forms of the response begin anew. For a step that only finds the record, such as
    /// scanning a code, and then shows it for the first time.
    package func forgetSeen() { FormRequest.current?.forgetSeen() }

    /// `requireSeen` for the records that a transaction updates or deletes.
    func requireSeen(entries: [JSONObject], _ values: FormValues, as reader: RecordReader?)
        async throws
    {
        guard FormRequest.current?.seen != nil else { return }
        var rows = [VersionRow]()
        for entry in entries {
            let url = try entry.parsed()["request"]?["url"]?.string
            guard let url, case .relative(let type, let id, _) = ReferenceTarget(url),
                let row = try records.index.current(type: type, fhirID: id)
            else { continue }
            rows.append(row)
        }
        try await requireSeen(rows, values, as: reader)
    }

    /// Throws if somebody else has changed a record that the request's path or query names, or if
    /// one of the fields would now begin with another value.
    ///
    /// The user's own versions pass, so that a repeated request gets its handler's answer.
    ///
    /// - Parameter fields: the form's present ones, once they are known.
    func requirePageSeen(fields: [Field]? = nil) async throws {
        guard let request = FormRequest.current, let seen = request.seen,
            let values = request.values, let person = call.caller?.person
        else { return }
        let outdated = (fields ?? []).filter { field in
            field.isVisible && seen.isOutdated(field)
                && values[field.name] ?? "" != FormValues.trimmed(field.initial)
        }
        // A field that has gone may have been filled in on the Patient meanwhile.
        let lost: [String] = fields.map { seen.typing(in: values, outside: $0) } ?? []
        let hasOtherFields = !outdated.isEmpty || !lost.isEmpty
        let named = try namedRecords(withChart: !lost.isEmpty)
        let changes = try unseen(among: named).filter { change in
            let isOwn = change.versions.allSatisfy { $0.author == person }
            return try (!isOwn || hasOtherFields) && mayRead(change.newest)
        }
        guard !changes.isEmpty || !outdated.isEmpty, try !wasSaved(values) else { return }
        var found = FormConflict()
        if !changes.isEmpty { found = try await conflict(changes, for: deskReader()) }
        found.fields = outdated
        let details = outdated.map { field in
            let isKnown = seen.isUntouched(field, in: values)
            return Difference.Detail(
                label: field.label, before: isKnown ? field.words(for: values[field.name]) : "…",
                now: field.words(for: field.initial))
        }
        if !details.isEmpty { found.differences.append(Difference(details: details)) }
        throw found
    }

    /// A Patient's id only says whose chart it is, unless the path has the type too.
    ///
    /// - Parameter withChart: counts that Patient all the same.
    private func namedRecords(withChart: Bool) throws -> [VersionRow] {
        guard call.endpoint.traits.contains(.onRecords) else { return [] }
        let texts = try call.arguments + call.parameters().map { $0.value }
        let names = texts.flatMap { $0.split(separator: "/") }.map { String($0) }
        var named = [VersionRow]()
        for id in names.prefix(Self.namedIDsMax) {
            var rows = try FHIRDefinitions.shared.resourceTypes.compactMap { type in
                try records.index.current(type: type, fhirID: id)
            }
            if let record = Identifier(hex: id), let row = try records.index.current(record: record)
            {
                rows.append(row)
            }
            let typed = rows.filter { names.contains($0.type) }
            let isChart = rows.contains { $0.type == "Patient" }
            named += typed.isEmpty && !isChart ? rows : typed
            if withChart { named += rows.filter { $0.type == "Patient" } }
        }
        return named
    }

    /// The caller's reader, which at reception also has the times and people of appointments.
    private func deskReader() throws -> RecordReader {
        let roles: Set<Role> = [.registrationClerk, .nurse, .practitioner]
        return try roles.isDisjoint(with: caller.roles) ? reader : reader.forReception()
    }

    private func mayRead(_ row: VersionRow) throws -> Bool {
        guard let found = try records.index.found(record: row.record) else { return false }
        return try deskReader().judge(found, .read).decision.isPermitted
    }

    private func unseen(among rows: [VersionRow]) throws -> [Unseen] {
        guard let seen = FormRequest.current?.seen else { return [] }
        var changes = [Unseen]()
        for record in Set(rows.map(\.record)).sorted() {
            let history = try records.index.places(of: record)
            var versions: [(row: VersionRow, author: Identifier?)] = []
            for (row, place) in history {
                if seen.includes(row, at: place) { break }
                versions.append((row, try records.reader.written(place.transaction)?.intent.author))
            }
            guard let newest = versions.first?.row else { continue }
            let before = history.dropFirst(versions.count).first?.row
            changes.append(Unseen(newest: newest, versions: versions, seen: before))
        }
        return changes
    }

    /// Whether this form instance was saved before. The write path answers such a repeat.
    private func wasSaved(_ values: FormValues) throws -> Bool {
        guard let key = values.idempotencyKey ?? FormRequest.current?.values?.idempotencyKey else {
            return false
        }
        let person = try caller.person
        let reservation = records.reservationKeys.idempotency(author: person, key: key, entry: 0)
        return try (reservation.taken + reservation.earlier).contains { id in
            try records.state.claim(id, of: records.committer.member, nowMs: records.clock()) != nil
        }
    }

    private func conflict(_ changes: [Unseen], for reader: RecordReader) async throws
        -> FormConflict
    {
        var result = FormConflict(versions: changes.map(\.newest))
        for change in changes {
            result.differences.append(try await difference(change, for: reader.forPeople()))
        }
        return result
    }

    private func difference(_ change: Unseen, for reader: RecordReader) async throws -> Difference {
        let old = try await shown(change.seen, to: reader)
        let new = try await shown(change.newest, to: reader)
        guard let titled = change.newest.deleted ? old : new else {
            return Difference(sentences: [localized("A record that you may not see has changed.")])
        }
        var title = translatedTerm(Reading.words(titled.row.type))
        if try !reader.hidesReasons(of: titled) {
            title = Reading(resource: try titled.parsed()).shownTitle
        }
        var result = Difference()
        for (row, author) in change.versions.prefix(Self.authorsMax).reversed() {
            let who = await authorName(author)
            let time = Local.minute(row.lastUpdatedMs)
            if row.deleted {
                result.sentences.append(localized("\(title): deleted by \(who), \(time)"))
            } else if row.version == 1 {
                result.sentences.append(localized("\(title): added by \(who), \(time)"))
            } else {
                result.sentences.append(localized("\(title): changed by \(who), \(time)"))
            }
        }
        if let old, let new {
            result.details = try Difference.details(from: old, to: new, for: reader)
            if let next = try await successor(of: new, for: reader) {
                let parts: [String?] = [next.title, next.detail]
                let medicine = Local.joined(parts.compactMap { $0 })
                result.sentences.append(localized("Replaced by: \(medicine)"))
            }
        }
        return result
    }

    /// The current prescription that took the place of a stopped one, if the reader may see it.
    private func successor(of stored: StoredVersion, for reader: RecordReader) async throws
        -> MedicationEntry?
    {
        guard stored.row.type == "MedicationRequest",
            try stored.parsed()["status"]?.string == "stopped",
            let subject = try records.index.subject(of: stored.row.record),
            let patient = try records.index.records(ofSubject: subject, type: "Patient").first
        else { return nil }
        do {
            let list = try await MedicationList(of: patient.record, in: reader, withPast: true)
            return list.successor(of: stored.row)
        } catch let error as NodeError where [.notFound, .gone, .forbidden].contains(error.code) {
            return nil
        }
    }

    /// `nil` if the version is hidden from the reader, or has no content.
    private func shown(_ row: VersionRow?, to reader: RecordReader) async throws -> StoredVersion? {
        guard let row, !row.deleted else { return nil }
        do {
            return try await reader.read(type: row.type, id: row.fhirID, version: "\(row.version)")
        } catch let error as NodeError where [.notFound, .gone, .forbidden].contains(error.code) {
            return nil
        }
    }

    private func authorName(_ author: Identifier?) async -> String {
        if let author, let known = await name(of: author, isOwn: false) { return known }
        return author == call.caller?.person ? localized("you") : localized("somebody else")
    }
}
