import HTTPKit
import HTTPTypes
import Identity
import LedgerCore
import Testing

/// The whole table of roles and routes, against one that is written out by hand.
@Suite struct PermissionTests {
    static let initials: [Role: Character] = [
        .administrator: "a", .auditor: "u", .registrationClerk: "c", .practitioner: "p",
        .nurse: "p", .laboratoryTechnician: "p", .radiographer: "p", .pharmacist: "p",
        .privacyOfficer: "o", .patient: "r", .guardian: "r", .researcher: "r", .insurerOfficer: "r",
        .supplyChainOfficer: "s",
    ]

    /// For routes that tell apart roles with the same initial.
    static let capitals: [Role: Character] = [
        .practitioner: "D", .nurse: "N", .laboratoryTechnician: "L", .radiographer: "L",
        .pharmacist: "P", .researcher: "E", .insurerOfficer: "I", .patient: "G", .guardian: "G",
    ]

    static func isPermitted(_ who: String, _ role: Role, tier: Tier) -> Bool {
        switch who {
        case "*", "+", "h": true
        case "k": tier == .ownKey
        default:
            (!who.hasSuffix("k") || tier == .ownKey)
                && who.contains { $0 == initials[role] || $0 == capitals[role] }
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
        #expect(Role.allCases.count == 14)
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
                        // Staff record a paper form or a review there.
                        && !route.pattern.hasSuffix("/research-form")
                        && !route.pattern.hasSuffix("/lost-records")
                        // Only staff invite, restore and write to a patient.
                        && !route.pattern.hasSuffix("/new-message")
                        && !route.pattern.hasPrefix("/patients/{id}/accounts")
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
