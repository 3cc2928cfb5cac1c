import FHIR

/// An entry of a document Bundle.
struct IPSEntry {
    let fullURL: String?
    let resource: JSONValue
    /// The texts of its literal references, and of its URLs.
    private(set) var references: Set<String> = []
    private(set) var urls: Set<String> = []

    init(_ entry: JSONView) {
        fullURL = entry["fullUrl"]?.string
        resource = entry["resource"].map(JSONValue.init(copying:)) ?? JSONValue.element([:])
        for found in entry["resource"].map(ReferenceFinder.references(in:)) ?? [] {
            if found.kind == .reference {
                references.insert(found.text)
            } else {
                urls.insert(found.text)
            }
        }
    }

    /// `Type/id` by the resource's id, or else by its UUID in the Bundle.
    var ownReference: String? {
        let scheme = "urn:uuid:"
        let uuid = fullURL.flatMap {
            $0.hasPrefix(scheme) ? String($0.dropFirst(scheme.count)) : nil
        }
        return (resource["id"]?.string ?? uuid).map { "\(resource.type)/\($0)" }
    }

    /// The resource without what belongs to the server that it came from.
    var content: JSONValue {
        var content = resource
        let meta = resource["meta"]
        content.set("id", nil)
        // A sender may raise the sensitivity of a resource, but not lower it.
        let labels = meta?["security"]?.items.filter { $0["code"]?.string != "DECLASSIFYLABEL" }
        content.set("meta", JSONValue.element(["profile": meta?["profile"], "security": labels]))
        return content
    }

    /// A name for a Medication, with its code's display if the two have no word in common.
    func coded(_ name: String) -> String {
        func words(_ text: String) -> Set<Substring> {
            Set(text.lowercased().split { !$0.isLetter }.filter { $0.count > 3 })
                .subtracting(["oral", "tablet", "tablets", "capsule", "solution"])
        }
        let displays = resource["code"]?["coding"]?.items.compactMap { $0["display"]?.string } ?? []
        guard resource.type == "Medication", let display = displays.first,
            displays.allSatisfy({ $0 != name && words($0).isDisjoint(with: words(name)) })
        else { return name }
        return "\(display) (text: \(name))"
    }

    /// What it is called.
    var label: String? {
        if let name = resource["name"]?.items.first {
            let parts =
                (name["prefix"]?.items ?? []) + (name["given"]?.items ?? []) + [name["family"]]
            return name["text"]?.string ?? parts.compactMap { $0?.string }.joined(separator: " ")
        }
        guard resource.type != "PractitionerRole" else { return nil }
        return resource["name"]?.string
            ?? ["code", "vaccineCode", "medicationCodeableConcept"].lazy.compactMap {
                resource[$0]?.label
            }.first
    }
}

/// Resolves references within a Bundle (https://hl7.org/fhir/R4/bundle.html#references).
struct BundleIndex {
    /// By `fullUrl`, and by `Type/id`.
    private var places: [String: Set<Int>] = [:]

    init(_ entries: [IPSEntry]) {
        for (place, entry) in entries.enumerated() {
            let type = entry.resource.type
            var names = [entry.fullURL, entry.resource["id"]?.string.map { "\(type)/\($0)" }]
            // Many senders write `Patient/ID` for the entry `urn:uuid:ID`.
            if let url = entry.fullURL, url.hasPrefix("urn:uuid:") {
                names.append("\(type)/\(url.dropFirst("urn:uuid:".count))")
            }
            for name in names.compactMap({ $0 }) { places[name, default: []].insert(place) }
        }
    }

    /// The place of the one entry that is meant; `nil` if there is none, or several.
    func resolve(_ reference: String, from source: IPSEntry) -> Int? {
        var parts = reference.split(separator: "/", omittingEmptySubsequences: false)
        if parts.count > 3, parts[parts.count - 2] == "_history" { parts.removeLast(2) }
        let name = parts.joined(separator: "/")
        var found = places[name]
        if parts.count == 2, let url = source.fullURL {
            let base = url.split(separator: "/", omittingEmptySubsequences: false).dropLast(2)
            found = places[(base + parts).joined(separator: "/")] ?? found
        }
        return found?.count == 1 ? found?.first : nil
    }
}
