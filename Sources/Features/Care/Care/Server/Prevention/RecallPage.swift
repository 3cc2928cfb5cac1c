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

    private typealias Rows = [DiagnosisGroup.Match: (cells: [[Cell]], page: ListPage)]

    /// The requested page of one table.
    private struct Part {
        let match: DiagnosisGroup.Match
        let shown: [KeptRecalls.Member]
        let page: ListPage
    }

    /// Of one page, which is printed and worked through. Each row opens two records.
    private static let rowsMax = 100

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
        let lists = RecallLists(care: care)
        let criteria = Recall.Criteria(
            wanted: try lists.query(texts[0]), group: group,
            done: try lists.query(done, months: months))
        let recall = try await RecallMembers(of: list.stored.row, criteria, care) { members in
            try pages(of: members, showsOthers: showsOthers).flatMap { $0.shown }
        }
        let rows = try await tables(of: recall, showsOthers: showsOthers)
        let findsNobody = recall.answer.findsNobody
        let test = code.flatMap(node.terms.testName) ?? texts[1]
        let wanted = words ?? texts[0]
        return await page(title: list.json["name"]?.string ?? localized("Recall lists")) { html in
            let count = rows[.coded]?.page.total ?? 0
            html.paragraph(
                localized("Patients to contact, of those whose records you can read: \(count)"),
                style: "lead")
            if findsNobody {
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

    private func pages(of members: [KeptRecalls.Member], showsOthers: Bool) throws -> [Part] {
        var parts = [Part]()
        for (match, all) in Dictionary(grouping: members, by: \.match) {
            let name =
                match == .coded ? "page" : match == .possible ? "page-possible" : "page-others"
            let (rows, page) = try listPage(of: all, name, size: Self.rowsMax)
            let isShown = match != .other || showsOthers
            parts.append(Part(match: match, shown: isShown ? rows : [], page: page))
        }
        return parts
    }

    private func tables(of recall: RecallMembers, showsOthers: Bool) async throws -> Rows {
        var rows = Rows()
        for part in try pages(of: recall.answer.members, showsOthers: showsOthers) {
            var table = [[Cell]]()
            for member in part.shown {
                guard let cause = recall.causes[member.patient] else { continue }
                table.append(try await cells(of: member.patient, because: cause.found))
            }
            rows[part.match] = (table, part.page)
        }
        return rows
    }

    private func cells(of record: Identifier, because found: FoundRecord) async throws -> [Cell] {
        guard let row = try records.index.current(record: record),
            let patient = try await care.resolve(row.reference),
            let cause = try await reader.opened(all: [found]).first
        else {
            let gap = localized("Some records cannot be read at the moment.")
            return [.text(gap), .text(nil), .text(nil), .text(nil)]
        }
        try reader.noteRecalled(by: found.row)
        let title = try CareRecord(cause).reading.shownTitle
        let phone = patient.json.items("telecom").first { $0["system"]?.string == "phone" }
        return [
            .link(patient.nameAndBirth, "/patients/\(patient.id)"), .text(title),
            .text(phone?["value"]?.string),
            .link(localized("Book"), EntryForm.appointment.path(patient.id)),
        ]
    }
}
