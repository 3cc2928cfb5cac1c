import CairnKit

/// The member's limits, and who is suspended.
struct LimitStatus: Codable {
    struct Entry: Codable {
        let id: String
        let kind: LimitedReader.Kind
        /// The id of the person, the client or the share.
        let reader: String
        /// The person's name, or the share's grantee.
        let name: String?
        let sinceMs: UInt64
        let patients, records: Int

        var title: String {
            kind == .share
                ? "The share \(reader.prefix(8)) with \(name ?? "another member")"
                : kind == .person
                    ? AccessText.person(reader, name: name) : "The application \(reader)"
        }

        var detail: String {
            "\(Counted.text(records, "record")) of \(Counted.text(patients, "patient")) by "
                + FHIRTime.minute(Int64(clamping: sinceMs))
        }
    }

    let limits: DailyLimits
    let suspensions: [Entry]
}

/// The routes and the page on which a privacy officer sets limits and lifts suspensions.
struct LimitHandler: RouteHandler {
    static let path = "/access-limits"
    static let show = Route<NoBody, LimitStatus>(.get, "/api/v1/access/limits")
    static let change = Route<DailyLimits, LimitStatus>(.post, show.pattern)
    static let lift = Route<NoBody, LimitStatus>(.post, "/api/v1/access/suspensions/{id}/lift")

    private static let officers = Permissions.Rule.roles([.privacyOfficer])

    static let endpoints: [Endpoint] =
        [
            .json(
                show, name: "accessLimits", permission: officers, traits: .actingOfficer,
                summary: "The daily limits on reading, and who is suspended."
            ) { try await LimitHandler(context: $0).status() },
            .json(
                change, name: "changeAccessLimits", permission: officers, traits: .actingOfficer,
                summary: "Sets the daily limits that the body names; 0 removes one."
            ) { context, changes in
                try context.services[AccessLimits.self].change(changes)
                return try await LimitHandler(context: context).status()
            },
            .json(
                lift, name: "liftSuspension", permission: officers, traits: .actingOfficer,
                summary: "Lifts a suspension.",
                problems: [404]
            ) { context in
                try context.services[AccessLimits.self].lift(
                    context.call.argument(0), by: context.caller.person)
                return try await LimitHandler(context: context).status()
            },
        ]
        + Endpoint.form(
            path, name: "limitsPage", permission: officers, traits: .actingOfficer,
            summary: "Sets the daily limits on reading, and lifts suspensions."
        ) { try await LimitHandler(context: $0).limitsPage() }

    let context: RouteContext

    private var limits: AccessLimits { services[AccessLimits.self] }

    func status() async throws -> LimitStatus {
        var entries = [LimitStatus.Entry]()
        for suspension in try limits.suspensions {
            let reader = suspension.reader
            entries.append(
                LimitStatus.Entry(
                    id: reader.id, kind: reader.kind, reader: reader.name,
                    name: try await name(of: reader), sinceMs: suspension.sinceMs,
                    patients: suspension.patients, records: suspension.records))
        }
        return LimitStatus(limits: try limits.limits, suspensions: entries)
    }

    private func name(of reader: LimitedReader) async throws -> String? {
        switch reader.kind {
        case .application: return nil
        case .person:
            guard let person = Identifier(hex: reader.name) else { return nil }
            return await handlers.name(of: person, isOwn: false)
        case .share:
            let share = try Digest(hex: reader.name).flatMap { try records.state.share($0) }
            return try share.flatMap { Identifier($0.grantee) }.flatMap(records.state.member)?
                .description_p.name
        }
    }

    private func limitsPage() async throws -> Response {
        try requireNoQuery()
        let status = try await status()
        let rows: [(name: String, label: String, path: WritableKeyPath<DailyLimits, Int?>)] = [
            ("personPatients", "A person: patients whom they do not treat", \.personPatients),
            ("personRecords", "A person: records of such patients", \.personRecords),
            ("applicationPatients", "An application: patients", \.applicationPatients),
            ("applicationRecords", "An application: records", \.applicationRecords),
            ("shareRecords", "Another member: records under one share", \.shareRecords),
        ]
        var fields = rows.map { name, label, path in
            Field(
                name, label, .integer(DailyLimits.range, unit: "a day"),
                initial: status.limits[keyPath: path].map { "\($0)" } ?? "")
        }
        let suspended = status.suspensions.map { ($0.id, "\($0.title): \($0.detail)") }
        if !suspended.isEmpty {
            fields.insert(Field("lift", "Suspended. Lift:", .checkboxes(suspended)), at: 0)
        }
        let form = Form(
            "Limits and suspensions", action: Self.path, fields: fields, button: "Save",
            cancel: "/home"
        ) { html in
            html.paragraph(
                "Whoever passes a limit reads nothing more until you lift the suspension. "
                    + "Break-glass access stays open. An empty field sets no limit.", style: "lead")
        }
        return try await answer(form: form) { values in
            var changes = DailyLimits()
            for row in rows {
                changes[keyPath: row.path] = values[row.name].flatMap { Int($0) } ?? 0
            }
            for id in values.list("lift") { try limits.lift(id, by: caller.person) }
            try limits.change(changes)
            return .saved(next: Self.path)
        }
    }
}
