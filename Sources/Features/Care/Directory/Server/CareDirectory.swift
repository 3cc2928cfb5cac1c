package import CairnKit

/// The directory of possible recipients of records, as FHIR resources: members, their nodes, people
/// and care teams.
///
/// It is derived from the ledger and rebuilt when the ledger changes. The names of people and teams
/// come from this member's records and from other members' listings. Patients and their
/// representatives are not included.
package struct CareDirectory: Sendable {
    /// The resource types in the directory.
    package static let types = [
        "CareTeam", "Endpoint", "Organization", "Practitioner", "PractitionerRole",
    ]

    /// One resource, by its id on the ledger.
    package struct Entry: Sendable {
        package let type: String
        package let id: String
        package let json: [UInt8]

        var reference: String { "\(type)/\(id)" }
    }

    /// A resource that still lacks the time of its last change.
    struct Draft {
        let type: String
        let id: Identifier
        var json: JSONObject

        /// - Parameter system: the system of the identifier by which a consent names the resource.
        init(
            _ type: String, _ id: Identifier, _ system: String,
            _ members: KeyValuePairs<String, (any JSONWritable)?>
        ) {
            self.type = type
            self.id = id
            let identified = JSONObject(["identifier": [JSONObject.identifier(system, "\(id)")]])
            json = .resource(type, id: "\(id)", identified.adding(members))
        }

        /// The hash that `EntryTimes` stores. It leaves out the closing brace, as stored ones do.
        var content: Digest { Digest.sha256(Array(json.bytes.dropLast())) }

        func finish(changed: String) -> Entry {
            let whole = json.adding(["meta": JSONObject(["lastUpdated": changed])])
            return Entry(type: type, id: "\(id)", json: whole.bytes)
        }
    }

    /// Where HL7's code systems are.
    private static let codes = "http://terminology.hl7.org/CodeSystem/"

    /// What a search found, in the order asked for.
    package struct Page: Sendable {
        package let entries: [Entry]
        /// What `_include` and `_revinclude` add.
        package let included: [Entry]
        /// `nil` if no total was requested.
        package let total: Int?
        package let nextCursor: String?
        /// Any later change has this timestamp or a later one, in milliseconds since 1970.
        package let timeMs: UInt64
    }

    let records: Records
    let listings: Listings
    /// This node.
    let node: Identifier

    /// All entries of a type, including people and teams that have left since an earlier query.
    func entries(_ type: String) async throws -> [Draft] {
        switch type {
        case "CareTeam":
            try await teamsAndFormer().map { [names = try memberNames()] in entry($0, names) }
        case "Endpoint": try endpoints()
        case "Organization": try organizations()
        case "Practitioner": try colleagues(and: earlierColleagues()).map(practitioner)
        case "PractitionerRole": try roles()
        default: []
        }
    }

    private var peers: PeerDirectory { PeerDirectory(state: records.state) }

    /// The members' names, by id.
    func memberNames() throws -> [Identifier: String] {
        Dictionary(try peers.members().map { ($0.id, $0.name) }) { first, _ in first }
    }

    private func organizations() throws -> [Draft] {
        let nodes = try peers.nodes().filter { !$0.isRetired }
        return try peers.members().map { member in
            let endpoints = nodes.filter { $0.member == member.id }
            let address = JSONObject(["country": member.jurisdiction])
            return Draft(
                "Organization", member.id, "urn:cairn:member",
                [
                    "active": member.until == nil, "name": member.name,
                    // mCSD requires a type. The ledger does not distinguish hospitals from
                    // laboratories.
                    "type": [JSONObject.concept("urn:cairn:organization", "member")],
                    "address": address.isEmptyJSON ? nil : [address],
                    "endpoint": endpoints.map { JSONObject.reference("Endpoint/\($0.id)") },
                ])
        }
    }

    /// One Endpoint per node. The ledger has no addresses, so another member's node publishes its
    /// own. A node that publishes none gets a URN and is reached through sharing. This node's
    /// address is added for each caller.
    private func endpoints() throws -> [Draft] {
        let names = try memberNames()
        let listed = try listings.others()
        return try peers.nodes().map { found in
            let isOwn = found.id == node
            let said = listed[found.member].flatMap { $0.node == found.id ? $0.address : nil }
            let connection: JSONObject =
                isOwn || said != nil
                ? .coding(Self.codes + "endpoint-connection-type", "hl7-fhir-rest")
                : .coding("urn:cairn:connection", "share")
            return Draft(
                "Endpoint", found.id, "urn:cairn:node",
                [
                    "status": found.isRetired ? "off" : "active", "connectionType": connection,
                    "managingOrganization": organization(found.member, names),
                    "payloadType": [
                        JSONObject.concept(Self.codes + "endpoint-payload-type", "any")
                    ],
                    "address": isOwn ? nil : said ?? "urn:cairn:node:\(found.id)",
                ])
        }
    }

    /// A Reference to a member.
    func organization(_ member: Identifier, _ names: [Identifier: String]) -> JSONObject {
        .reference("Organization/\(member)", display: names[member])
    }
}

extension AccessControl {
    /// The directory of possible recipients of records.
    package var careDirectory: CareDirectory {
        CareDirectory(records: records, listings: listings, node: identity.node)
    }
}
