import LedgerCore

/// Object identifiers, and the URIs that FHIR has for them (ITI TF-2, appendix Z.9).
package enum OID {
    package static let prefix = "urn:oid:"
    /// The system of identifiers that are URIs.
    package static let uriSystem = "urn:ietf:rfc:3986"
    /// Precedes the name of a coding scheme that is neither an OID nor a URI, in hexadecimal.
    private static let named = "urn:cairn:xds-scheme:"

    private static let systems = [
        "2.16.840.1.113883.6.1": "http://loinc.org",
        "2.16.840.1.113883.6.96": "http://snomed.info/sct",
        "2.16.840.1.113883.6.3": "http://hl7.org/fhir/sid/icd-10",
        "2.16.840.1.113883.6.90": "http://hl7.org/fhir/sid/icd-10-cm",
        "2.16.840.1.113883.4.1": "http://hl7.org/fhir/sid/us-ssn",
        "2.16.840.1.113883.4.6": "http://hl7.org/fhir/sid/us-npi",
        "2.16.840.1.113883.5.4": "http://terminology.hl7.org/CodeSystem/v3-ActCode",
        "2.16.840.1.113883.5.25": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality",
        "2.16.840.1.113883.5.1008": "http://terminology.hl7.org/CodeSystem/v3-NullFlavor",
        "1.2.840.10008.2.16.4": "http://dicom.nema.org/resources/ontology/DCM",
        "1.3.6.1.4.1.19376.1.2.3": "http://ihe.net/fhir/ihe.formatcode.fhir/CodeSystem/formatcode",
    ]

    /// Whether it is numbers with dots between them.
    package static func isValid(_ text: some StringProtocol) -> Bool {
        let arcs = text.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        return arcs.count > 1
            && arcs.allSatisfy { !$0.isEmpty && $0.allSatisfy({ (0x30...0x39).contains($0) }) }
    }

    /// The FHIR system of a coding scheme or an assigning authority.
    package static func system(_ scheme: String) -> String {
        let bare = scheme.without(prefix) ?? scheme
        if isValid(bare) { return systems[bare] ?? prefix + bare }
        let isURI = scheme.contains(":") && !scheme.contains(where: \.isWhitespace)
        return isURI ? scheme : named + Hex.encode(scheme.utf8)
    }

    /// The reverse of `system`.
    package static func scheme(_ system: String) -> String {
        systems.first { $0.value == system }?.key ?? system.without(prefix)
            ?? system.without(named).flatMap(Hex.decode).map { String(decoding: $0, as: UTF8.self) }
            ?? system
    }

    /// The FHIR Identifier of a unique id: an OID, `OID^extension` or a URI.
    package static func identifier(_ id: String) -> (system: String?, value: String) {
        if isValid(id) { return (uriSystem, prefix + id) }
        let parts = id.split(separator: "^", maxSplits: 1).map(String.init)
        guard parts.count == 2 else { return (id.contains(":") ? uriSystem : nil, id) }
        return (isValid(parts[0]) ? prefix + parts[0] : system(parts[0]), parts[1])
    }
}

/// UUIDs as URNs.
package enum UUIDName {
    package static let prefix = "urn:uuid:"

    /// Of the first 16 bytes.
    package static func of(_ bytes: [UInt8]) -> String {
        prefix
            + [0..<4, 4..<6, 6..<8, 8..<10, 10..<16].map { Hex.encode(bytes[$0]) }
            .joined(separator: "-")
    }

    /// A version 8 UUID that follows from some names.
    package static func derived(from names: String...) -> String {
        var bytes = Digest.sha256(Array(names.joined(separator: "\n").utf8)).bytes
        bytes[6] = bytes[6] & 0x0f | 0x80
        bytes[8] = bytes[8] & 0x3f | 0x80
        return of(bytes)
    }
}
