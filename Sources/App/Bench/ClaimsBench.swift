import CairnKit
import LocalEtcd

/// Claims from a provider to an insurer, in a network of three member processes.
///
/// Each claim has two lines and cites a visit. It counts once the insurer's rules have approved it
/// under a signed policy, and the provider has stored the ClaimResponse.
enum ClaimsBench {
    /// The number of policies: as many as one guardian may sign at once.
    private static let policies = 200
    /// One for each policy, since decisions on a policy are made in turn.
    private static let connections = policies
    /// Requests at once while policies are signed, so that they share blocks.
    private static let setupConnections = 32
    private static let plan = """
        {"id":"bench","currency":"USD","deductible":"200.00","annualLimit":"1000000.00",\
        "copayment":{"percent":20},"services":[{"code":"99213","tariff":"110.00"}]}
        """

    static func run(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        do {
            return try await BenchNetwork.with(folder: folder.path + "/members", etcd: nil) {
                try await measure($0.members, seconds: seconds, folder: folder)
            }
        } catch let error as LocalProcessError {
            throw CommandFailure(.server, "cannot-start", error.message, hint: error.hint)
        }
    }

    private static func measure(_ members: [BenchMember], seconds: Int, folder: BenchFolder)
        async throws -> BenchResult
    {
        let insurer = members[0]
        let provider = members[1]
        try await insure(at: insurer, patientsOf: provider, members)
        let token = try await provider.withClient { try await $0.token().token }
        let requests = PreparedRequests(
            server: provider.address, token: token, headers: [("Content-Type", "application/json")])
        let name = try id(of: insurer).description
        let bound = try await send(requests, to: "/fhir/Claim", name, seconds: max(1, seconds / 4))
        let before = members.map { ProcessUsage.processorSeconds($0.process.id) }
        let claims = try await send(requests, to: "/fhir/Claim/$submit", name, seconds: seconds)
        let details = zip(["insurer", "provider", "third"], zip(members, before)).map {
            name, used in
            BenchResult.Detail(
                name: name + "_cpu_ms", words: "processor time of the \(name) member:",
                value: 1_000 * (ProcessUsage.processorSeconds(used.0.process.id) - used.1)
                    / Double(max(1, claims.done)), unit: "ms per claim")
        }
        return BenchResult(
            name: "claims", claims, unit: "claims/s", bound: bound.perSecond,
            boundName: "storing the Claim", fsyncP99Ms: folder.fsyncP99(), details: details)
    }

    private static func id(of member: BenchMember) throws -> Identifier {
        guard let id = member.wallet.member else {
            throw CommandFailure(
                .server, "cannot-start", "a wallet names no member", hint: "run it again")
        }
        return id
    }

    /// Registers patients with a visit each, and has their policies signed.
    private static func insure(
        at insurer: BenchMember, patientsOf provider: BenchMember, _ members: [BenchMember]
    ) async throws {
        let insurerID = try id(of: insurer)
        let providerID = try id(of: provider)
        let guardian = try Wallet(
            network: provider.wallet.network, person: Fresh.identifier(),
            member: provider.wallet.member, label: "guardian", server: nil,
            keys: [WalletKey.generate()])
        try await insurer.withClient { try await $0.grant(.insurerOfficer, to: insurer.wallet) }
        let enrol = PeopleCommand.enrol(
            person: guardian.person, member: providerID,
            keys: [try guardian.defaultKey.signingKey.publicKey()], roles: [Role.guardian.rawValue])
        _ = try await provider.withClient {
            try await $0.submit(
                enrol.bytes, to: "people", version: enrol.version, provider.wallet, channel: "main")
        }
        _ = try await insurer.withClient { try await post($0, "/api/v1/insurance-plans", plan) }
        try await BenchNetwork.settle(members)
        let signings = try await wide(provider, provider.wallet) { client in
            _ = try await post(client, "/fhir", patients(of: guardian.person))
            return try await each(Array(0..<policies)) {
                try await post(
                    client, "/api/v1/policies",
                    #"{"patient":"p\#($0)","insurer":"\#(insurerID)","#
                        + #""plan":"bench","start":"1900-01-01"}"#)
            }
        }
        _ = try await wide(insurer, insurer.wallet) { client in
            try await each(signings) {
                try await post(client, "/api/v1/policies/\($0["id"]?.string ?? "")/issue", "{}")
            }
        }
        _ = try await wide(provider, guardian) { client in
            try await each(signings) {
                try await client.submit(
                    Hex.decode($0["signCommand"]?.string ?? "") ?? [], to: "claims", guardian,
                    channel: "main")
            }
        }
        try await BenchNetwork.settle(members)
    }

    private static func wide<Result: Sendable>(
        _ member: BenchMember, _ wallet: Wallet, _ body: (CairnHTTPClient) async throws -> Result
    ) async throws -> Result {
        try await CairnHTTPClient.with(
            server: member.address, credentials: .wallet(wallet), connections: setupConnections,
            body: body)
    }

    /// Runs `body` for each item, at most `setupConnections` at a time.
    private static func each<Item: Sendable, Result: Sendable>(
        _ items: [Item], _ body: @escaping @Sendable (Item) async throws -> Result
    ) async throws -> [Result] {
        try await withThrowingTaskGroup(of: Result.self) { group in
            var results = [Result]()
            for (place, item) in items.enumerated() {
                if place >= setupConnections, let result = try await group.next() {
                    results.append(result)
                }
                group.addTask { try await body(item) }
            }
            for try await result in group { results.append(result) }
            return results
        }
    }

    private static func post(_ client: CairnHTTPClient, _ target: String, _ body: String)
        async throws -> JSONView
    {
        try await client.answer(to: .untyped(.json(.post, target, Array(body.utf8))))
    }

    private static func patients(of guardian: Identifier) -> String {
        let role = JSONObject.concept("http://terminology.hl7.org/CodeSystem/v3-RoleCode", "GUARD")
        let entries = (0..<policies).flatMap { number -> [JSONObject] in
            let id = "p\(number)"
            let subject = JSONObject.reference("Patient/p\(number)")
            let patient = JSONObject([
                "name": [JSONObject(["family": "Patient \(number)"])], "birthDate": "1900-01-01",
            ])
            let encounter = JSONObject([
                "status": "in-progress", "class": JSONObject(["code": "AMB"]), "subject": subject,
                "period": JSONObject(["start": "1900-01-01"]),
            ])
            let related = JSONObject([
                "identifier": [JSONObject.identifier("urn:cairn:person", "\(guardian)")],
                "patient": subject, "period": JSONObject(["end": "2999-01-01"]),
                "relationship": [role],
            ])
            return [
                .putting("Patient", id: id, patient), .putting("Encounter", id: id, encounter),
                .putting("RelatedPerson", id: id, related),
            ]
        }
        return String(decoding: JSONObject.transaction(entries).bytes, as: UTF8.self)
    }

    /// Builds a Claim. Each pass over all patients uses another service date.
    private static func claim(_ number: Int, to insurer: String) -> String {
        let patient = number % policies
        let date = CivilDate(dayNumber: number / policies)
        let items = [("99213", "125.00"), ("85025", "31.50")].enumerated().map { place, item in
            """
            {"sequence":\(place + 1),"productOrService":{"coding":[{"system":\
            "http://www.ama-assn.org/go/cpt","code":"\(item.0)"}]},"servicedDate":"\(date)",\
            "net":{"value":\(item.1),"currency":"USD"},\
            "encounter":[{"reference":"Encounter/p\(patient)"}]}
            """
        }
        return """
            {"resourceType":"Claim","status":"active","use":"claim","type":{"coding":[{"system":\
            "http://terminology.hl7.org/CodeSystem/claim-type","code":"professional"}]},\
            "patient":{"reference":"Patient/p\(patient)"},"created":"\(date)","insurer":{\
            "identifier":{"system":"urn:cairn:member","value":"\(insurer)"}},\
            "provider":{"display":"Clinic"},"priority":{"coding":[{"code":"normal"}]},\
            "insurance":[{"sequence":1,"focal":true,"coverage":{"display":"bench"}}],\
            "item":[\(items.joined(separator: ","))],"total":{"value":156.50,"currency":"USD"}}
            """
    }

    private static func send(
        _ requests: PreparedRequests, to target: String, _ insurer: String, seconds: Int
    ) async throws -> Measured {
        try await requests.measure(connections: connections, for: .seconds(seconds)) { number in
            .init(target, body: Array(claim(number, to: insurer).utf8))
        } check: { answer in
            let words = try JSONDocument(parsing: answer.body).root["disposition"]?.string
            guard answer.status == 201 || words?.hasPrefix("Approved") == true else {
                throw CommandFailure.failedRun(
                    "a claim was not approved: \(words ?? "status \(answer.status)")",
                    code: "not-approved")
            }
        }
    }
}
