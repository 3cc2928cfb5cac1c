import FHIR
import FHIRXML

/// Takes the resources out of an International Patient Summary (https://hl7.org/fhir/uv/ips/).
struct IPSReader {
    let entries: [IPSEntry]
    let index: BundleIndex
    private let patient: Int
    var document = ClinicalDocument()

    /// What a summary's sections hold, and what that refers to.
    private static let types = Set(
        """
        AllergyIntolerance Binary CarePlan ClinicalImpression Composition Condition Consent \
        Coverage Device \
        DeviceUseStatement DiagnosticReport DocumentReference Encounter FamilyMemberHistory Flag \
        Goal ImagingStudy Immunization ImmunizationRecommendation Location Media Medication \
        MedicationAdministration MedicationDispense MedicationRequest MedicationStatement \
        Observation Organization Practitioner PractitionerRole Procedure RelatedPerson Specimen \
        Substance
        """.split(separator: " ").map(String.init))

    /// Security labels that restrict. Others say such things as how reliable a document is.
    private static let restrictions: Set<String?> = [
        "R", "V", "BH", "ETH", "ETHUD", "GDIS", "HIV", "MH", "OPIOIDUD", "PSY", "PSYTHPN", "SDV",
        "SEX", "STD", "SUD",
    ]

    static func read(_ bytes: [UInt8], isXML: Bool) throws -> ClinicalDocument {
        let root: JSONView
        do {
            root = try JSONDocument(input: isXML ? FHIRXML.json(fromXML: bytes) : bytes).root
        } catch { throw DocumentError("\(error)") }
        guard root["resourceType"]?.string == "Bundle", root["type"]?.string == "document" else {
            throw DocumentError("a patient summary must be a Bundle of the type document")
        }
        let views = root["entry"].map { Array($0.elements) } ?? []
        guard views.count <= DocumentLimits.resourcesMax else {
            throw ClinicalDocument.tooManyEntries
        }
        var reader = try IPSReader(views.map(IPSEntry.init))
        let bundle = JSONValue(copying: root)
        reader.readComposition(identifier: bundle["identifier"])
        for meta in [bundle["meta"], reader.entries[0].resource["meta"]] {
            for label in meta?["security"]?.items ?? []
            where restrictions.contains(label["code"]?.string) {
                reader.document.restrict(to: label["code"]?.string)
            }
        }
        reader.readLineage(identifier: bundle["identifier"])
        reader.readResources()
        reader.document.fingerprint = bundle.sorted.bytes
        if reader.entries[0].ownReference != nil {
            reader.document.ownReferences = reader.entries.compactMap(\.ownReference)
        }
        return reader.document
    }

    private init(_ entries: [IPSEntry]) throws {
        guard let composition = entries.first?.resource, composition.type == "Composition" else {
            throw DocumentError("the first entry of a document must be its Composition")
        }
        guard composition["status"]?.string != "entered-in-error" else {
            throw DocumentError("Composition.status is entered-in-error", needsReview: true)
        }
        if let modifier = composition.modifier {
            throw DocumentError("the Composition has \(modifier)", needsReview: true)
        }
        self.entries = entries
        index = BundleIndex(entries)
        guard let subject = composition["subject"]?["reference"]?.string,
            let found = index.resolve(subject, from: entries[0]),
            entries[found].resource.type == "Patient"
        else { throw DocumentError("Composition.subject names no Patient in the Bundle") }
        patient = found
    }

    // MARK: What people read

    private mutating func readComposition(identifier: JSONValue?) {
        let composition = entries[0].resource
        document.title = composition["title"]?.string ?? "International Patient Summary"
        document.date = composition["date"]?.string
        document.authors = composition["author"]?.items.compactMap { name($0, from: 0) } ?? []
        document.custodian = composition["custodian"].flatMap { name($0, from: 0) }
        document.restrict(to: composition["confidentiality"]?.string)
        document.header = JSONValue.element([
            "masterIdentifier": JSONValue.element([
                "system": identifier?["system"], "value": identifier?["value"],
            ]), "type": composition["type"], "docStatus": composition["status"],
        ])
        readSections(in: composition, depth: 0)
    }

    private mutating func readSections(in parent: JSONValue, depth: Int) {
        for section in parent["section"]?.items ?? [] {
            let listed = (section["entry"]?.items ?? []).compactMap { name($0, from: 0) }
                .map { NarrativeNode.element(.item, [.text($0)]) }
            document.sections.append(
                .init(
                    title: section["title"]?.string ?? section["code"]?.label ?? "Untitled",
                    depth: depth,
                    narrative: section["text"]?["div"]?.string.map(NarrativeNode.content(ofXHTML:))
                        ?? (listed.isEmpty ? [] : [.element(.list, listed)])))
            readSections(in: section, depth: depth + 1)
        }
    }

    /// What the target of a reference is called.
    private func name(_ reference: JSONValue, from source: Int, hops: Int = 1) -> String? {
        if let display = reference["display"]?.string { return display }
        guard let url = reference["reference"]?.string,
            let found = index.resolve(url, from: entries[source])
        else { return nil }
        let next =
            entries[found].resource["practitioner"]
            ?? entries[found].resource["medicationReference"]
        return entries[found].label
            ?? (hops > 0 ? next.flatMap { name($0, from: found, hops: hops - 1) } : nil)
    }

    // MARK: What is stored

    private mutating func readResources() {
        var usable: [Int: JSONValue] = [:]
        let names = entries.map { "\($0.resource.type)/id" }
        for (place, entry) in entries.enumerated() {
            var resource = entry.content
            func problem() -> String? {
                let draft = rewritten(resource, from: place) { ClinicalDocument.link(to: $0) }
                return ClinicalDocument.linked(draft, "", names).problem
            }
            var reason = place == patient ? nil : objection(to: entry)
            let modifier = reason == nil ? resource.modifier : nil
            if let modifier { reason = "it has \(modifier), which changes its meaning" }
            if let modifier, place == patient { document.review("The Patient has \(modifier).") }
            if reason == nil, problem() != nil {
                resource.set("text", nil)
                reason = problem()
                if reason == nil {
                    document.note("\(title(place)): its invalid narrative is left out.")
                }
            }
            if let reason, place != patient {
                document.omit(
                    entry.label, "\(title(place)) is not stored: \(reason).",
                    needsReview: modifier != nil)
            } else {
                usable[place] = resource
            }
        }
        let kept = usable.keys.filter { $0 != patient }.sorted()
        let positions = Dictionary(uniqueKeysWithValues: zip(kept, kept.indices))
        func link(_ target: Int) -> String? {
            target == patient
                ? ClinicalDocument.patientLink : positions[target].map(ClinicalDocument.link)
        }
        for place in kept {
            document.resources += [usable[place]].compactMap { $0 }.map {
                rewritten($0, from: place, link)
            }
            let isCut = entries[place].references.contains {
                !$0.hasPrefix("#") && index.resolve($0, from: entries[place]) == nil
            }
            if isCut { document.note("\(title(place)) refers to something outside the document.") }
        }
        readLists(positions)
        // The sender does not decide whether the Patient is merged or active at this member.
        document.patient = rewritten(usable[patient] ?? JSONValue.element([:]), from: patient) {
            _ in nil
        }
        for name in ["link", "active"] { document.patient.set(name, nil) }
    }

    private func title(_ place: Int) -> String {
        let type = entries[place].resource.type
        return "Bundle.entry[\(place)]"
            + (Self.types.contains(type) || type == "Patient" ? " (\(type))" : "")
    }

    private func objection(to entry: IPSEntry) -> String? {
        let resource = entry.resource
        if resource.type == "Patient" { return "it is not the subject of the document" }
        guard Self.types.contains(resource.type) else { return "its type is not imported" }
        if resource.type == "Consent",
            resource["scope"]?.codes.contains(where: ["adr", "treatment"].contains) != true
        {
            return "a consent that was given elsewhere does not decide access here"
        }
        guard let subject = resource.subject else {
            let isClinical = ["Observation", "DiagnosticReport", "DocumentReference", "Media"]
            return isClinical.contains(resource.type) ? "it has no subject" : nil
        }
        let found = subject["reference"]?.string.flatMap { index.resolve($0, from: entry) }
        return found == patient ? nil : "its subject is not the document's patient"
    }

    /// Replaces references to entries. One without a target here keeps only a display, for its text
    /// could name an unrelated record of this server.
    private func rewritten(_ value: JSONValue, from source: Int, _ link: (Int) -> String?)
        -> JSONValue
    {
        var result = value.mapValues { rewritten($0, from: source, link) }
        let entry = entries[source]
        if let url = value["reference"]?.string, entry.references.contains(url), !url.hasPrefix("#")
        {
            let found = index.resolve(url, from: entry)
            let target = found.flatMap(link)
            result.set("reference", target)
            // Lists of medication show this.
            if target == nil || found.map({ entries[$0].resource.type }) == "Medication" {
                let name = name(value, from: source) ?? (target == nil ? url : nil)
                result.set(
                    "display", name.map { name in found.map { entries[$0].coded(name) } ?? name })
            }
        }
        if let url = value["url"]?.string, entry.urls.contains(url) {
            if let target = index.resolve(url, from: entry).flatMap(link) {
                result.set("url", target)
            } else if ReferenceTarget(url).typeName == "Binary" {
                result.set("url", nil)
                result.set("title", value["title"]?.string ?? url)
            }
        }
        return result
    }
}
