import CairnKit
import Terminology

/// Shows the patients of one recall list.
struct RecallPage: CareHandler {
    let care: CareReader

    init(care: CareReader) {
        var care = care
        care.reader = care.reader.forRecalls()
        self.care = care
    }

    private struct Line {
        let match: DiagnosisGroup.Match
        let cause: CareRecord
        let patient: VersionRow
        /// All parts of the name, folded, with the family name first.
        let name: String
    }
    private typealias Rows = [DiagnosisGroup.Match: (cells: [[Cell]], page: ListPage)]

    /// Of one page, which is printed and worked through.
    private static let rowsMax = 500
    private static let undone = ["cancelled", "not-done", "registered", "planned", "noshow"]

    /// GET /care/recalls/{id}; a POST removes the list. With `others`, also the patients whose
    /// diagnosis has the words but another code.
    func recallPage() async throws -> Response {
        try parameters.requireOnly(["others", "page", "page-possible", "page-others"])
        let showsOthers = try parameters.value("others") != nil
        let list = try await care.read("Group", call.resourceID(0))
        let parts = list.json.items("characteristic")
        let texts = parts.compactMap { $0["code"]?.concept }
        guard texts.count == 2, list.json["code"]?.hasCode(["recall"]) == true,
            let months = parts[1]["valueQuantity"]?["value"]?.integer
        else {
            throw NodeError(.notFound, "this Group is not a recall list")
        }
        if call.head.method == .post {
            try await save([list.changing(JSONObject(["active": false]))], FormValues(call))
            return .saved(next: "/care/recalls")
        }
        let words = try value(of: texts[0], after: RecallLists.diagnosisSearch)
        let group = try words.flatMap { try DiagnosisGroup($0, node.terms) }
        let code = try value(of: texts[1], after: RecallLists.testSearch)
        let others = code.map { code in Units.equivalents(of: code).filter { $0 != code } } ?? []
        let done = ([texts[1]] + others).joined(separator: ",")
        let (rows, matched) = try await recalled(
            texts[0], group, without: RecallLists(care: care).query(done, months: months))
        let test = code.flatMap(node.terms.testName) ?? texts[1]
        let wanted = words ?? texts[0]
        return await page(title: list.json["name"]?.string ?? localized("Recall lists")) { html in
            let count = rows[.coded]?.page.total ?? 0
            html.paragraph(
                localized("Patients to contact, of those whose records you can read: \(count)"),
                style: "lead")
            if matched == 0 {
                html.paragraph(
                    localized("The first search finds nobody. Check its spelling."), style: "alert")
            } else if words != nil, group == nil {
                html.paragraph(
                    localized("No code is known for “\(wanted)”, so this list matches the words."),
                    style: "alert")
            }
            write(rows, showsOthers: showsOthers, &html)
            html.paragraph(
                localized("With “\(wanted)”, and without “\(test)” in the last \(months) months."),
                style: "quiet")
            if let codes = group?.icd10.joined(separator: ", "), !codes.isEmpty {
                html.paragraph(localized("Matched by the ICD-10 codes \(codes)."), style: "quiet")
            }
            html.element("div", [("class", "buttons")]) { html in
                html.printButton(localized("Print"))
                html.postButton(localized("Remove this list"), action: call.path)
            }
        }
    }

    /// The value of a search that has only the parameter which `start` ends with.
    private func value(of search: String, after start: String) throws -> String? {
        guard search.hasPrefix(start), !search.contains("&") else { return nil }
        return try QueryString.pairs(String(search.drop { $0 != "?" }.dropFirst())).first?.value
    }

    private func write(_ rows: Rows, showsOthers: Bool, _ html: inout HTML) {
        let columns = [
            localized("Patient"), localized("Because of"), localized("Phone"),
            localized("Appointment"),
        ]
        func table(_ match: DiagnosisGroup.Match, _ html: inout HTML) {
            html.table(columns, rows: rows[match]?.cells ?? [])
            guard let page = rows[match]?.page else { return }
            html.pager(page, at: call.path + (showsOthers ? "?others=1" : ""))
        }
        table(.coded, &html)
        if rows[.possible] != nil {
            html.section(localized("May belong on this list"), id: "possible") { html in
                html.paragraph(
                    localized("The words match, but no code confirms it. Check each chart."),
                    style: "quiet")
                table(.possible, &html)
            }
        }
        guard let others = rows[.other]?.page.total else { return }
        if showsOthers {
            html.section(localized("Coded as another diagnosis"), id: "others") {
                table(.other, &$0)
            }
        } else {
            html.element("p") {
                $0.localizedText(
                    "Patients with these words but another code: \(others). <a>Show them</a>",
                    links: call.path + "?others=1")
            }
        }
    }

    private func recalled(_ wanted: String, _ group: DiagnosisGroup?, without done: SearchQuery)
        async throws -> (rows: Rows, matched: Int)
    {
        let lists = RecallLists(care: care)
        var candidates = try await reader.list(matching: lists.query(wanted))
        let worded = Set(candidates.map(\.row.record))
        var seen = worded
        for search in group?.searches ?? [] {
            let query = try lists.query(RecallLists.diagnosisSearch + SearchLinks.encoded(search))
            candidates += try await reader.list(matching: query).filter {
                seen.insert($0.row.record).inserted
            }
        }
        let causes = Dictionary(grouping: candidates, by: \.data.subject)
        let results = Dictionary(
            grouping: try await reader.list(matching: done), by: \.data.subject)
        var lines = [Identifier: Line]()
        for case (let subject?, let found) in causes {
            guard let row = try records.index.records(ofSubject: subject, type: "Patient").first,
                let (patient, name) = try await livingPatient(for: row)
            else { continue }
            let cause = try await best(of: found) { record in
                guard let group else { return .coded }
                return group.match(record.json, hasWords: worded.contains(record.stored.row.record))
            }
            guard let cause, cause.match <= lines[patient.record]?.match ?? .other else { continue }
            let tests = try reader.combined(row.record).subjects.flatMap { results[$0] ?? [] }
            guard try await best(of: tests, by: { _ in .coded }) == nil else { continue }
            lines[patient.record] = Line(
                match: cause.match, cause: cause.record, patient: patient, name: name)
        }
        let all = lines.values.sorted {
            ($0.name, $0.patient.fhirID) < ($1.name, $1.patient.fhirID)
        }
        return (try await pages(of: all), causes.count)
    }

    /// This member's Patient in use for a Patient, with the name to sort by; `nil` if it is hidden
    /// or deceased. The index tells this, except for a copy or a replaced one.
    private func livingPatient(for row: VersionRow) async throws -> (VersionRow, String)? {
        guard let found = try reader.referenced(type: row.type, id: row.fhirID) else { return nil }
        var patient = row
        var entries = try records.index.ask { try $0.entries(row.record) }
        if found.data.share != nil || ReplacedMark.isIn(entries) {
            guard let named = try await care.resolve(row.reference),
                let local = try await care.localPatient(for: named)
            else { return nil }
            patient = local.stored.row
            entries = try records.index.ask { try $0.entries(local.stored.row.record) }
        }
        guard try !reader.access.isDeceased(patient.record) else { return nil }
        let parts = ["family", "given", "name"].flatMap { parameter in
            entries.compactMap { entry -> String? in
                guard entry.parameter == parameter, case .string(let text) = entry.value else {
                    return nil
                }
                return text
            }
        }
        return (patient, IndexText.fold(parts.joined(separator: " ")))
    }

    /// The requested page of each table. Only its Patients are opened.
    private func pages(of lines: [Line]) async throws -> Rows {
        var rows = Rows()
        for (match, all) in Dictionary(grouping: lines, by: \.match) {
            let name =
                match == .coded ? "page" : match == .possible ? "page-possible" : "page-others"
            let (shown, page) = try listPage(of: all, name, size: Self.rowsMax)
            var table = [[Cell]]()
            for line in shown { table.append(try await cells(of: line)) }
            rows[match] = (table, page)
        }
        return rows
    }

    private func cells(of line: Line) async throws -> [Cell] {
        guard let patient = try await care.resolve(line.patient.reference) else {
            let gap = localized("Some records cannot be read at the moment.")
            return [.text(gap), .text(nil), .text(nil), .text(nil)]
        }
        try reader.noteRecalled(by: line.cause.stored.row)
        let phone = patient.json.items("telecom").first { $0["system"]?.string == "phone" }
        return [
            .link(patient.nameAndBirth, "/patients/\(patient.id)"),
            .text(line.cause.reading.shownTitle), .text(phone?["value"]?.string),
            .link(localized("Book"), EntryForm.appointment.path(patient.id)),
        ]
    }

    /// The record that matches best, of those that hold.
    private func best(of found: [FoundRecord], by judge: (CareRecord) -> DiagnosisGroup.Match?)
        async throws -> (record: CareRecord, match: DiagnosisGroup.Match)?
    {
        var best: (record: CareRecord, match: DiagnosisGroup.Match)?
        try await reader.scan(found) { stored in
            let record = try CareRecord(stored)
            if ClinicalState(record.json, nowMs: nowMs).isCurrent,
                !Self.undone.contains(record.reading.state ?? ""),
                record.json["dataAbsentReason"] == nil, let match = judge(record),
                match <= best?.match ?? .other
            {
                best = (record, match)
            }
            return best?.match != .coded
        }
        return best
    }
}
