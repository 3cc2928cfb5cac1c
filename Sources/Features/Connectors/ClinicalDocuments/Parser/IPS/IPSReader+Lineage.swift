import FHIR

/// What a summary says about earlier ones.
extension IPSReader {
    mutating func readLineage(identifier: JSONValue?) {
        let composition = entries[0].resource
        for party in [composition["custodian"]].compactMap({ $0 })
            + (composition["author"]?.items ?? [])
        {
            var found = target(party, from: 0)
            if let place = found,
                let owner = entries[place].resource["organization"]
                    ?? entries[place].resource["owner"]
            {
                found = target(owner, from: place) ?? place
            }
            let entry = found.map { entries[$0] }
            // Many senders run the same software.
            let name =
                entry?.resource.type == "Device" ? nil : entry?.label ?? party["display"]?.string
            document.lineage.identifySender(
                entry?.resource["identifier"]?.items ?? [party["identifier"]].compactMap { $0 },
                name: name)
        }
        let addresses = [entries[0].fullURL, entries[0].ownReference].compactMap { $0 }
        document.lineage.ids =
            [identifier, composition["identifier"]].compactMap(DocumentLineage.name)
            + addresses.map(DocumentLineage.digest)
        for relation in composition["relatesTo"]?.items ?? []
        where relation["code"]?.string == "replaces" {
            let link = relation["targetReference"]
            document.parents += [relation["targetIdentifier"], link?["identifier"]].compactMap {
                $0
            }
            guard let address = link?["reference"]?.string else { continue }
            let parts = address.split(separator: "/", omittingEmptySubsequences: false).prefix {
                $0 != "_history"
            }
            document.lineage.parents.append(DocumentLineage.digest(parts.joined(separator: "/")))
        }
        if composition["relatesTo"]?.items.contains(where: { $0["code"]?.string == "appends" })
            == true
        {
            document.markAsAddendum()
        } else if composition["status"]?.string == "amended", let own = composition["identifier"] {
            // This identifier is the same in all versions.
            document.parents.append(own)
        }
    }

    /// - Parameter positions: of the stored entries among the document's resources.
    mutating func readLists(_ positions: [Int: Int]) {
        func members(_ section: JSONValue) -> [JSONValue] {
            (section["entry"]?.items ?? []) + (section["section"]?.items ?? []).flatMap(members)
        }
        for section in entries[0].resource["section"]?.items ?? [] {
            guard
                let type = section["code"]?.codes.compactMap({ DocumentLineage.listTypes[$0] })
                    .first,
                section["focus"] == nil
            else { continue }
            let places = members(section).map { target($0, from: 0).flatMap { positions[$0] } }
            let stored = places.compactMap { $0 }
            let isStated =
                stored.contains { document.resources[$0].type == type }
                || section["emptyReason"]?.codes.contains("nilknown") == true
            if stored.count < places.count { document.hasUnreadEntries = true }
            document.list(
                type, stored,
                isWhole: isStated && stored.count == places.count
                    && section["mode"]?.string != "changes")
        }
    }

    private func target(_ reference: JSONValue, from source: Int) -> Int? {
        reference["reference"]?.string.flatMap { index.resolve($0, from: entries[source]) }
    }
}
