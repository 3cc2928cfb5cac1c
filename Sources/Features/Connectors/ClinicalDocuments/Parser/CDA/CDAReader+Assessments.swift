import FHIR
import FHIRXML

/// Pregnancy, assessment scales and insurance.
extension CDAReader {
    private static let pregnant = "77386006"

    func pregnancy(_ node: XMLTree) throws -> JSONValue {
        var stated = node
        let isDenied = node.isNegated && node["value"]?.code == Self.pregnant
        if isDenied { XMLTree.negations.forEach { stated.attributes[$0] = nil } }
        var resource = try observation(
            stated, category: "social-history",
            code: .concept(CodeSystems.loinc, "82810-3", "Pregnancy status"))
        if isDenied {
            resource.set(
                "valueCodeableConcept",
                JSONValue.concept(CodeSystems.snomed, "60001007", "Not pregnant"))
        }
        resource.set("component", components(.deliveryDate, of: node))
        return resource
    }

    /// The score, with its items as components.
    func assessment(_ node: XMLTree) throws -> JSONValue {
        var resource = try observation(node, category: "survey")
        resource.set("component", components(.assessmentItem, of: node))
        return resource
    }

    /// An item may have both an answer and its points.
    private func components(_ template: Template, of node: XMLTree) -> [JSONValue?] {
        node.related(template).flatMap { item in
            let code = concept(item["code"], text: text(item["text"]))
            return item.all("value").map { answer in
                detail(item.place, of: node) {
                    guard let code else { throw DocumentError("it names no question") }
                    var component = JSONValue.element(["code": code])
                    try setValue(answer, in: &component)
                    return component
                }
            }
        }
    }

    func coverage(_ node: XMLTree) throws -> JSONValue {
        guard !node.isNegated else { throw DocumentError("it is negated", needsReview: true) }
        let payer = node.all("performer").first {
            !$0.has(.guarantor) && $0.at("assignedEntity/code")?.code != "GUAR"
        }?["assignedEntity"]
        let payor = JSONValue.element([
            "identifier": identifiers(payer).first,
            "display": payer?.at("representedOrganization/name")?.words ?? name(ofAssigned: payer),
        ])
        guard payor.fhir != nil else { throw DocumentError("it names no payer") }
        let covered = node.all("participant").first { $0.attribute("typeCode") == "COV" }
        let status =
            switch node.status {
            case "nullified": "entered-in-error"
            case "new": "draft"
            case nil, "active", "completed": "active"
            default: "cancelled"
            }
        return JSONValue.element([
            "resourceType": "Coverage", "status": status, "type": concept(node["code"]),
            "subscriberId": covered?.at("participantRole/id")?.attribute("extension"),
            "relationship": concept(covered?.at("participantRole/code")),
            "period": try period(covered?["time"]) ?? period(node["effectiveTime"]),
            "payor": [payor],
        ])
    }
}
