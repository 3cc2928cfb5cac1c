import ReleasesContract
import AccessPolicy
import Contracts
import FeatureKit
import Foundation
import HTTPKit
import HTTPTypes
import Identity
import LedgerCore
import NodeSupport
import RecordStore
import TestSupport
import Testing

/// Every role on every route, over a live socket, with people whom the ledger really knows.
@Suite(.serialized, .sharedServer) struct RoleWalkTests {
    @Test func everyRouteAnswersEveryRoleAsTheTableSays() async throws {
        // Without an officer, administrators would stand in on some routes.
        _ = try await SharedServer.server.enrol(WalletKey.generate(), roles: [.privacyOfficer])
        // Alone, because an administrator's requests change the node.
        try await walk(as: .administrator)
        // Together, because the node delays its answers to hide their duration.
        try await withThrowingDiscardingTaskGroup { group in
            // PermissionTests has every role, without a socket.
            let roles: [Role] = Soak.isOn ? Role.allCases : [.practitioner, .patient, .auditor]
            for role in roles where role != .administrator {
                group.addTask { try await walk(as: role) }
            }
        }
    }

    private func walk(as role: Role) async throws {
        let server = try SharedServer.server
        let number = try #require(Role.allCases.firstIndex(of: role))
        let key = WalletKey.generate()
        let person = try await server.enrol(key, roles: [role])
        let token = try server.token(of: person)
        for (route, row) in PermissionTests.rows {
            // Streams that end by themselves.
            let ends = ["events": "?blocks=1", "inboxEvents": "?seconds=0"]
            var path = Self.path(route.pattern) + (ends[route.operation] ?? "")
            // A file that another person wrote may be hidden from this role.
            if row.route == "PUT /fhir/Binary/{id}" { path += role.rawValue }
            let method = route.method.rawValue
            // It takes a device's signature in the body, and no person's credential.
            let isForDevices = route.operation == "sendDeviceReadings"
            if role == .administrator {
                let stranger = try await server.send(
                    method, path, as: TestServer.Credential.none)
                let needsCredential = row.who != "*" || isForDevices
                #expect((stranger.status == 401) == needsCredential, "\(row.route)")
            }
            // PermissionTests has every combination, without a socket.
            for isSigned in Soak.isOn ? [false, true] : [number.isMultiple(of: 2)] {
                let answer = try await server.send(
                    method, path, as: isSigned ? .wallet(key) : .token(token))
                let permitted = PermissionTests.isPermitted(
                    row.who, role, tier: isSigned ? .ownKey : .bearer)
                // Introspection takes a client's bearer token, never a person's (RFC 7662).
                let isWrongToken = route.operation == "introspect" && !isSigned || isForDevices
                #expect((answer.status == 401) == isWrongToken, "\(row.route) \(role)")
                #expect((answer.status != 403) == permitted, "\(row.route) \(role) \(isSigned)")
            }
        }
    }

    /// Who may see that something was written, and not what, gets the proof without the content.
    @Test func anAuditorsProofHasNoContent() async throws {
        let server = try SharedServer.server
        let created = try await server.send(
            "POST", "/fhir/Patient", json: "{\"resourceType\":\"Patient\"}")
        let record = try #require(created.headers["cairn-record"])
        let id = try #require(created.json["id"] as? String)
        let key = WalletKey.generate()
        _ = try await server.enrol(key, roles: [.auditor])
        for path in ["/api/v1/proofs/\(record)", "/api/v1/proofs/Patient/\(id)"] {
            let asked = try await server.send("GET", path + "?opening=true", as: .wallet(key))
            #expect(asked.status == 403, "\(path)")
            for query in ["", "?opening=false"] {
                let answer = try await server.send("GET", path + query, as: .wallet(key))
                #expect(answer.status == 200, "\(path)")
                #expect(try !ProofFile.read(answer.body).hasOpening)
            }
            // Its author may open it.
            let own = try await server.send("GET", path + "?opening=true")
            #expect(try ProofFile.read(own.body).hasOpening)
        }
    }

    @Test func aRoleThatWasTakenAwayCountsAtOnceForTokensToo() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let person = try await server.enrol(key, roles: [.nurse])
        let token = try await server.token(as: .wallet(key))
        #expect(try await server.send("GET", "/fhir/Patient", as: .token(token)).status == 200)
        var command = WirePeopleCommand()
        command.revokeRole.person = person.bytes.field
        command.revokeRole.role = Role.nurse.rawValue
        try await server.govern(command)
        #expect(try await server.send("GET", "/fhir/Patient", as: .token(token)).status == 403)
        command = WirePeopleCommand()
        command.revokeKey.person = person.bytes.field
        command.revokeKey.key = key.id.bytes.field
        try await server.govern(command)
        for credential in [TestServer.Credential.token(token), .wallet(key)] {
            let answer = try await server.send("GET", "/api/v1/people/me", as: credential)
            #expect(answer.status == 401)
        }
    }

    /// What records are wanted for counts, and nobody makes a purpose up, or takes one that is not
    /// their roles'.
    @Test func aReadIsForAPurpose() async throws {
        let server = try SharedServer.server
        let created = try await server.send(
            "POST", "/fhir/Patient", json: "{\"resourceType\":\"Patient\"}")
        let id = try #require(created.json["id"] as? String)
        let stored = try await server.node.records.read(type: "Patient", id: id, for: .rule)
        var forbidden = AccessRule.Provision(.anyone)
        forbidden.purposes = Choice([.pubhlth, .hoperat])
        let rule = AccessRule(.objection, source: .zero, forbidden)
        try server.node.access.rules.put(
            [rule], from: .zero, about: try #require(stored.sidecar.patient))
        let clerk = WalletKey.generate()
        _ = try await server.enrol(clerk, roles: [.registrationClerk])
        for (credential, purpose, status) in [
            (server.own, nil, 200), (server.own, "TREAT", 200), (server.own, "pubhlth", 404),
            (server.own, "HRESCH", 403), (server.own, "CURIOSITY", 400),
            (.wallet(clerk), nil, 404), (.wallet(clerk), "TREAT", 403),
        ] as [(TestServer.Credential, String?, Int)] {
            let answer = try await server.send(
                "GET", "/fhir/Patient/\(id)", as: credential,
                headers: purpose.map { [("cairn-purpose", $0)] } ?? [])
            #expect(answer.status == status, "\(purpose ?? "none")")
        }
        // Who says one that is not theirs leaves a receipt by that alone.
        let other = WalletKey.generate()
        let auditor = WalletKey.generate()
        let person = try await server.enrol(other, roles: [.registrationClerk])
        _ = try await server.enrol(auditor, roles: [.auditor])
        let refused = try await server.send(
            "GET", "/patients/\(id)", as: .wallet(other), headers: [("cairn-purpose", "TREAT")])
        #expect(refused.status == 403)
        let receipts = try await server.send(
            "GET", "/fhir/AuditEvent?patient=\(id)", as: .wallet(auditor))
        #expect(receipts.text.contains("\(person)"), "\(receipts.text)")
    }

    @Test func nursesAndBearerTokensCannotSubmitGovernance() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let nurse = try await server.enrol(key, roles: [.nurse])
        var command = WirePeopleCommand()
        command.grantRole.person = nurse.bytes.field
        command.grantRole.role = Role.auditor.rawValue
        let stamped = try server.item(command, stamped: true)
        let byNurse = try await server.submit(stamped, as: .wallet(key))
        #expect(byNurse.error.hasPrefix("forbidden"))
        let bare = try server.item(command, stamped: false)
        let byToken = try await server.submit(bare, as: .token(try await server.token()))
        #expect(byToken.error.hasPrefix("forbidden"))
    }

    /// The contract, not the route, decides who may approve a proposal or review a break-glass
    /// access. The author must sign with their own key.
    @Test(arguments: [("approvals", "unknown-proposal"), ("emergency", "unknown-emergency")])
    func approvalsAndReviewsNeedASignatureButNoRole(
        _ contract: String, _ refusal: String
    ) async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let patient = try await server.enrol(key, roles: [.patient])
        var approval = WireApprovalsCommand()
        approval.approve.intent = Digest.zero.bytes.field
        var review = WireEmergencyCommand()
        review.review.emergency = Digest.zero.bytes.field
        review.review.finding = "justified"
        var random = SystemRandomNumberGenerator()
        let intent = Intent(
            network: server.node.identity.genesis.digest, channel: CairnNode.channel,
            author: patient, notBeforeMs: server.clock() - 60_000,
            notAfterMs: server.clock() + 60_000, nonce: Identifier(using: &random),
            contract: contract, contractVersion: 1,
            command: contract == "approvals" ? Wire.encode(approval) : Wire.encode(review))
        var item = WireSubmitItem()
        item.intent = intent.bytes.field
        let bare = try await server.submit(item, as: .wallet(key))
        #expect(bare.error.hasPrefix("forbidden"))
        item.stamps = [
            try EStamp(
                intent: Intent.id(of: intent.bytes), purpose: .author, signingWith: key.signingKey
            ).wire
        ]
        let stamped = try await server.submit(item, as: .wallet(key))
        #expect(stamped.error == "")
        #expect(stamped.receipt.refused == refusal)
    }

    /// A recovery trustee may have no role at this member.
    @Test func personWithoutARoleCanAnswerProposals() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let friend = try await server.enrol(key, roles: [])
        let listed = try await server.send(
            "GET", "/api/v1/ledger/main/proposals", as: .wallet(key))
        #expect(listed.status == 200)
        var command = WireApprovalsCommand()
        command.approve.intent = Digest.zero.bytes.field
        let item = try server.stamped(Wire.encode(command), of: "approvals", by: friend, key)
        let answer = try await server.submit(item, as: .wallet(key))
        #expect(answer.receipt.refused == "unknown-proposal", "\(answer)")
    }

    /// A policy may name a person, who keeps their key after losing their last role.
    @Test func personWithoutARoleCannotApproveARelease() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let former = try await server.enrol(key, roles: [])
        var command = WireReleaseCommand()
        command.answer.release = Digest.zero.bytes.field
        command.answer.approved = true
        let item = try server.stamped(Wire.encode(command), of: "release", by: former, key)
        let answer = try await server.submit(item, as: .wallet(key))
        #expect(answer.error.hasPrefix("forbidden"), "\(answer)")
    }

    /// The ledger accepts any well-formed break-glass command, so the route must refuse it.
    @Test func breakGlassCommandCannotBeSubmittedDirectly() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let patient = try await server.enrol(key, roles: [.patient])
        var command = WireEmergencyCommand()
        command.glass.terms = Digest.zero.bytes.field
        command.glass.reason = "unconscious"
        command.glass.atMs = .max
        command.glass.number = 1
        let item = try server.stamped(Wire.encode(command), of: "emergency", by: patient, key)
        let answer = try await server.submit(item, as: .wallet(key))
        #expect(answer.error.hasPrefix("forbidden"), "\(answer)")
    }

    /// A path of the pattern, with arguments that name nothing.
    private static func path(_ pattern: String) -> String {
        let hex = String(repeating: "0", count: 32)
        return [
            ("{channel}", "main"), ("{record}", hex), ("{type}", "Basic"), ("{vid}", "1"),
            ("{rid}", hex), ("{n}", "0"), ("{name}", "console.css"), ("{block}", "0"),
            ("{size}", "1"), ("{level}", "0"), ("{tile...}", "000"), ("{grant}", hex),
            (
                "{id}",
                pattern.contains("transactions") || pattern.contains("erasures")
                    ? hex + hex : hex
            ),
        ].reduce(pattern) { $0.replacingOccurrences(of: $1.0, with: $1.1) }
    }
}

extension TestServer {
    /// Enrols a person; gives their id.
    func enrol(_ key: WalletKey?, roles: [Role]) async throws -> Identifier {
        var random = SystemRandomNumberGenerator()
        let person = Identifier(using: &random)
        var command = WirePeopleCommand()
        command.enrol.person.id = person.bytes.field
        command.enrol.person.member = node.identity.member.bytes.field
        command.enrol.person.keys = try key.map { [try $0.signingKey.publicKey().wire] } ?? []
        command.enrol.person.roles = roles.map(\.rawValue).sorted()
        if roles.contains(where: Role.recordAuthors.contains) { try await openAllCharts() }
        try await govern(command)
        return person
    }

    /// A token as the node would issue it.
    func token(of person: Identifier) throws -> String {
        let identity = node.identity
        return try TokenIssuer(
            privateKey: identity.keys.token, network: identity.genesis.digest, node: identity.node
        ).issue(
            person: person, member: identity.member, audience: "cairn/node/\(identity.node)",
            nowMs: Int64(clock()))
    }

    /// Hands in a command of the people contract, stamped by the administrator and by whom it is
    /// about, where they have to.
    func govern(
        _ command: WirePeopleCommand, version: UInt32 = 1, with person: WalletKey? = nil
    ) async throws {
        var item = try item(command, stamped: true, version: version)
        if let person {
            item.stamps.append(
                try EStamp(
                    intent: Intent.id(of: [UInt8](item.intent)), purpose: .approve,
                    signingWith: person.signingKey
                ).wire)
        }
        let result = try await submit(item, as: own)
        #expect(result.error == "")
        #expect(result.receipt.refused == "")
    }

    func item(
        _ command: WirePeopleCommand, stamped isStamped: Bool, version: UInt32 = 1
    ) throws -> WireSubmitItem {
        var item = try stamped(
            Wire.encode(command), of: "people", version: version, by: wallet.person,
            wallet.defaultKey)
        if !isStamped { item.stamps = [] }
        return item
    }

    /// A command that names an author, with a stamp by a key.
    func stamped(
        _ command: [UInt8], of contract: String, version: UInt32 = 1, by author: Identifier,
        _ key: WalletKey
    ) throws -> WireSubmitItem {
        var random = SystemRandomNumberGenerator()
        let intent = Intent(
            network: node.identity.genesis.digest, channel: CairnNode.channel, author: author,
            notBeforeMs: clock() - 60_000, notAfterMs: clock() + 60_000,
            nonce: Identifier(using: &random), contract: contract, contractVersion: version,
            command: command
        ).bytes
        var item = WireSubmitItem()
        item.intent = intent.field
        item.stamps = [
            try EStamp(
                intent: Intent.id(of: intent), purpose: .author, signingWith: key.signingKey
            ).wire
        ]
        return item
    }

    func submit(_ item: WireSubmitItem, as credential: Credential) async throws -> WireSubmitResult
    {
        var request = WireSubmitRequest()
        request.items = [item]
        let answer = try await send(
            "POST", "/api/v1/ledger/main/transactions", as: credential,
            headers: [("content-type", "application/x-protobuf")], body: Wire.encode(request))
        let response = try Wire.decode(
            WireSubmitResponse.self, from: answer.body, what: "response", limitBytes: 1 << 20)
        return try #require(response.results.first)
    }
}
