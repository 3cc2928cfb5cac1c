import CairnKit
import Consent

extension Notice.Kind {
    /// A member was removed from the network: its id.
    static let memberLeft = Notice.Kind(
        "member-left", headline: translatable("A provider or partner has left the network")
    ) { "a member has left the network: see /departures, \($0)" }
}

/// Tells all staff, and the patients who have to do with a member, that it has left the network.
struct DepartureNotices: RecordNoticeSource, DepartureSource {
    struct Departure {
        let member: Identifier
        let name: String
        let atMs: UInt64
    }

    let access: AccessControl

    /// Those that concern the reader's caller, the newest first.
    static func departures(for reader: RecordReader) throws -> [Departure] {
        let access = reader.access
        let request = reader.request
        let isStaff = request.caller.roles.contains { $0 != .patient && $0 != .guardian }
        // A member's name can tell of an illness that a guardian may not know of.
        let own = request.own.filter { request.unseen[$0] == nil }
        let linked = try own.flatMap {
            try access.records.index.records(ofSubject: $0, type: "Patient")
        }.flatMap { try reader.combined($0.record).patients.compactMap(\.data.subject) }
        let subjects = own.union(linked)
        let sources = access.services.all((any DepartureSource).self)
        return try access.state.members().compactMap { member -> Departure? in
            guard let entry = try access.state.member(member), entry.isStruck,
                try isStaff || member == access.member
                    || subjects.contains(where: { subject in
                        try sources.contains { try $0.concerns(subject, with: member) }
                    })
            else { return nil }
            return Departure(member: member, name: entry.description_p.name, atMs: entry.untilMs)
        }.sorted { $0.atMs > $1.atMs }
    }

    func notices(for reader: RecordReader, upTo nowMs: UInt64) throws -> [Notice] {
        try Self.departures(for: reader).map {
            Notice(kind: .memberLeft, atMs: $0.atMs, about: "\($0.member)")
        }
    }

    func address(of notice: Notice) -> String? { notice.kind == .memberLeft ? "/departures" : nil }

    func concerns(_ subject: Identifier, with member: Identifier) throws -> Bool {
        let field = member.bytes.field
        if access.shares.bases(about: subject).contains(where: { $0.share.custodian == field }) {
            return true
        }
        return try access.records.index.records(ofSubject: subject, type: "Patient").contains {
            try access.state.record($0.record)?.custodian == field
                || access.consents.given(about: $0.record).compactMap(access.state.basis).contains {
                    $0.opened.grantee == field && $0.endedBy.isEmpty
                        && $0.opened.kind != AccessRule.Kind.objection.rawValue
                }
        }
    }

    func effects(ofRemoving member: Identifier) throws -> [String] {
        let now = access.clock()
        let open = try access.state.shares(of: member).filter { !$0.share.isOver(atMs: now) }
        let given = open.count { Identifier($0.share.custodian) == member }
        return [
            (open.count - given, "share", "to it will end."),
            (given, "share", "from it will stay readable, but get no more updates."),
        ].filter { $0.0 > 0 }.map { "\(Counted.text($0, $1)) \($2)" }
            + ["Records that it has not shared cannot be reached any more, even in an emergency."]
    }
}

/// GET /departures: who has left, and what that means for the caller.
struct DepartureHandler: RouteHandler {
    let context: RouteContext

    static let endpoint = Endpoint.page(
        "/departures", name: "departures", permission: .roles(Set(Role.allCases)),
        summary: "The members that have left the network and concern the caller.", problems: [404]
    ) { try await Self($0).departures() }.translatedForPatients

    func departures() async throws -> Response {
        try requireNoQuery()
        let all = try DepartureNotices.departures(for: reader)
        let items = all.map {
            WorkItem(
                localized("\($0.name) has left the network."), path: nil,
                detail: Local.day(Int64(clamping: $0.atMs)))
        }
        let consequences = [
            localized(
                """
                Its prescriptions can no longer be dispensed. If a medicine is still needed, ask \
                another doctor for a new prescription.
                """),
            localized(
                """
                Records that it had shared stay where they are, but are no longer updated. For any \
                others, contact it directly. Nothing more is shared with it.
                """),
            localized("Open appointments, referrals and claims must be settled with it directly."),
        ]
        return await page(title: localized("Former members")) { html in
            html.worklist(items, empty: localized("Nobody that you deal with has left."))
            guard !all.isEmpty else { return }
            html.section(localized("What this means"), id: "consequences") { html in
                for text in consequences { html.element("p", text) }
            }
        }
    }
}
