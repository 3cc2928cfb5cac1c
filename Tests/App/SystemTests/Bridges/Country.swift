import Foundation
import LocalEtcd
import Testing

/// A network of real processes behind a proxy. Its first member prescribes and dispenses.
struct Country: Sendable {
    private static let medicine = "Amoxicillin 500 mg capsule"

    let name: String
    let network: EtcdNetwork
    let proxy: BridgeProxy
    let pharmacist: HTTPClient

    var first: MemberNode { network.members[0] }

    init(_ name: String, members count: Int, onEtcd: Bool) async throws {
        self.name = name
        if onEtcd {
            network = try await EtcdNetwork(members: count, etcdCount: 1)
        } else {
            network = try await Self.orderedLocally(members: count)
        }
        let first = network.members[0]
        let wallet = network.folder.path + "/pharmacist.wallet"
        proxy = try BridgeProxy(before: first.url)
        _ = try await first.output(["wallet", "new", "--out", wallet])
        _ = try await first.output(
            ["person", "enrol", "--wallet-public", wallet, "--role", "pharmacist"])
        pharmacist = HTTPClient(
            url: first.url, token: try await first.output(["token", "--wallet", wallet]))
    }

    private static func orderedLocally(members count: Int) async throws -> EtcdNetwork {
        let folder = try TempFolder("country")
        let members = try EtcdNetwork.names.prefix(count).map {
            try MemberNode(
                name: $0,
                .init(
                    data: "\(folder.path)/\($0)", port: Network.freePort(),
                    peerPort: Network.freePort()))
        }
        let unused = try LocalEtcd(folder: folder.path + "/etcd", count: 1)
        let network = EtcdNetwork(folder: folder, etcd: unused, members: members)
        try await members[0].start(["--member", members[0].name])
        for index in members.indices.dropFirst() {
            try await network.admit(members[index], by: Array(members[..<index]))
        }
        return network
    }

    /// Writes a file of keys as it may come out of a mail, and returns its path.
    func keyFile(_ given: String? = nil) async throws -> String {
        let keys = if let given { given } else { try await first.output(["network", "keys"]) }
        let name = "\(UUID()).keys"
        try network.folder.write(
            Data((keys + "\n\n").replacing("\n", with: " \r\n").utf8), to: name)
        return "\(network.folder.path)/\(name)"
    }

    /// Has all members vote for a `cairn bridge` command.
    func vote(_ arguments: String...) async throws {
        try await network.decide(["bridge"] + arguments, by: network.members)
    }

    /// Waits until a field of the bridge to another country contains a text.
    func wait(for other: Country, _ field: String, _ text: String) async throws {
        try await Network.eventually("\(name): \(field) is \(text)", seconds: 120) {
            let list = try await first.client().get("/api/v1/bridges")
            let bridge = (list.object["bridges"] as? [[String: Any]])?
                .first { $0["name"] as? String == other.name }
            return ("<\(bridge?[field] ?? "")>".contains(text), "\(list)\n\(network.logs)")
        }
    }

    /// Waits until the bridge is open, and trusts exactly the other's present keys.
    func follow(_ other: Country) async throws {
        let own = try await other.first.client().get("/api/v1/bridges").object["fingerprint"]
        try await wait(for: other, "fingerprint", #require(own as? String))
        try await wait(for: other, "status", "open")
    }

    /// Returns the token of a prescription for a new patient.
    func prescribe() async throws -> String {
        let doctor = try await first.client()
        let id = UUID().uuidString
        let order = """
            "status":"active","intent":"order","subject":{"reference":"Patient/\(id)"},\
            "medicationCodeableConcept":{"text":"\(Self.medicine)"},\
            "dispenseRequest":{"quantity":{"value":30}}
            """
        for (type, rest) in [
            ("Patient", #""birthDate":"1950-01-01""#), ("MedicationRequest", order),
        ] {
            let body = #"{"resourceType":"\#(type)","id":"\#(id)",\#(rest)}"#
            let stored = try await doctor.send("PUT", "/fhir/\(type)/\(id)", Data(body.utf8))
            try #require(stored.status == 201, "\(stored)")
        }
        let issued = try await Self.post(
            "prescriptions/token", ["prescription": "MedicationRequest/\(id)"], as: doctor)
        return try #require(issued.object["token"] as? String, "\(issued)")
    }

    /// Dispenses all of one of this country's prescriptions.
    func dispense(_ token: String) async throws -> HTTPAnswer {
        try await Self.post(
            "prescriptions/dispense", ["token": token, "quantity": "30"], as: pharmacist)
    }

    /// Dispenses all of a visitor's prescription, if its lock is proved in so many seconds.
    func dispense(_ token: String, from other: Country, wait: Int = 25) async throws -> HTTPAnswer {
        try await Self.post(
            "cross-border/dispenses",
            [
                "token": token, "quantity": "30", "product": Self.medicine, "wait": wait,
                "bridge": other.name,
            ], as: pharmacist)
    }

    func isLocked(_ token: String) async throws -> Bool {
        let status = try await Self.post("prescriptions/status", ["token": token], as: pharmacist)
        try #require(status.status == 200, "\(status)")
        return status.object["unconfirmed"] != nil
    }

    /// The ids of what was dispensed to visitors, according to the ledger.
    func dispensedToVisitors() async throws -> Set<String> {
        let list = try await pharmacist.get("/api/v1/cross-border/dispenses")
        let all = try #require(list.object["dispenses"] as? [[String: Any]], "\(list)")
        return Set(
            all.filter { $0["state"] as? String == "dispensed" }.compactMap { $0["id"] as? String })
    }

    static func post(_ path: String, _ json: [String: Any], as client: HTTPClient) async throws
        -> HTTPAnswer
    {
        try await client.send(
            "POST", "/api/v1/" + path, JSONSerialization.data(withJSONObject: json),
            type: "application/json")
    }
}
