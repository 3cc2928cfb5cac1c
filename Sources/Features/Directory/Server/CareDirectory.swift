package import AccessPolicy
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

/// Whom records can be given to, as FHIR has them: members, their nodes, people and care teams.
///
/// It says what the ledger says, and is made anew once that changed. What people and teams are
/// called comes from this member's records, and from what others list. Patients, and who speaks for
/// them, are not in it.
package struct CareDirectory: Sendable {
    /// What it has.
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

    /// What a search found, in the order asked for.
    package struct Page: Sendable {
        package let entries: [Entry]
        /// What `_include` and `_revinclude` add.
        package let included: [Entry]
        /// `nil` where it was not wanted.
        package let total: Int?
        package let nextCursor: String?
        /// What changed since has this time or a later one, in milliseconds since 1970.
        package let timeMs: UInt64
    }

    let records: Records
    let listings: Listings
    /// This node.
    let node: Identifier

    /// All entries of a type, with those who left since somebody asked.
    func entries(_ type: String) async throws -> [DirectoryWriter] {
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

    /// What members are called.
    func memberNames() throws -> [Identifier: String] {
        Dictionary(try peers.members().map { ($0.id, $0.name) }) { first, _ in first }
    }

    private func organizations() throws -> [DirectoryWriter] {
        let nodes = try peers.nodes().filter { !$0.isRetired }
        return try peers.members().map { member in
            var entry = DirectoryWriter("Organization", member.id, "urn:cairn:member")
            entry.flag("active", member.until == nil)
            entry.text("name", member.name)
            // mCSD asks for one. The ledger does not know hospitals from laboratories.
            entry.concepts("type", "urn:cairn:organization", ["member"])
            if !member.jurisdiction.isEmpty {
                entry.list("address", [member.jurisdiction]) { entry, country in
                    entry.object { $0.text("country", country) }
                }
            }
            entry.list("endpoint", nodes.filter { $0.member == member.id }) { entry, node in
                entry.reference("Endpoint", node.id)
            }
            return entry
        }
    }

    /// The ledger has no addresses: another member's node says its own. One that does not is named,
    /// and reached by sharing with it. The one of this node is added for who asks.
    private func endpoints() throws -> [DirectoryWriter] {
        let names = try memberNames()
        let listed = try listings.others()
        return try peers.nodes().map { found in
            let isOwn = found.id == node
            let said = listed[found.member].flatMap { $0.node == found.id ? $0.address : nil }
            var entry = DirectoryWriter("Endpoint", found.id, "urn:cairn:node")
            entry.text("status", found.isRetired ? "off" : "active")
            entry.key("connectionType")
            if isOwn || said != nil {
                entry.coding(DirectoryWriter.codes + "endpoint-connection-type", "hl7-fhir-rest")
            } else {
                entry.coding("urn:cairn:connection", "share")
            }
            entry.key("managingOrganization")
            entry.reference("Organization", found.member, names[found.member])
            entry.concepts("payloadType", DirectoryWriter.codes + "endpoint-payload-type", ["any"])
            if !isOwn { entry.text("address", said ?? "urn:cairn:node:\(found.id)") }
            return entry
        }
    }
}

extension AccessControl {
    /// Whom records can be given to.
    package var careDirectory: CareDirectory {
        CareDirectory(records: records, listings: listings, node: identity.node)
    }
}
