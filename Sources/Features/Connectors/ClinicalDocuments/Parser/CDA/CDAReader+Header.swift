import FHIR
import FHIRXML

/// The header: the patient, and what the DocumentReference says.
extension CDAReader {
    private static let genders = ["F": "female", "M": "male", "UN": "other"]
    private static let nameUses = ["L": "usual", "C": "official", "P": "nickname"]
    private static let contactUses = ["H": "home", "HP": "home", "WP": "work", "TMP": "temp"]
    private static let schemes: [String: String] = [
        "tel": "phone", "fax": "fax", "mailto": "email",
    ]

    func readHeader() throws {
        guard let role = root.at("recordTarget/patientRole") else {
            throw DocumentError("the document has no recordTarget with a patientRole")
        }
        guard root.all("recordTarget").count == 1 else {
            throw DocumentError("the document is about several patients", needsReview: true)
        }
        guard [nil, "completed", "active", "new"].contains(root.status) else {
            throw DocumentError("its statusCode withdraws the document", needsReview: true)
        }
        let written = [root["effectiveTime"], root.at("author/time")].filter {
            (try? time($0, dateOnly: true)) != nil
        }
        zone =
            written.compactMap { $0?.attribute("value")?.drop { $0 != "+" && $0 != "-" } }.first {
                !$0.isEmpty
            } ?? ""
        let type = concept(root["code"])
        let visit =
            root.at("componentOf/encompassingEncounter/effectiveTime")
            ?? root.at("documentationOf/serviceEvent/effectiveTime")
        do {
            document.patient = try patient(role)
            document.date = try time(root["effectiveTime"])
        } catch { throw DocumentError("\(error)", needsReview: true) }
        var context = JSONValue.element([:])
        do { context.set("period", try period(visit)) } catch {
            document.note("The period of care is left out: \(error).")
        }
        document.header = JSONValue.element([
            "masterIdentifier": identifiers(root).first, "type": type, "context": context,
            "docStatus": ["active", "new"].contains(root.status) ? "preliminary" : nil,
        ])
        document.title = root["title"]?.words ?? type?.label ?? "Clinical document"
        document.authors = root.all("author").compactMap { name(ofAssigned: $0["assignedAuthor"]) }
        document.custodian =
            root.at("custodian/assignedCustodian/representedCustodianOrganization/name")?.words
        document.restrict(to: root["confidentialityCode"]?.code)
        readLineage()
    }

    private func readLineage() {
        let author = root.at("author/assignedAuthor")
        let parties = [
            root.at("custodian/assignedCustodian/representedCustodianOrganization"),
            author?["representedOrganization"], author,
        ]
        for party in parties {
            let name = party?["name"] ?? party?.at("assignedPerson/name")
            document.lineage.identifySender(identifiers(party), name: name?.words)
        }
        // Failing these, whoever numbers the documents.
        if let id = root["id"], id.attribute("extension") != nil {
            document.lineage.identifySender([], name: id.attribute("root"))
        }
        document.lineage.ids = identifiers(root).compactMap(DocumentLineage.name)
        document.lineage.set = DocumentLineage.name(identifiers(root, "setId").first)
        document.lineage.version = root["versionNumber"]?.attribute("value").flatMap { Int($0) }
        document.parents = root.all("relatedDocument").filter { $0.attribute("typeCode") == "RPLC" }
            .flatMap { identifiers($0["parentDocument"]) }
        if root.all("relatedDocument").contains(where: { $0.attribute("typeCode") == "APND" }) {
            document.markAsAddendum()
            // Some senders number it as its parent's next version.
            document.lineage.set = nil
        }
    }

    private func patient(_ role: XMLTree) throws -> JSONValue {
        let person = role["patient"]
        let gender = person?["administrativeGenderCode"]
        let death = try time(person?["deceasedTime"])
        let isDead = person?["deceasedInd"]?.attribute("value") == "true"
        return JSONValue.element([
            "resourceType": "Patient",
            // An OID alone often names the issuer, and would match all of its patients.
            "identifier": identifiers(role).filter {
                $0["value"]?.string?.hasPrefix("urn:oid:") != true && !Self.isPlaceholder($0)
            },
            "name": person?.all("name").map(humanName),
            "telecom": role.all("telecom").compactMap(contactPoint),
            "gender": gender?.nullFlavor == "UNK"
                ? "unknown" : gender?.code.flatMap { Self.genders[$0] },
            "birthDate": try time(person?["birthTime"], dateOnly: true),
            "deceasedDateTime": death, "deceasedBoolean": isDead && death == nil ? true : nil,
            "address": role.all("addr").map(address),
            "maritalStatus": concept(person?["maritalStatusCode"]),
        ])
    }

    /// Senders fill in "unknown" or an SSN such as 999-99-9999, which would join twins.
    static func isPlaceholder(_ identifier: JSONValue) -> Bool {
        let value = (identifier["value"]?.string ?? "").lowercased().filter { $0 != "-" }
        let isSSN = identifier["system"]?.string == "http://hl7.org/fhir/sid/us-ssn"
        return ["unk", "unknown", "ni", "na", "n/a", "none", "null"].contains(value)
            || isSSN && (Set(value).count <= 1 || value.contains("x") || value.contains("*"))
    }

    private func humanName(_ node: XMLTree) -> JSONValue {
        func parts(_ name: String) -> [String] { node.all(name).compactMap(\.words) }
        guard node.words != nil else { return JSONValue.element([:]) }
        // A birth name may stand beside the current one.
        let current = node.all("family").filter { $0.attribute("qualifier") != "BR" }
        let family = current.isEmpty ? parts("family") : current.compactMap(\.words)
        return JSONValue.element([
            "use": node.attribute("use").flatMap { Self.nameUses[$0] },
            "text": node.children.isEmpty ? node.words : nil,
            "family": family.joined(separator: " "), "given": parts("given"),
            "prefix": parts("prefix"), "suffix": parts("suffix"),
        ])
    }

    private func address(_ node: XMLTree) -> JSONValue {
        guard node.words != nil else { return JSONValue.element([:]) }
        return JSONValue.element([
            "use": node.attribute("use").flatMap { Self.contactUses[$0] },
            "text": node.children.isEmpty ? node.words : nil,
            "line": node.all("streetAddressLine").compactMap(\.words), "city": node["city"]?.words,
            "district": node["county"]?.words, "state": node["state"]?.words,
            "postalCode": node["postalCode"]?.words, "country": node["country"]?.words,
        ])
    }

    private func contactPoint(_ node: XMLTree) -> JSONValue? {
        guard let url = node.attribute("value") else { return nil }
        let scheme = url.prefix { $0 != ":" }
        let system = Self.schemes[scheme.lowercased()]
        let value = system == nil ? url[...] : url.dropFirst(scheme.count + 1).drop { $0 == " " }
        let use = node.attribute("use")
        return JSONValue.element([
            "system": system ?? "other", "value": String(value),
            "use": use == "MC" ? "mobile" : use.flatMap { Self.contactUses[$0] },
        ])
    }
}
