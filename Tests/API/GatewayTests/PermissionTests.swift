import HTTPKit
import HTTPTypes
import Identity
import LedgerCore
import Testing

/// The whole table of roles and routes, against one that is written out by hand.
@Suite struct PermissionTests {
    /// Who may: `*` anyone, `+` any known person, `k` any known person by their own key, `h` any
    /// role at its member, else initials of roles, with `k` by their own key: a administrator, c
    /// registration clerk, p the other five who treat, u auditor, o privacy officer, r patient,
    /// guardian, researcher and insurer, who read what the decision lets them, g the first two of
    /// these. Patients in the
    /// console, who may see their own record, are looked at apart.
    static let expected = listedRoutes + careRoutes

    private static let listedRoutes: [(route: String, who: String)] = [
        ("GET /livez", "*"),
        ("GET /readyz", "*"),
        ("GET /metrics", "au"),
        ("GET /.well-known/cairn", "*"),
        ("GET /.well-known/did.json", "*"),
        ("GET /.well-known/smart-configuration", "*"),
        ("GET /fhir/.well-known/smart-configuration", "*"),
        ("GET /.well-known/openid-configuration", "*"),
        ("GET /oauth/keys", "*"),
        ("GET /oauth/authorize", "*"),
        ("POST /oauth/authorize", "*"),
        ("GET /oauth/request", "+"),
        ("POST /oauth/request", "+"),
        ("POST /oauth/token", "*"),
        ("POST /oauth/introspect", "*"),
        ("POST /oauth/revoke", "*"),
        ("GET /", "+"),
        ("GET /home", "h"),
        ("GET /assets/{name}", "*"),
        ("POST /console/session", "*"),
        ("DELETE /console/session", "+"),
        ("GET /console/sample", "*"),
        ("POST /console/sample", "*"),
        ("GET /console/challenge", "*"),
        ("POST /console/passkey", "*"),
        ("POST /console/links", "k"),
        ("GET /console/account", "*"),
        ("POST /console/account", "p"),
        ("GET /console/account/back", "*"),
        ("GET /patients", "pc"),
        ("GET /patients/{id}", "pc"),
        ("GET /patients/{id}/timeline", "pc"),
        ("GET /patients/{id}/records/{type}/{rid}", "pc"),
        ("GET /patients/{id}/records/{type}/{rid}/proof", "pc"),
        ("GET /patients/{id}/records/{type}/{rid}/files/{n}", "pc"),
        ("GET /patients/{id}/records/{type}/{rid}/files/{n}/proof", "pc"),
        ("GET /patients/{id}/access", "uo"),
        ("GET /patients/{id}/access/list", "uo"),
        ("GET /patients/{id}/consents", "h"),
        ("GET /patients/{id}/sharing", "h"),
        ("GET /patients/{id}/access-log", "h"),
        ("GET /patients/{id}/download", "h"),
        ("GET /patients/{id}/access-request", "p"),
        ("POST /patients/{id}/access-request", "p"),
        ("GET /access-requests/{id}", "h"),
        ("POST /access-requests/{id}/decline", "h"),
        ("GET /api/v1/portal", "h"),
        ("POST /api/v1/portal/{id}/connections", "h"),
        ("POST /api/v1/portal/{id}/consents", "h"),
        ("POST /api/v1/portal/transactions", "h"),
        ("GET /keys", "+"),
        ("GET /releases", "h"),
        ("GET /inbox", "h"),
        ("GET /new-order/{id}", "D"),
        ("POST /new-order/{id}", "D"),
        ("GET /orders", "D"),
        ("GET /orders/{id}", "p"),
        ("GET /orders/{id}/result", "L"),
        ("POST /orders/{id}/result", "L"),
        ("GET /orders/{id}/cancel", "D"),
        ("POST /orders/{id}/cancel", "D"),
        ("POST /orders/{id}/acknowledge", "DN"),
        ("GET /worklist", "L"),
        ("GET /escalations", "aucpoE"),
        ("GET /cds-services", "*"),
        ("POST /cds-services/{id}", "p"),
        ("GET /network", "+"),
        ("POST /api/v1/tokens", "k"),
        ("GET /api/v1/people", "a"),
        ("GET /api/v1/people/me", "+"),
        ("GET /api/v1/people/{id}", "a"),
        ("GET /api/v1/people/{id}/applications", "a"),
        ("DELETE /api/v1/people/{id}/applications/{grant}", "a"),
        ("POST /api/v1/network/invitations", "ak"),
        ("GET /api/v1/network/requests", "a"),
        ("POST /api/v1/network/etcd-check", "ak"),
        ("GET /api/v1/ledger/{channel}/ordering", "+"),
        ("GET /corrections", "pcr"),
        ("GET /corrections/{type}/{id}/{action}", "pc"),
        ("POST /corrections/{type}/{id}/{action}", "pc"),
        ("GET /corrections/{type}/{id}/request", "g"),
        ("POST /corrections/{type}/{id}/request", "g"),
        ("GET /corrections/requests/{id}", "pc"),
        ("POST /corrections/requests/{id}", "pc"),
        ("POST /api/v1/corrections", "pc"),
        ("GET /patients/{id}/erasure", "g"),
        ("POST /patients/{id}/erasure", "g"),
        ("GET /erasures", "aog"),
        ("GET /erasures/{id}", "aog"),
        ("POST /erasures/{id}", "aog"),
        ("GET /api/v1/erasures", "h"),
        ("GET /api/v1/erasures/scope", "aopc"),
        ("GET /api/v1/erasures/{id}", "h"),
        ("GET /api/v1/erasures/{id}/certificate", "h"),
        ("GET /api/v1/erasures/{id}/absence", "*"),
        ("GET /api/v1/network/status", "au"),
        ("GET /api/v1/network/usage", "au"),
        ("GET /api/v1/storage", "au"),
        ("POST /api/v1/storage/scrub", "a"),
        ("GET /api/v1/storage/places", "aopc"),
        ("GET /api/v1/uploads/{id}", "pc"),
        ("PATCH /api/v1/uploads/{id}", "pc"),
        ("DELETE /api/v1/uploads/{id}", "pc"),
        ("GET /api/v1/shares", "po"),
        ("POST /api/v1/shares", "po"),
        ("GET /api/v1/consents", "h"),
        ("POST /api/v1/consents", "h"),
        ("GET /api/v1/duties", "o"),
        ("POST /api/v1/duties", "o"),
        ("GET /api/v1/emergencies", "auop"),
        ("POST /api/v1/emergencies", "pk"),
        ("GET /api/v1/access/report", "uo"),
        ("GET /emergencies", "auo"),
        ("GET /emergencies/{id}", "auo"),
        ("POST /emergencies/{id}", "auo"),
        ("POST /emergencies/{id}/note", "ao"),
        ("GET /access-report", "uo"),
        ("GET /people", "a"),
        ("GET /people/new", "a"),
        ("POST /people/new", "a"),
        ("GET /people/{id}", "a"),
        ("GET /people/{id}/name", "a"),
        ("POST /people/{id}/name", "a"),
        ("POST /people/{id}/grant", "a"),
        ("POST /people/{id}/change", "a"),
        ("POST /introduction", "pc"),
        ("POST /key-requests", "h"),
        ("GET /invitations/{id}", "*"),
        ("POST /invitations/{id}", "*"),
        ("GET /votes", "auo"),
        ("POST /votes/{id}", "auo"),
        ("GET /votes/new/{motion}", "a"),
        ("POST /votes/new/{motion}", "a"),
        ("GET /api/v1/releases", "+"),
        ("POST /api/v1/releases", "k"),
        ("POST /api/v1/releases/{id}", "k"),
        ("GET /api/v1/inbox", "h"),
        ("GET /api/v1/inbox/events", "h"),
        ("POST /api/v1/labels", "o"),
        ("GET /api/v1/labels/{type}/{id}", "uo"),
        ("GET /api/v1/genesis", "+"),
        ("GET /api/v1/ledger/{channel}/head", "+"),
        ("GET /api/v1/ledger/{channel}/contracts", "+"),
        ("GET /api/v1/ledger/{channel}/proposals", "h"),
        ("GET /api/v1/ledger/{channel}/proposals/{id}", "h"),
        ("GET /api/v1/ledger/{channel}/events", "+"),
        ("POST /api/v1/ledger/{channel}/transactions", "h"),
        ("GET /api/v1/ledger/{channel}/transactions/{id}", "aupc"),
        ("GET /api/v1/ledger/{channel}/snapshot", "a"),
        ("GET /api/v1/ledger/{channel}/audit", "au"),
        ("GET /api/v1/ledger/{channel}/transactions/{id}/proof", "aupc"),
        ("GET /api/v1/ledger/{channel}/blocks", "+"),
        ("GET /api/v1/ledger/{channel}/blocks/{block}", "+"),
        ("GET /api/v1/ledger/{channel}/blocks/{block}/transactions", "aupc"),
        ("GET /api/v1/ledger/{channel}/log/checkpoint", "*"),
        ("GET /api/v1/ledger/{channel}/log/checkpoint/{size}", "*"),
        ("GET /api/v1/ledger/{channel}/log/checkpoint/{size}/timestamp", "*"),
        ("GET /api/v1/ledger/{channel}/log/timestamps", "*"),
        ("GET /api/v1/ledger/{channel}/log/tile/entries/{tile...}", "+"),
        ("GET /api/v1/ledger/{channel}/log/tile/{level}/{tile...}", "*"),
        ("GET /api/v1/ledger/{channel}/log/consistency", "*"),
        ("GET /api/v1/ledger/{channel}/log/inclusion", "*"),
        ("POST /api/v1/witness/add-checkpoint", "*"),
        ("GET /api/v1/openapi.json", "*"),
        ("GET /api/v1/ledger/{channel}/state-proof/{kind}/{id}", "aupc"),
        ("GET /api/v1/proofs/{record}", "upc"),
        ("GET /api/v1/proofs/{type}/{id}", "upc"),
        ("GET /directory/{type}", "h"),
        ("POST /directory/{type}/_search", "h"),
        ("GET /directory/{type}/{id}", "h"),
        ("POST /fhir/{type}/$validate", "pcr"),
        ("GET /fhir/Patient/{id}/$everything", "pcr"),
        ("POST /fhir/Patient/{id}/$everything", "pcr"),
        ("GET /fhir/Patient/{id}/$summary", "pcr"),
        ("POST /fhir/Patient/{id}/$summary", "pcr"),
        ("POST /fhir/Patient/$match", "pcr"),
        ("GET /api/v1/patient-links", "pc"),
        ("POST /api/v1/patient-links", "pc"),
        ("GET /api/v1/patient-links/{id}", "pc"),
        ("GET /identity", "pc"),
        ("GET /identity/{id}/{other}", "pc"),
        ("POST /identity/{id}/{other}", "pc"),
        ("GET /identity/{id}", "pc"),
        ("POST /identity/{id}", "pc"),
        ("GET /fhir/Observation/$lastn", "pcr"),
        ("POST /fhir/Observation/$lastn", "pcr"),
        ("GET /fhir/{type}/{id}/$validate", "pcr"),
        ("POST /fhir/{type}/{id}/$validate", "pcr"),
        ("GET /fhir/$reindex", "au"),
        ("GET /fhir/ValueSet/$expand", "pcr"),
        ("POST /fhir/ValueSet/$expand", "pcr"),
        ("GET /fhir/ValueSet/{id}/$expand", "pcr"),
        ("POST /fhir/ValueSet/{id}/$expand", "pcr"),
        ("GET /fhir/ValueSet/$validate-code", "pcr"),
        ("POST /fhir/ValueSet/$validate-code", "pcr"),
        ("GET /fhir/ValueSet/{id}/$validate-code", "pcr"),
        ("POST /fhir/ValueSet/{id}/$validate-code", "pcr"),
        ("GET /fhir/CodeSystem/$lookup", "pcr"),
        ("POST /fhir/CodeSystem/$lookup", "pcr"),
        ("GET /fhir/CodeSystem/{id}/$lookup", "pcr"),
        ("POST /fhir/CodeSystem/{id}/$lookup", "pcr"),
        ("GET /fhir/CodeSystem/$validate-code", "pcr"),
        ("POST /fhir/CodeSystem/$validate-code", "pcr"),
        ("GET /fhir/CodeSystem/{id}/$validate-code", "pcr"),
        ("POST /fhir/CodeSystem/{id}/$validate-code", "pcr"),
        ("GET /fhir/CodeSystem/$subsumes", "pcr"),
        ("POST /fhir/CodeSystem/$subsumes", "pcr"),
        ("GET /fhir/CodeSystem/{id}/$subsumes", "pcr"),
        ("POST /fhir/CodeSystem/{id}/$subsumes", "pcr"),
        ("GET /fhir/ConceptMap/$translate", "pcr"),
        ("POST /fhir/ConceptMap/$translate", "pcr"),
        ("GET /fhir/ConceptMap/{id}/$translate", "pcr"),
        ("POST /fhir/ConceptMap/{id}/$translate", "pcr"),
        ("GET /fhir/metadata", "*"),
        ("POST /fhir", "pc"),
        ("POST /fhir/Binary", "pc"),
        ("OPTIONS /fhir/Binary", "pc"),
        ("PUT /fhir/Binary/{id}", "pc"),
        ("GET /fhir/Binary/{id}", "pcr"),
        ("GET /fhir/Binary/{id}/_history/{vid}", "pcr"),
        ("GET /fhir/$export", "pcr"),
        ("POST /fhir/$export", "pcr"),
        ("GET /fhir/Patient/$export", "pcr"),
        ("POST /fhir/Patient/$export", "pcr"),
        ("GET /fhir/Group/{id}/$export", "pcr"),
        ("POST /fhir/Group/{id}/$export", "pcr"),
        ("GET /fhir/_export/{id}", "pcr"),
        ("DELETE /fhir/_export/{id}", "pcr"),
        ("GET /fhir/_export/{id}/{name}", "pcr"),
        ("GET /fhir/AuditEvent", "h"),
        ("POST /fhir/AuditEvent/_search", "h"),
        ("GET /fhir/Subscription", "h"),
        ("POST /fhir/Subscription", "h"),
        ("GET /fhir/Subscription/{id}", "h"),
        ("DELETE /fhir/Subscription/{id}", "h"),
        ("GET /fhir/Subscription/{id}/$status", "h"),
        ("POST /fhir/Subscription/{id}/$status", "h"),
        ("GET /fhir/Subscription/{id}/$events", "h"),
        ("POST /fhir/Subscription/{id}/$events", "h"),
        ("POST /fhir/{type}", "pc"),
        ("GET /fhir/{type}", "pcr"),
        ("POST /fhir/{type}/_search", "pcr"),
        ("GET /fhir/{type}/{id}", "pcr"),
        ("PUT /fhir/{type}/{id}", "pc"),
        ("DELETE /fhir/{type}/{id}", "pc"),
        ("GET /fhir/{type}/{id}/_history", "pcr"),
        ("GET /fhir/{type}/{id}/_history/{vid}", "pcr"),
        ("PATCH /fhir/{type}/{id}", "pc"),
        ("PUT /fhir/{type}", "pc"),
        ("PATCH /fhir/{type}", "pc"),
        ("DELETE /fhir/{type}", "pc"),
        ("GET /fhir", "pcr"),
        ("POST /fhir/_search", "pcr"),
        ("GET /fhir/{type}/{id}/{member}", "pcr"),
        ("POST /fhir/{type}/{id}/{member}/_search", "pcr"),
        ("POST /fhir/{type}/{id}/_search", "pcr"),
        ("GET /fhir/_history", "pcr"),
        ("GET /fhir/{type}/_history", "pcr"),
        ("GET /fhir/Binary/_history", "pcr"),
    ]

    static let initials: [Role: Character] = [
        .administrator: "a", .auditor: "u", .registrationClerk: "c", .practitioner: "p",
        .nurse: "p", .laboratoryTechnician: "p", .radiographer: "p", .pharmacist: "p",
        .privacyOfficer: "o", .patient: "r", .guardian: "r", .researcher: "r", .insurerOfficer: "r",
    ]

    /// For routes that tell apart roles with the same initial.
    static let capitals: [Role: Character] = [
        .practitioner: "D", .nurse: "N", .laboratoryTechnician: "L", .radiographer: "L",
        .researcher: "E", .insurerOfficer: "E",
    ]

    static func isPermitted(_ who: String, _ role: Role, tier: Tier) -> Bool {
        switch who {
        case "*", "+", "h": true
        case "k": tier == .ownKey
        default:
            (!who.hasSuffix("k") || tier == .ownKey)
                && who.contains { $0 == initials[role] || $0 == capitals[role] }
                && ((initials[role].map { who.contains($0) } ?? false)
                    || who.contains("g") && [.patient, .guardian].contains(role))
        }
    }

    /// Each endpoint with its row of the expected table.
    static let rows = expected.compactMap { row in
        RouteTable.standard.routes.first { "\($0.method.rawValue) \($0.pattern)" == row.route }.map
        { ($0, row) }
    }

    @Test func everyRouteStandsInTheExpectedTable() {
        let routes = RouteTable.standard.routes.map { "\($0.method.rawValue) \($0.pattern)" }
        #expect(routes.sorted() == Self.expected.map(\.route).sorted())
        #expect(Self.rows.count == routes.count)
        #expect(Role.allCases.count == 13)
    }

    @Test func everyRoleOnEveryRouteUnderEveryCredential() {
        for (route, expectation) in Self.rows {
            #expect((route.permission == .open) == (expectation.who == "*"))
            for role in Role.allCases {
                for tier in Tier.allCases {
                    let decision = Permissions.decide(
                        route.permission, caller(role, tier), subject: nil, home: home)
                    let permitted = Self.isPermitted(expectation.who, role, tier: tier)
                    #expect(
                        (decision == .permitted) == permitted,
                        "\(expectation.route) \(role) \(tier)")
                }
            }
        }
    }

    @Test func onlyThePersonThemselvesIsOneself() {
        let nurse = caller(.nurse, .bearer)
        for operation in ["person", "applications", "endApplication"] {
            #expect(permits(operation, nurse, nurse.person.description))
            #expect(!permits(operation, nurse, identifier(9).description))
        }
        #expect(!permits("people", nurse, nurse.person.description))
    }

    private func permits(_ operation: String, _ caller: Caller, _ subject: String?)
        -> Bool
    {
        guard let route = RouteTable.standard.routes.first(where: { $0.operation == operation })
        else {
            Issue.record("no endpoint is called \(operation)")
            return false
        }
        return Permissions.decide(route.permission, caller, subject: subject, home: home)
            == .permitted
    }

    /// A role is held at a member: elsewhere it opens what is open to every known person, no more.
    @Test func rolesCountAtTheirMemberAlone() {
        for (route, row) in Self.rows {
            for role in Role.allCases {
                for tier in Tier.allCases {
                    let decision = Permissions.decide(
                        route.permission, caller(role, tier), subject: nil, home: identifier(7),
                        ownRecords: { ["1"] })
                    let isForAll = row.who == "*" || row.who == "+"
                    let expected = isForAll || (row.who == "k" && tier == .ownKey)
                    #expect((decision == .permitted) == expected, "\(row.route) \(role) \(tier)")
                }
            }
        }
    }

    /// Patients, and who acts for them, see their own record and no other, on the console's routes
    /// and no others; who is named in a record without such a role sees nothing.
    @Test func onlyAPatientSeesTheirOwnRecord() {
        for (route, row) in Self.rows {
            for role in Role.allCases {
                for subject in ["mine", "other", nil] {
                    let decision = Permissions.decide(
                        route.permission, caller(role, .bound), subject: subject, home: home,
                        ownRecords: { ["mine"] })
                    let isOwn =
                        [.patient, .guardian].contains(role) && subject == "mine"
                        && route.pattern.hasPrefix("/patients/{id}")
                    let expected = isOwn || Self.isPermitted(row.who, role, tier: .bound)
                    #expect((decision == .permitted) == expected, "\(row.route) \(role)")
                }
            }
        }
    }

    @Test func whoHoldsNoRoleMayDoNothingThatTakesOne() {
        let nobody = Caller(
            person: identifier(1), member: identifier(2), roles: [], tier: .ownKey, key: nil,
            evidence: .zero)
        for route in RouteTable.standard.routes {
            guard case .roles = route.permission else { continue }
            #expect(!permits(route.operation, nobody, nil))
        }
    }

    @Test(arguments: [
        ("GET", "/fhir/Patient/1", "/fhir/{type}/{id}"),
        ("HEAD", "/fhir/Patient/1", "/fhir/{type}/{id}"),
        ("GET", "/fhir/Binary/1", "/fhir/Binary/{id}"),
        ("GET", "/fhir/Binary", "/fhir/{type}"),
        ("DELETE", "/fhir/Binary/1", "/fhir/{type}/{id}"),
        ("POST", "/fhir/", "/fhir"),
        ("GET", "/", "/"),
        ("GET", "/fhir/metadata", "/fhir/metadata"),
        ("GET", "/api/v1/people/me", "/api/v1/people/me"),
        (
            "GET", "/api/v1/ledger/main/log/tile/0/x001/x234/067.p/8",
            "/api/v1/ledger/{channel}/log/tile/{level}/{tile...}"
        ),
        (
            "GET", "/api/v1/ledger/main/log/tile/entries/000",
            "/api/v1/ledger/{channel}/log/tile/entries/{tile...}"
        ),
    ])
    func pathsLeadToTheirRoute(method: String, path: String, pattern: String) throws {
        let match = RouteTable.standard.match(try #require(HTTPRequest.Method(method)), path: path)
        guard case .found(let route, _) = match else {
            Issue.record("no route")
            return
        }
        #expect(route.pattern == pattern)
    }

    @Test(arguments: [
        "/api/v1/ledger/main/log/tile/0", "", "//", "/fhir//Patient", "/FHIR/Patient",
        "/fhir/Patient/1/2/3/4", "*",
    ])
    func otherPathsLeadNowhere(path: String) {
        guard case .unknown = RouteTable.standard.match(.get, path: path) else {
            Issue.record("a route")
            return
        }
    }

    @Test func otherMethodsNameTheAllowedOnes() {
        guard
            case .otherMethod(let allowed) = RouteTable.standard.match(
                .post, path: "/fhir/Patient/1")
        else {
            Issue.record("not refused")
            return
        }
        #expect(allowed == [.delete, .get, .head, .patch, .put])
    }

    private var home: Identifier { identifier(2) }

    private func caller(_ role: Role, _ tier: Tier) -> Caller {
        Caller(
            person: identifier(1), member: identifier(2), roles: [role], tier: tier, key: nil,
            evidence: .zero)
    }

    private func identifier(_ byte: UInt8) -> Identifier {
        var random = Fixed(byte: byte)
        return Identifier(using: &random)
    }

    private struct Fixed: RandomNumberGenerator {
        let byte: UInt8
        mutating func next() -> UInt64 { UInt64(byte) &* 0x0101_0101_0101_0101 }
    }
}
