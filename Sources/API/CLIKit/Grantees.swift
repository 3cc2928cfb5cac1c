import ClientKit
import FHIR
package import LedgerCore
import RecordStore

/// A directory entry that `--for` can name: a member, a person or a care team.
package struct Grantee: Sendable {
    /// As `--for` takes it.
    package let text: String
    /// Their id on the ledger.
    package let id: Identifier
    package let name: String
    /// The member to which the grantee belongs.
    package let member: Identifier
    /// Descriptions: a person's roles and attested attributes, or a team's size.
    package let words: [String]

    /// `nil` where the resource is not as the directory writes it.
    init?(_ resource: JSONView) {
        let type = resource.resourceType
        let organization =
            resource.reference("organization") ?? resource.reference("managingOrganization")
        let reference = organization?.literal?.split(separator: "/").last
        guard let id = resource["id"]?.string.flatMap({ Identifier(hex: $0) }),
            let member = type == "Organization"
                ? id : reference.flatMap({ Identifier(hex: String($0)) })
        else { return nil }
        self.id = id
        self.member = member
        let place = organization?.display ?? "\(member)"
        switch type {
        case "Organization":
            name = resource["name"]?.string ?? ""
            text = name
            words = ["member"]
        case "PractitionerRole":
            name = resource["practitioner"]?["display"]?.string ?? "no name here"
            text = "person:\(id)@\(place)"
            words = ["code", "specialty"].flatMap { element in
                resource.items(element).compactMap { $0["text"]?.string ?? $0.code }
            }
        case "CareTeam":
            name = resource["name"]?.string ?? "no name"
            text = "team:\(id)@\(place)"
            words = ["team of \(resource.items("participant").count)"]
        default: return nil
        }
    }

    package var line: String { "\(text)  \(name)  \(words.joined(separator: ", "))" }
}

extension CairnHTTPClient {
    /// Lists members, active practitioners and active care teams from the server's directory.
    package func grantees(
        _ queries: [String] = [
            "Organization?", "PractitionerRole?active=true&", "CareTeam?status=active&",
        ]
    ) async throws -> [Grantee] {
        var found: [Grantee] = []
        for query in queries {
            var target: String? = "/directory/\(query)_count=1000"
            while let page = target {
                let answer = try await send(
                    ClientRequest(
                        .get, RequestTarget.encoded(page),
                        headers: [("Accept", "application/fhir+json")]))
                let root = try JSONDocument(parsing: answer.body).root
                let entries = root["entry"]?.elements.map { $0 } ?? []
                found += entries.compactMap { $0["resource"].flatMap(Grantee.init) }
                let next = RequestTarget.nextPage(of: root, prefix: server.path)
                target = next == page ? nil : next
            }
        }
        return found
    }

    /// The one person or care team that matches a partial name.
    ///
    /// - Parameter member: the member to search; `nil` for all, preferring the caller's.
    package func grantee(
        named name: String, isTeam: Bool, at member: Identifier?
    ) async throws -> Grantee {
        let all = try await grantees(
            [isTeam ? "CareTeam?status=active&" : "PractitionerRole?active=true&"])
        let named = all.filter {
            TextSearch.finds(name, in: $0.name) && (member == nil || $0.member == member)
        }
        let own = member == nil && named.count > 1 ? try await ownMember() : nil
        let here = named.filter { $0.member == own }
        let found = here.isEmpty ? named : here
        guard found.count == 1 else {
            throw CommandFailure.usage(
                found.isEmpty
                    ? "the directory has no entry matching \(name)"
                    : "\(name) matches several entries",
                hint: found.isEmpty
                    ? "`cairn directory` lists all entries"
                    : "specify one of: "
                        + found.map { "\($0.text) (\($0.name))" }.joined(separator: ", "))
        }
        return found[0]
    }

    /// The caller's member.
    package func ownMember() async throws -> Identifier {
        let answer = try await send(ClientRequest(.get, "/api/v1/people/me"))
        let root = try JSONDocument(parsing: answer.body).root
        guard let member = root["member"]?.string.flatMap({ Identifier(hex: $0) }) else {
            throw ClientError.unexpected(what: "it contains no member id")
        }
        return member
    }
}
