import CairnKit
import DocumentExchangeParser

/// References from a submission to registered documents.
extension Submission {
    /// Checks the targets of a document's `relatesTo`, and supersedes those that it replaces.
    mutating func relate(_ place: Int) async throws {
        var relations: [JSONObject] = []
        for relation in entries[place].resource?.items("relatesTo") ?? [] {
            let replaces = relation["code"]?.string == "replaces"
            if let link = relation["target"]?["reference"]?.string,
                let other = self.place(of: link), entries[other].method == "POST",
                entries[other].isWritten, other != place
            {
                if replaces { try set(["status": "superseded"], at: other) }
                relations.append(JSONObject(copying: relation))
                continue
            }
            let target = try await document(relation["target"])
            guard target.status == "current" else {
                throw RegistryError(
                    .deprecated, "The related document is deprecated.", at: target.entryUUID)
            }
            if replaces { try await supersede(target) }
            let reference = JSONObject.reference(target.row.reference)
            relations.append(relation.setting(["target": reference]))
        }
        try set(["relatesTo": relations], at: place)
    }

    /// Checks the registered members of a SubmissionSet, and resolves those named by entryUUID.
    mutating func resolveMembers(of set: Int) async throws {
        var members: [JSONObject] = []
        for member in entries[set].resource?.items("entry") ?? [] {
            var item = member["item"]
            if item?["reference"] == nil {
                item = try JSONObject.reference(try await document(item).row.reference).parsed()
            } else if let link = item?["reference"]?.string, place(of: link) == nil,
                ReferenceTarget(link).typeName == Registry.document
            {
                _ = try await document(item)
            }
            members.append(member.setting(["item": item]))
        }
        try self.set(["entry": members], at: set)
    }

    /// Its addenda and transformations go with a replaced document (ITI TF-3, 4.2.2.2.3).
    private mutating func supersede(_ target: Registered) async throws {
        guard !target.isCopy else {
            throw RegistryError(
                .registryMetadata, "Only the member that keeps a document can replace it.",
                at: target.entryUUID)
        }
        let reference = target.row.reference
        let dependent = try await registry.search(
            Registry.document, [("relatesto", reference), ("status", "current")]
        ).filter { other in
            !other.isCopy
                && other.json.items("relatesTo").contains {
                    $0["target"]?["reference"]?.string == reference
                        && ["appends", "transforms"].contains($0["code"]?.string)
                }
        }
        for old in [target] + dependent {
            // An MHD sender supersedes it by an entry of its own, and a transaction may change a
            // resource only once.
            let isChanged = entries.contains {
                let isByQuery = $0.url.hasPrefix(Registry.document + "?")
                return $0.url == old.row.reference || isByQuery && old.row.reference == reference
            }
            if !isChanged { try update(old, ["status": "superseded"]) }
        }
    }

    private func document(_ reference: JSONView?) async throws -> Registered {
        let link = reference?["reference"]?.string
        let name = OID.uniqueID(reference?["identifier"])
        let updated = place(of: link).map { entries[$0].existing?.reference ?? entries[$0].url }
        var found = try await registry.open(updated ?? link)
        if found == nil, let name {
            found = try await registry.find(Registry.document, entryUUID: name)
        }
        if found == nil, let name {
            found = try await registry.find(Registry.document, uniqueID: name).first
        }
        guard let found, found.row.type == Registry.document else {
            throw RegistryError(
                .unresolvedReference, "No registered document has this id.", at: link ?? name)
        }
        try requirePatient(of: found)
        return found
    }
}
