import FHIR
package import LedgerCore
import NodeSupport
import SearchIndex

/// Internal index entries for when participants leave a care team.
enum LeavingMark {
    private static let parameter = "cairn-leaves"
    private static let type = "CareTeam"

    static func entries(of resource: JSONView) -> [SearchEntry] {
        guard resource["resourceType"]?.string == type, let places = CareParticipant.places[type]
        else {
            return []
        }
        return CareParticipant.all(in: resource, places).filter { $0.value != .max }
            .map { (name: $0.text, end: TimeText.text($1)) }.sorted { $0.name < $1.name }
            .map { name, end in
                SearchEntry(parameter, .token(system: end, code: name))
            }
    }

    /// The participants who left before a given time, as `Type/id`.
    fileprivate static func names(in entries: [SearchEntry], atMs ms: Int64) -> [String] {
        entries.compactMap { entry in
            guard entry.parameter == parameter, case .token(let end?, let name) = entry.value,
                end < TimeText.text(ms)
            else { return nil }
            return name
        }
    }
}

extension RecordIndex {
    /// Whether a person is in one of this member's care teams at a given time. The team must be in
    /// force and name them, as a Practitioner or through a PractitionerRole that they hold.
    package func isMember(_ person: Identifier, ofTeam team: Identifier, atMs ms: Int64) throws
        -> Bool
    {
        try participants(ofTeam: team, atMs: ms).contains {
            try people(behind: $0, atMs: ms).contains(person)
        }
    }

    /// A care team's participants at a given time, as `Type/id`; none if it is not in force.
    package func participants(ofTeam team: Identifier, atMs ms: Int64) throws -> [String] {
        guard let found = try found(record: team), found.row.type == "CareTeam",
            !found.row.deleted, found.data.share == nil
        else { return [] }
        let entries = try ask { try $0.entries(team) }
        let isInForce = entries.allSatisfy { entry in
            switch (entry.parameter, entry.value) {
            case ("status", .token(_, let code)): code == "active"
            case ("date", .date(let lowMs, let highMs, _)): lowMs <= ms && ms <= highMs
            default: true
            }
        }
        guard isInForce else { return [] }
        let former = LeavingMark.names(in: entries, atMs: ms)
        return entries.compactMap { entry in
            guard entry.parameter == "participant",
                case .reference(let type?, let id) = entry.value,
                !former.contains("\(type)/\(id)")
            else { return nil }
            return "\(type)/\(id)"
        }
    }
}
