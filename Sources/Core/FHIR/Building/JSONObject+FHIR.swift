/// Elements that most composed resources have.
extension JSONObject {
    /// A Coding.
    package static func coding(_ system: String, _ code: String, _ display: String? = nil) -> Self {
        JSONObject(["system": system, "code": code, "display": display])
    }

    /// A CodeableConcept of one coding, whose display is also its text.
    package static func concept(_ system: String, _ code: String, _ display: String? = nil) -> Self
    {
        JSONObject(["coding": [coding(system, code, display)], "text": display])
    }

    /// A Reference to `Type/id`, or to the `fullUrl` of another entry.
    package static func reference(_ target: String, display: String? = nil) -> Self {
        JSONObject(["reference": target, "display": display])
    }

    /// An Identifier.
    package static func identifier(_ system: String, _ value: String) -> Self {
        JSONObject(["system": system, "value": value])
    }

    /// A resource whose members follow its `resourceType` and `id`.
    package static func resource(_ type: String, id: String? = nil, _ members: Self) -> Self {
        var resource = JSONObject(["resourceType": type, "id": id])
        resource.add(contentsOf: members)
        return resource
    }
}
